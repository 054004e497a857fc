//! `del`

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use api::etcdserverpb::{DeleteRangeRequest, DeleteRangeResponse};
use clap::Args;

use super::get::{both, range_end_conflict};
use crate::flags::{bytes, wrong};
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::model::ranges;
use crate::output::{MESSAGE, Pairs, complain, field, pair_fields};
use crate::process::program::usage;
use crate::session::context::Context;

/// The time to cancel the deletion of a range, as in etcdctl 3.6.
const RANGE_DELAY: Duration = Duration::from_secs(2);

/// Deletes keys and prints how many were deleted.
#[derive(Args, Debug)]
#[command(override_usage = usage("del [flags] <key> [range_end]"))]
pub struct Del {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Delete all keys with this prefix
    #[arg(long)]
    prefix: bool,
    /// Delete all keys greater than or equal to the key
    #[arg(long)]
    from_key: bool,
    /// Confirm that range_end is meant: skips the warning, and the 2s delay at a terminal
    #[arg(long)]
    range: bool,
    /// Print the deleted key-value pairs
    #[arg(long)]
    prev_kv: bool,
}

impl Del {
    /// Deletes the keys and prints their number.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(MESSAGE)?;
        let is_unconfirmed_range = self.words.len() == 2 && !self.range;
        let request = self.request()?;
        if is_unconfirmed_range {
            warn_of_range(&request).await?;
        }
        let answer = context.session().await?.ask(&request).await?;
        let pairs = Pairs { hex: context.printer.hex, ..Pairs::default() };
        Ok(context.printer.answer(&answer, |out, gone| simple(out, gone, pairs), fields)?)
    }

    /// Builds the request from the flags and arguments.
    pub fn request(self) -> Result<DeleteRangeRequest, Failure> {
        let need = "del command needs one argument as key and an optional argument as range_end";
        let mut words = self.words.into_iter().map(bytes);
        let (key, end) = (words.next().ok_or_else(|| wrong(need))?, words.next());
        if words.next().is_some() {
            return Err(wrong(need));
        }
        if self.prefix && self.from_key {
            return Err(both("--prefix", "--from-key"));
        }
        if end.is_some() && (self.prefix || self.from_key) {
            return Err(range_end_conflict());
        }
        let (key, range_end) = if self.prefix {
            ranges::prefixed(key)
        } else if self.from_key {
            ranges::from(key)
        } else {
            (key, end.unwrap_or_default())
        };
        Ok(DeleteRangeRequest { key, range_end, prev_kv: self.prev_kv })
    }
}

/// Warns that `del a b` deletes a range and not two keys. Only a person can cancel, so scripts are not delayed.
async fn warn_of_range(request: &DeleteRangeRequest) -> io::Result<()> {
    let (from, to) = (quoted(&request.key), quoted(&request.range_end));
    let warning = format!("Warning: deleting all keys in the range [{from}, {to})");
    if !io::stderr().is_terminal() {
        return complain(&format!("{warning}; --range silences this warning"));
    }
    complain(&format!("{warning} in {RANGE_DELAY:?}; Ctrl-C cancels, --range skips the delay"))?;
    tokio::time::sleep(RANGE_DELAY).await;
    Ok(())
}

/// Prints the response in the `simple` format.
pub fn simple(out: &mut dyn Write, gone: &DeleteRangeResponse, pairs: Pairs) -> io::Result<()> {
    writeln!(out, "{}", gone.deleted)?;
    pairs.write(out, &gone.prev_kvs)
}

/// Prints the response after its header, in the `fields` format.
pub fn fields(out: &mut dyn Write, gone: &DeleteRangeResponse) -> io::Result<()> {
    field(out, "Deleted", gone.deleted)?;
    gone.prev_kvs.iter().try_for_each(|pair| pair_fields(out, "Prev", pair))
}
