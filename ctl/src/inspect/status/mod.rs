//! `status`

mod advice;
mod liveness;
mod poller;
mod reported;
mod screen;

use std::io::IsTerminal;
use std::time::Duration;

use clap::Args;
use client::redact::hide_passwords;
use health::FindingKind;
use tokio::time::sleep;

use crate::flags::NoArgs;
use crate::model::failure::Failure;
use crate::output::{CLEAR_SCREEN, Format};
use crate::process::now_s;
use crate::session::context::Context;
use advice::advise;
use poller::StatusPoller;

/// The refresh interval of `--watch`.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// The flags of `status`.
#[derive(Args, Debug)]
pub struct Status {
    #[command(flatten)]
    nothing: NoArgs,
    /// Refresh the status until interrupted
    #[arg(long)]
    watch: bool,
}

impl Status {
    /// Prints the status once, or repeatedly with `--watch`.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        self.nothing.checked("status command accepts no arguments")?;
        context.printer.takes(&[Format::Simple])?;
        let target = context.target().await?;
        let mut poller = StatusPoller::at(&target);
        loop {
            let found = poller.facts().await;
            let text = match &found {
                Ok(facts) => screen::show(facts, &advise(facts, now_s()), now_s()),
                Err(failure) if self.watch => format!("{failure}\n"),
                Err(_) => String::new(),
            };
            // etcd accepts peer and client URLs with a password.
            let text = hide_passwords(&text);
            let home =
                if self.watch && std::io::stdout().is_terminal() { CLEAR_SCREEN } else { "" };
            context.printer.out().write_all(format!("{home}{text}").as_bytes())?;
            context.printer.flush()?;
            if !self.watch {
                let mut cluster = found?;
                for findings in
                    cluster.members.iter_mut().flat_map(|seen| seen.findings.iter_mut().flatten())
                {
                    findings.retain(|finding| !FindingKind::is_only_a_note(&finding.kind));
                }
                let advice = advise(&cluster, now_s());
                return if advice.is_empty() { Ok(()) } else { Err(Failure::AlreadyReported) };
            }
            sleep(REFRESH_INTERVAL).await;
        }
    }
}
