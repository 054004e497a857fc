//! `status`

mod advice;
mod look;
mod screen;

use std::io::IsTerminal;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use tokio::time::sleep;

use super::Nothing;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Format;
use advice::advise;
use look::Look;

/// The refresh interval of `--watch`.
const EVERY: Duration = Duration::from_secs(1);

/// The ANSI sequence that moves the cursor to the top left and clears the screen.
const HOME: &str = "\x1b[H\x1b[J";

/// The flags of `status`.
#[derive(Args, Debug)]
pub struct Status {
    #[command(flatten)]
    nothing: Nothing,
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
        let mut look = Look::at(&target);
        loop {
            let found = look.facts().await;
            let text = match &found {
                Ok(facts) => screen::show(facts, &advise(facts, now_s()), now_s()),
                Err(failure) if self.watch => format!("{failure}\n"),
                Err(_) => String::new(),
            };
            let home = if self.watch && std::io::stdout().is_terminal() { HOME } else { "" };
            context.printer.out().write_all(format!("{home}{text}").as_bytes())?;
            context.printer.flush()?;
            if !self.watch {
                let advice = advise(&found?, now_s());
                return if advice.is_empty() { Ok(()) } else { Err(Failure::Said) };
            }
            sleep(EVERY).await;
        }
    }
}

/// Seconds since 1970.
pub fn now_s() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_secs()).unwrap_or(i64::MAX)
}
