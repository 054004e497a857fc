//! `top`

mod cluster_load;
mod poller;
mod screen;

use std::io::IsTerminal;
use std::time::Duration;

use clap::Args;
use tokio::time::sleep;

use self::cluster_load::{ClusterLoad, SortKey};
use self::poller::LoadPoller;
use crate::model::failure::Failure;
use crate::output::{CLEAR_SCREEN, Format, REPORT, complain};
use crate::session::context::Context;

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// The flags of `top`.
#[derive(Args, Debug)]
pub struct Top {
    /// Print once and exit, with code 1 if a member did not report
    #[arg(long)]
    once: bool,
    /// The column to sort by
    #[arg(long, value_enum, default_value_t = SortKey::Requests)]
    sort: SortKey,
    /// Show this many rows of each table
    #[arg(long, value_name = "N", default_value_t = 10)]
    limit: usize,
    /// Ask the --endpoints instead of the members' advertised client URLs
    #[arg(long)]
    endpoints_only: bool,
}

impl Top {
    /// Prints the load once, or every two seconds until interrupted.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(REPORT)?;
        let target = context.target().await?;
        let mut poller = LoadPoller::open(&target, self.endpoints_only).await?;
        let mut load = self.poll(&mut poller).await?;
        loop {
            print(context, &load, self.once)?;
            if self.once {
                let is_complete = load.members.iter().all(|member| member.error.is_none());
                return if is_complete { Ok(()) } else { Err(Failure::AlreadyReported) };
            }
            load = loop {
                sleep(REFRESH_INTERVAL).await;
                match self.poll(&mut poller).await {
                    Ok(load) => break load,
                    // A cluster that is down is the time to keep watching.
                    Err(failure) => complain(&failure.to_string())?,
                }
            };
        }
    }

    async fn poll(&self, poller: &mut LoadPoller<'_>) -> Result<ClusterLoad, Failure> {
        let reports = poller.poll().await?;
        let mut near_limits = poller.near_limits(&reports).await;
        near_limits.truncate(self.limit);
        Ok(ClusterLoad { near_limits, ..ClusterLoad::of(reports, self.sort, self.limit) })
    }
}

fn print(context: &mut Context, load: &ClusterLoad, is_once: bool) -> std::io::Result<()> {
    if context.printer.format == Format::Json {
        context.printer.json_line(load)?;
    } else {
        let home = if !is_once && std::io::stdout().is_terminal() { CLEAR_SCREEN } else { "" };
        context.printer.line(&format!("{home}{}", screen::show(load).trim_end()))?;
    }
    context.printer.flush()
}
