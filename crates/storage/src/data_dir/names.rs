//! The names of the entries of a data directory. No I/O.

use linux::files::is_system_entry;

pub(super) const MEMBER: &str = "member";
pub(super) const LOCK: &str = "lock";
pub(super) const IDENTITY: &str = "identity";
pub(super) const PINS: &str = "pins";
pub(super) const LOG: &str = "wal";
pub(super) const DATABASE: &str = "snap";

/// The subdirectories of a member directory.
pub(super) const PARTS: [&str; 2] = [DATABASE, LOG];

/// The file in `member` that holds the remaining steps of a switch.
pub(super) const JOURNAL: &str = "switch";

/// Where a backup is unpacked. Because of its suffix, the data directory still counts as empty.
pub(super) const BACKUP_SCRATCH: &str = "backup.new";

/// Where a running or waiting member verifies a snapshot for an operator. It counts as empty too.
pub(super) const RESTORE_SCRATCH: &str = "restore.new";

/// The certificates of auto-TLS, which an interrupted first start may leave.
const FIXTURES: &str = "fixtures";

/// A data directory that is being imported or restored.
pub(super) const UNFINISHED: &str = "unfinished";

/// The folder that is to take the place of `member`.
pub(super) const RECOVERING: &str = "member.recovering";

pub(super) const REPLACED_PREFIX: &str = "member.before-recovery-";

pub(super) const ARCHIVE_PREFIX: &str = "member.old-";

pub(super) const ETCD_ARCHIVE_PREFIX: &str = "member.etcd-";

/// Whether an entry of a fixed directory stays there when the member changes.
pub(super) fn stays(name: &str) -> bool {
    name == LOCK || name.starts_with(JOURNAL) || is_harmless(name) || is_inactive(name)
}

/// Whether `name` is that of an inactive member directory.
pub(super) fn is_inactive(name: &str) -> bool {
    is_archive(name)
        || is_replaced(name)
        || is_etcd_archive(name)
        || [UNFINISHED, RECOVERING].contains(&name)
}

/// Whether something of that name may be in a directory that counts as empty.
pub(super) fn is_harmless(name: &str) -> bool {
    name == FIXTURES || is_system_entry(name)
}

/// Whether a name in the data directory is that of an archive.
pub(super) fn is_archive(name: &str) -> bool {
    archive_time_s(name).is_some()
}

/// The time in an archive's name, which orders the archives.
pub(super) fn archive_time_s(name: &str) -> Option<u64> {
    let (seconds, member) = name.strip_prefix(ARCHIVE_PREFIX)?.split_once('-')?;
    u64::from_str_radix(member, 16).ok()?;
    seconds.parse().ok()
}

/// Whether a name in the data directory is that of a folder that was replaced.
pub(super) fn is_replaced(name: &str) -> bool {
    replaced_time_s(name).is_some()
}

pub(super) fn replaced_time_s(name: &str) -> Option<u64> {
    name.strip_prefix(REPLACED_PREFIX)?.parse().ok()
}

/// Whether `name` is that of an imported etcd member's archive.
pub(super) fn is_etcd_archive(name: &str) -> bool {
    name.strip_prefix(ETCD_ARCHIVE_PREFIX).is_some_and(|time_s| time_s.parse::<u64>().is_ok())
}
