//! The `snapshot restore` and `snapshot status` commands, with etcdutl's flags. A binary offers them by
//! including [`Snapshot`] among its subcommands.

pub(crate) mod print;
pub mod values;

use std::io::{self, Write};
use std::path::PathBuf;

use clap::{Args, Subcommand};
use json_types::quoratectl::RestoreWarnings;
use raft::REVISIONS_SKIPPED;

use crate::format::status::Status;
use crate::restore::error::RestoreError;
use crate::restore::initial_members::InitialCluster;
use crate::restore::{Restore, Restored};
use print::Format;
use values::{integer, path, switch};

/// Commands for snapshot files.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum Snapshot {
    /// Restore a member's data directory from an etcd or Quorate snapshot
    Restore(RestoreFlags),
    /// Print the hash, revision, key count and size of a snapshot file
    Status(StatusFlags),
}

/// The arguments of `snapshot restore`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct RestoreFlags {
    /// Snapshot file, also in a gzip, zip or tar archive; a directory member.old-* or member.before-recovery-*; or member/snap/db in the data directory of a stopped etcd
    #[arg(value_name = "file")]
    file: PathBuf,
    /// With member/snap/db of an etcd that ran with --wal-dir: that directory
    #[arg(long, value_name = "path", value_parser = path())]
    etcd_wal_dir: Option<PathBuf>,
    #[command(flatten)]
    member: MemberFlags,
}

/// Settings of the restored member, shared by `snapshot restore` and `backup restore`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct MemberFlags {
    /// Data directory to create; must be missing or empty. By default NAME.etcd
    #[arg(long, value_name = "path", value_parser = path())]
    data_dir: Option<PathBuf>,
    /// Separate directory for the WAL
    #[arg(long, value_name = "path", value_parser = path())]
    wal_dir: Option<PathBuf>,
    /// Name of this member
    #[arg(long, value_name = "text", default_value = "default")]
    name: String,
    /// All members of the new cluster, as name=url,name=url
    #[arg(long, value_name = "list", default_value = "default=http://localhost:2380")]
    initial_cluster: String,
    /// Token that distinguishes clusters with the same initial members
    #[arg(long, value_name = "text", default_value = "etcd-cluster")]
    initial_cluster_token: String,
    /// Peer URLs of this member
    #[arg(long, value_name = "list", default_value = "http://localhost:2380")]
    initial_advertise_peer_urls: String,
    /// Ignore a wrong or missing checksum; required for a database copied from a data directory
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true",
        default_value_t = false, hide_default_value = true, value_name = "bool",
        hide_possible_values = true, value_parser = switch)]
    skip_hash_check: bool,
    /// How far to raise the revision, by default 1000000000, so that clients never see it go back; 0 keeps revisions and history, as etcdutl does; any other value requires --mark-compacted
    #[arg(long, value_name = "number", value_parser = integer::<u64>)]
    bump_revision: Option<u64>,
    /// Mark the new revision as compacted, so that watchers resynchronize; implied without --bump-revision
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true",
        default_value_t = false, hide_default_value = true, value_name = "bool",
        hide_possible_values = true, value_parser = switch)]
    mark_compacted: bool,
    /// Accepted for compatibility with etcdutl; has no effect
    #[arg(long, value_name = "bytes", value_parser = integer::<u64>)]
    initial_memory_map_size: Option<u64>,
}

/// The arguments of `snapshot status`.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct StatusFlags {
    /// Snapshot file
    #[arg(value_name = "file")]
    file: PathBuf,
    /// Output format
    #[arg(long, short, value_name = "format", value_enum, default_value_t)]
    write_out: Format,
}

impl Snapshot {
    /// Runs the command and returns its output. Prints warnings on stderr. Blocks.
    ///
    /// # Errors
    /// When the command fails. The error is one line with the problem and the remedy.
    pub fn run(&self) -> Result<String, RestoreError> {
        self.run_with_warnings().map(|(text, _)| text)
    }

