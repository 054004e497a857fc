//! `backup`: full and incremental backups in a directory or a bucket (docs/design/formats/backup-store.md).

mod automatic;
mod create;
mod export;
mod flags;
mod into_cluster;
mod list;
mod restore;
mod run;

use backup::stores::{Error, races};
use clap::Subcommand;

pub use self::run::check_run_flags;
use crate::model::failure::{Failure, explained};
use crate::session::context::Context;

/// The subcommands of `backup`.
#[derive(Subcommand, Debug)]
pub enum Backup {
    /// Take one backup
    Create(create::Create),
    /// Take backups on a schedule and remove old ones, until interrupted
    Run(run::Run),
    /// List the backups, oldest first
    List(flags::Origin),
    /// Read every backup and verify its checksums
    Verify(flags::Origin),
    /// Restore a member's data directory from the newest backup, or to a given revision or time; with --into-cluster,
    /// write keys back into a running cluster
    Restore(Box<restore::Restore>),
    /// Find the timeline that an automatic restore may take
    #[command(hide = true)]
    Choose(automatic::Choose),
    /// Record that a restored cluster uses a revision
    #[command(hide = true)]
    Reserve(automatic::Reserve),
    /// Write the newest backup, or a given revision or time, as a plain etcd snapshot
    Export(export::Export),
}

impl Backup {
    /// Runs the selected `backup` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Create(command) => command.run(context).await,
            Self::Run(command) => command.run(context).await,
            Self::List(origin) => list::list(&origin, context).await,
            Self::Verify(origin) => list::verify(&origin, context, races::RELISTS_MAX).await,
            Self::Restore(command) => command.run(context).await,
            Self::Choose(command) => command.run(context).await,
            Self::Reserve(command) => command.run(context).await,
            Self::Export(command) => command.run(context).await,
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Cluster(error) => Self::Other(explained(&error)),
            error => Self::Backup(error),
        }
    }
}
