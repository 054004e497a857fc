//! The flags that only `backup restore --into-cluster` takes.

use std::ffi::OsString;

use bytes::Bytes;
use clap::{Args, ValueEnum};

use crate::flags::{bytes, wrong};
use crate::model::failure::Failure;

const LIST_LIMIT_DEFAULT: usize = 20;

/// The flags as typed. They are checked here and not by clap, which takes `--into-cluster=false` as present.
#[derive(Args, Debug)]
pub struct IntoClusterFlags {
    /// Write the keys under --prefix into the running cluster at --endpoints instead of creating a data directory
    #[arg(long)]
    into_cluster: bool,
    /// As --into-cluster, with the keys from just before the last deletion under --prefix, or from --revision; also uses the cluster's history since the last backup
    #[arg(long)]
    undo: bool,
    /// With --into-cluster: restore the keys with this prefix; an empty prefix selects all keys
    #[arg(long, value_name = "prefix")]
    prefix: Option<OsString>,
    /// With --into-cluster: also replace the keys that have another value in the cluster
    #[arg(long)]
    overwrite: bool,
    /// With --into-cluster: what to do with keys whose lease has expired or was revoked; by default skip
    #[arg(long, value_name = "action")]
    expired_leases: Option<ExpiredLeases>,
    /// With --into-cluster: accept a backup that has another cluster ID
    #[arg(long)]
    allow_other_cluster: bool,
    /// With --into-cluster: number of keys to list for each kind of difference; by default 20
    #[arg(long, value_name = "number")]
    list_limit: Option<usize>,
    /// With --into-cluster: show the differences and write nothing
    #[arg(long)]
    dry_run: bool,
    /// With --into-cluster: do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// What happens to a key whose lease the cluster no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ExpiredLeases {
    /// Do not restore the key
    Skip,
    /// Grant the lease again, with its ID and its full TTL
    Recreate,
    /// Restore the key without a lease, so that it never expires
    Detach,
}

/// The checked flags.
#[derive(Debug)]
pub struct Options {
    /// `--undo`.
    pub is_undo: bool,
    /// Empty for all keys.
    pub prefix: Bytes,
    /// `--overwrite`.
    pub may_overwrite: bool,
    /// `--expired-leases`.
    pub expired_leases: ExpiredLeases,
    /// `--allow-other-cluster`.
    pub allows_other_cluster: bool,
    /// The most keys that one list of the report holds.
    pub list_limit: usize,
    /// `--dry-run`, which takes precedence over `--yes`.
    pub is_dry_run: bool,
    /// `--yes`.
    pub is_confirmed: bool,
}

impl IntoClusterFlags {
    /// Returns `None` without `--into-cluster`. The other flags are then an error: ignoring `--prefix` or `--dry-run`
    /// would restore more than was asked for.
    pub fn options(&self) -> Result<Option<Options>, Failure> {
        if !self.into_cluster && !self.undo {
            return match self.first_given() {
                Some(flag) => Err(wrong(format!("{flag} requires --into-cluster"))),
                None => Ok(None),
            };
        }
        let flag = if self.undo { "--undo" } else { "--into-cluster" };
        let missing = || wrong(format!("{flag} requires --prefix; --prefix '' selects all keys"));
        Ok(Some(Options {
            is_undo: self.undo,
            prefix: bytes(self.prefix.clone().ok_or_else(missing)?),
            may_overwrite: self.overwrite,
            expired_leases: self.expired_leases.unwrap_or(ExpiredLeases::Skip),
            allows_other_cluster: self.allow_other_cluster,
            list_limit: self.list_limit.unwrap_or(LIST_LIMIT_DEFAULT),
            is_dry_run: self.dry_run,
            is_confirmed: self.yes,
        }))
    }

    fn first_given(&self) -> Option<&'static str> {
        let flags = [
            ("--prefix", self.prefix.is_some()),
            ("--overwrite", self.overwrite),
            ("--expired-leases", self.expired_leases.is_some()),
            ("--allow-other-cluster", self.allow_other_cluster),
            ("--list-limit", self.list_limit.is_some()),
            ("--dry-run", self.dry_run),
            ("--yes", self.yes),
        ];
        flags.into_iter().find_map(|(flag, is_given)| is_given.then_some(flag))
    }
}
