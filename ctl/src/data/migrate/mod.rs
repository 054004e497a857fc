//! `migrate`: copies a running cluster to another. It uses only etcd's API, so it works from etcd to Quorate and back.
//!
//! The target starts from a snapshot of the source ([`seed`]). Each later revision is replayed as exactly one revision
//! ([`replay`]), so the target's revision is the only checkpoint. After any error or interruption, both clusters are
//! compared at that revision ([`verify`]) before writing resumes. The source is never written.

mod auth;
mod flags;
mod follow;
mod large;
mod leases;
mod limits;
mod marker;
mod replay;
mod revision;
mod rewrite;
mod seed;
mod side;
mod storage_version;
mod v2;
mod verify;

use std::path::PathBuf;

use client::MIGRATION_ROLE;

use crate::model::failure::Failure;
use crate::output::print;
use crate::process::Interrupt;
use crate::session::context::Context;
pub use flags::Migrate;
use follow::Migration;
use side::{ClusterClient, SOURCE};

impl Migrate {
    /// Runs until the migration finishes, another run takes over, a signal arrives, or a fatal error occurs.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        if let (Some(version), Some(directory)) = (&self.target_version, &self.data_dir) {
            self.nothing.check_detached("--force", self.force)?;
            return say(&storage_version::set(directory, version, self.force)?);
        }
        let (from, to) = self.clusters(context).await?;
        let mut interrupt = Interrupt::new()?;
        let work = async {
            let source = ClusterClient::open(SOURCE, &from).await?;
            if marker::is_marked(&source).await? {
                return Err(failed(format!(
                    "{SOURCE} is the target of an unfinished migration (are --from and --to swapped? If not, \
                     finish that migration, or run `role delete {MIGRATION_ROLE}` on that cluster)"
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
            () = interrupt.received() => Err(Failure::Interrupted(
                "the migration is not finished (rerun the same command to resume; add --finish to complete \
                 it)".into(),
            )),
        }
    }
}

/// Prints a line immediately.
fn say(line: &str) -> Result<(), Failure> {
    Ok(print(&format!("{line}\n"))?)
}

/// Wraps an error whose message needs no further context.
fn failed(error: impl ToString) -> Failure {
    Failure::Other(error.to_string())
}

/// Runs file I/O on a blocking thread, so that lease renewals continue.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    tokio::task::spawn_blocking(work).await.map_err(failed)?
}
