//! `compaction`

use api::etcdserverpb::CompactionRequest;
use clap::Args;

use crate::flags::{decimal, wrong};
use crate::model::failure::Failure;
use crate::process::program::usage;
use crate::session::context::Context;

/// Discards the key history before a revision.
#[derive(Args, Debug)]
#[command(override_usage = usage("compaction [flags] <revision>"))]
pub struct Compaction {
    #[arg(hide = true, allow_negative_numbers = true)]
    words: Vec<String>,
    /// Wait until the old revisions are physically removed
    #[arg(long)]
    physical: bool,
}

impl Compaction {
    /// Compacts the history up to the given revision and prints a confirmation.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [revision] = &self.words[..] else {
            return Err(wrong("compaction command needs 1 argument"));
        };
        let revision = decimal(revision).map_err(|error| Failure::Other(error.to_string()))?;
        let request = CompactionRequest { revision, physical: self.physical };
        context.session().await?.ask(&request).await?;
        Ok(context.printer.line(&format!("compacted revision {revision}"))?)
    }
}
