//! `watch`

mod interactive;
mod show;
mod words;

use std::ffi::OsString;

use api::etcdserverpb::WatchCreateRequest;
use clap::Args;

use crate::flags::{number, wrong};
use crate::model::failure::Failure;
use crate::model::ranges;
use crate::output::MESSAGE;
use crate::process::program::usage;
use crate::session::context::Context;
use crate::session::watcher::Watcher;
use words::Words;

/// What to watch, and what to run for each change.
#[derive(Args, Debug)]
#[command(override_usage = usage("watch [flags] [key] [range_end] [-- program [argument]...]"))]
pub struct Watch {
    #[arg(hide = true)]
    words: Vec<OsString>,
    #[arg(hide = true, last = true)]
    program: Vec<OsString>,
    /// Read watch commands from stdin, one per line; `progress` requests a progress notification
    #[arg(short, long)]
    interactive: bool,
    /// Watch all keys with this prefix
    #[arg(long)]
    prefix: bool,
    /// Start watching at this revision
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    rev: i64,
    /// Also print the previous key-value pair
    #[arg(long)]
    prev_kv: bool,
    /// Print periodic progress notifications
    #[arg(long)]
    progress_notify: bool,
}

/// A parsed watch command: the request, and the program to run for each event.
struct WatchSpec {
    request: WatchCreateRequest,
    program: Vec<OsString>,
}

impl Watch {
    /// Prints events until the watch is canceled.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(MESSAGE)?;
        words::from_environment()?;
        if self.interactive {
            let session = context.session().await?;
            session.require_leader();
            return interactive::run(&session, &mut context.printer).await;
        }
        let order = self.order(std::env::args_os().last().is_some_and(|word| word == "--"))?;
        let session = context.session().await?;
        session.require_leader();
        let mut watcher = Watcher::new(&session, order.request);
        loop {
            let response = watcher.next().await?;
            show::show(&mut context.printer, &response, &order.program).await?;
            if response.canceled {
                let text = "watch is canceled by the server";
                return Err(Failure::Interrupted(text.to_owned()));
            }
        }
    }

    /// Validates the arguments and builds the request. `open` means that the last argument is `--`, with no program
    /// after it.
    fn order(self, open: bool) -> Result<WatchSpec, Failure> {
        if open {
            let text = "bad number of arguments (found separator --, but no commands)";
            return Err(wrong(text));
        }
        let Words { key, end } = Words::read(self.words)?;
        if end.is_some() && self.prefix {
            return Err(wrong("`range_end` and `--prefix` are mutually exclusive"));
        }
        let (key, range_end) =
            if self.prefix { ranges::prefixed(key) } else { (key, end.unwrap_or_default()) };
        let request = WatchCreateRequest {
            key,
            range_end,
            start_revision: self.rev,
            prev_kv: self.prev_kv,
            progress_notify: self.progress_notify,
            ..WatchCreateRequest::default()
        };
        Ok(WatchSpec { request, program: self.program })
    }
}
