//! `check`

mod datascale;
mod load;
mod perf;

use api::etcdserverpb::{CompactionRequest, DefragmentRequest, DeleteRangeRequest, RangeRequest};
use bytes::Bytes;
use clap::{Args, Subcommand};

use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::model::ranges;
use crate::output::Printer;
use crate::session::Session;
use crate::session::context::Context;
use crate::session::target::Target;

/// How long cleaning up may take.
const CLEAN_MAX: std::time::Duration = std::time::Duration::from_secs(120);

/// The subcommands of `check`. The benchmarks write test keys and delete them afterwards.
#[derive(Subcommand, Debug)]
pub enum Check {
    /// Write at a fixed rate and report whether the cluster keeps up
    Perf(perf::Perf),
    /// Write many keys and report how much memory the first endpoint uses for them
    Datascale(datascale::Datascale),
    /// Check whether a stopped etcd member has v2 API keys
    V2store(super::offline::V2Store),
}

impl Check {
    /// Runs the selected `check` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Perf(command) => command.run(context).await,
            Self::Datascale(command) => command.run(context).await,
            Self::V2store(command) => command.run(context),
        }
    }
}

/// Cleanup after a benchmark.
#[derive(Args, Debug)]
struct Cleanup {
    /// Compact the history after the test
    #[arg(long)]
    auto_compact: bool,
    /// Defragment the endpoints after the test
    #[arg(long)]
    auto_defrag: bool,
}

/// Maps a `--load` name to an index into the table of sizes.
fn size(name: &str) -> Result<usize, Failure> {
    match name {
        "s" | "small" => Ok(0),
        "m" | "medium" => Ok(1),
        "l" | "large" => Ok(2),
        "xl" | "xLarge" => Ok(3),
        _ => Err(Failure::Feature(format!("unknown load option {name} (s, m, l or xl)"))),
    }
}

/// Fails if the prefix already has keys, because the check deletes the whole prefix afterwards.
async fn empty(session: &Session, prefix: &str) -> Result<(), Failure> {
    let (key, range_end) = ranges::prefixed(Bytes::copy_from_slice(prefix.as_bytes()));
    let request =
        RangeRequest { key, range_end, limit: 1, keys_only: true, ..RangeRequest::default() };
    if session.ask(&request).await?.message.kvs.is_empty() {
        return Ok(());
    }
    let program = crate::process::program::name();
    let remedy = format!("Delete with {program} del --prefix {prefix} first");
    Err(Failure::Input(format!("prefix {} has keys. {remedy}", quoted(prefix))))
}

impl Cleanup {
    /// Deletes the written keys, then compacts and defragments if the flags request it.
    async fn clean(
        &self,
        target: &Target,
        session: &Session,
        prefix: &str,
        printer: &mut Printer,
    ) -> Result<(), Failure> {
        let (key, range_end) = ranges::prefixed(Bytes::copy_from_slice(prefix.as_bytes()));
        let request = DeleteRangeRequest { key, range_end, prev_kv: false };
        let deleted = session.ask_within(&request, CLEAN_MAX).await?.message;
        if self.auto_compact {
            let revision = deleted.header.unwrap_or_default().revision;
            printer.line(&format!("Compacting with revision {revision}"))?;
            let request = CompactionRequest { revision, physical: true };
            session.ask_within(&request, CLEAN_MAX).await?;
            printer.line(&format!("Compacted with revision {revision}"))?;
        }
        if !self.auto_defrag {
            return Ok(());
        }
        for endpoint in &target.endpoints {
            printer.line(&format!("Defragmenting {endpoint:?}"))?;
            let session = target.at(endpoint).open().await?;
            session.ask_within(&DefragmentRequest {}, CLEAN_MAX).await?;
            printer.line(&format!("Defragmented {endpoint:?}"))?;
        }
        Ok(())
    }
}