    /// As [`Self::run`], and also returns the warnings that were printed.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub fn run_with_warnings(&self) -> Result<(String, RestoreWarnings), RestoreError> {
        match self {
            Self::Restore(flags) => {
                let mut restored = flags
                    .member
                    .restore(flags.file.clone())?
                    .run_with_etcd_wal(given(&flags.etcd_wal_dir).as_deref())?;
                restored.warnings.extend(flags.member.warnings());
                for warning in &restored.warnings {
                    // The restore has succeeded even if stderr is closed.
                    let _ = writeln!(io::stderr(), "warning: {warning}");
                }
                let summary = flags.member.summary(&restored);
                let Restored { warnings, etcd_log, .. } = restored;
                Ok((summary, RestoreWarnings { warnings, etcd_log }))
            }
            Self::Status(flags) => {
                Ok((Status::of(&flags.file)?.to_text(flags.write_out), RestoreWarnings::default()))
            }
        }
    }
}

impl MemberFlags {
    /// Builds the restore of `file` that the flags describe.
    ///
    /// # Errors
    /// When the flags are malformed or contradict each other.
    pub fn restore(&self, file: PathBuf) -> Result<Restore, RestoreError> {
        if self.bump_revision.is_some_and(|bump| self.mark_compacted != (bump > 0)) {
            return Err(RestoreError::UnpairedBumpFlags);
        }
        // Not from the clock: members that are restored separately must get the same data.
        let bump = self.bump_revision.unwrap_or(REVISIONS_SKIPPED.unsigned_abs());
        let initial_members = InitialCluster::parse(
            &self.name,
            &self.initial_cluster,
            &self.initial_cluster_token,
            &self.initial_advertise_peer_urls,
        )?;
        Ok(Restore {
            file,
            data_dir: self.data_dir(),
            wal_dir: given(&self.wal_dir),
            initial_members,
            skip_hash_check: self.skip_hash_check,
            bump_revision: (bump > 0).then_some(bump),
        })
    }

    /// The summary line printed after a successful restore.
    pub fn summary(&self, restored: &Restored) -> String {
        format!(
            "restored revision {} ({} key versions{}) into {}: member {} ({}) of cluster {:x}\n",
            restored.revision,
            restored.rows,
            restored.v2,
            self.data_dir().display(),
            self.name,
            restored.member,
            restored.cluster
        )
    }

    fn data_dir(&self) -> PathBuf {
        given(&self.data_dir).unwrap_or_else(|| format!("{}.etcd", self.name).into())
    }

    /// Warnings about flags that were given and had no effect.
    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.data_dir.is_some() && given(&self.data_dir).is_none() {
            warnings.push(format!("--data-dir is empty; using {}", self.data_dir().display()));
        }
        if self.initial_memory_map_size.is_some() {
            warnings.push("--initial-memory-map-size has no effect".to_owned());
        }
        warnings
    }
}

/// The path of a flag, unless it is empty: etcd's tools read an empty path as unset.
pub fn given(flag: &Option<PathBuf>) -> Option<PathBuf> {
    flag.clone().filter(|path| !path.as_os_str().is_empty())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        member: MemberFlags,
    }

    #[test]
    fn empty_directories_select_the_defaults() {
        let cluster = "--initial-cluster=m1=http://localhost:2380";
        let words = ["x", "--name=m1", cluster, "--data-dir=", "--wal-dir", ""];
        let flags = Line::try_parse_from(words).unwrap().member;
        let restore = flags.restore("s.db".into()).unwrap();
        assert_eq!((restore.data_dir, restore.wal_dir), (PathBuf::from("m1.etcd"), None));
        assert_eq!(flags.warnings(), ["--data-dir is empty; using m1.etcd"]);
    }

    #[test]
    fn the_revision_is_raised_unless_the_bump_is_zero() {
        let bump = |flags: &str| {
            let line = Line::try_parse_from(format!("x {flags}").split_whitespace()).unwrap();
            line.member.restore("s.db".into()).map(|restore| restore.bump_revision).ok()
        };
        assert_eq!(bump(""), Some(Some(1_000_000_000)));
        assert_eq!(bump("--mark-compacted"), Some(Some(1_000_000_000)));
        assert_eq!(bump("--bump-revision=7 --mark-compacted"), Some(Some(7)));
        assert_eq!(bump("--bump-revision=0"), Some(None));
        assert_eq!(bump("--bump-revision=0 --mark-compacted"), None);
    }
}
