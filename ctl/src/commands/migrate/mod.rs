//! `migrate`: moves a running cluster to another one through etcd's API alone, so in either direction.
//!
//! The target begins as a snapshot of the source ([`seed`]). Every later revision is replayed as exactly one
//! revision ([`replay`]), so the target's own revision is the only checkpoint. After any doubt the two are
//! compared at that revision ([`verify`]) before more is written. The source is only ever read.

mod auth;
mod flags;
mod follow;
mod large;
mod leases;
mod marker;
mod replay;
mod revision;
mod rewrite;
mod seed;
mod side;
mod storage_version;
mod verify;

use std::path::PathBuf;

use client::MIGRATION_ROLE;

use crate::context::Context;
use crate::failure::Failure;
use crate::output::print;
use crate::signals::Interrupt;
pub use flags::Migrate;
use follow::Migration;
use side::{SOURCE, Side};

impl Migrate {
    /// Runs until it is finished, taken over, interrupted, or cannot go on.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        if let (Some(version), Some(directory)) = (&self.target_version, &self.data_dir) {
            return say(&storage_version::set(directory, version, self.force)?);
        }
        let (from, to) = self.clusters(context).await?;
        let mut interrupt = Interrupt::new()?;
        let work = async {
            let source = Side::open(SOURCE, &from).await?;
            if marker::is_marked(&source).await? {
                return Err(failed(format!(
                    "{SOURCE} is the target of an unfinished migration (are --from and --to \
                     exchanged? Else finish that one, or `role delete {MIGRATION_ROLE}` there)"
                )));
            }
            let default = || PathBuf::from(format!("migration-{:x}.db", source.cluster));
            let snapshot = self.snapshot.clone().unwrap_or_else(default);
            if !self.finish && !to.is_reachable().await? {
                seed::prepare(&source, &snapshot, self.restore(&snapshot)?).await?;
            }
            Migration::new(&self, snapshot).run(&from, &to).await
        };
        tokio::select! {
            outcome = work => outcome,
            never = leases::keep_alive(&to) => match never {},
            () = interrupt.comes() => Err(Failure::Interrupted(
                "the migration is not finished (the same command resumes it; --finish ends it)".into(),
            )),
        }
    }
}

/// Prints a line at once.
fn say(line: &str) -> Result<(), Failure> {
    Ok(print(&format!("{line}\n"))?)
}

/// An error that says everything by itself.
fn failed(error: impl ToString) -> Failure {
    Failure::Other(error.to_string())
}

/// Works on files while leases go on being renewed.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    tokio::task::spawn_blocking(work).await.map_err(failed)?
}
