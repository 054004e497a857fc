//! `backup`: full and incremental backups in a directory or a bucket (docs/formats/backup-store.md).
//!
//! A backup refers to its parent by checksum, and objects are never modified. Writers therefore need no lock: two
//! concurrent writers create two branches, and each can be restored.

mod capture;
mod catalog;
mod cluster;
mod create;
mod entry;
mod error;
mod flags;
mod head;
mod history;
mod list;
mod manifest;
mod restore;
mod retention;
mod run;
mod runner;
mod s3;
mod samples;
mod scratch;
mod selection;
mod spool;
mod store;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Failure;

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
    /// Restore a member's data directory from the newest backup, or to a given revision or time
    Restore(Box<restore::Restore>),
}

impl Backup {
    /// Runs the selected `backup` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Create(command) => command.run(context).await,
            Self::Run(command) => command.run(context).await,
            Self::List(origin) => list::list(&origin, context).await,
            Self::Verify(origin) => list::verify(&origin, context).await,
            Self::Restore(command) => command.run(context).await,
        }
    }
}
