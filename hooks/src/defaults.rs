//! Defaults for compaction and the quota, which depend on when the application was deployed.
//!
//! A new application compacts hourly and has a quota that fits its machines. An application that an earlier charm
//! deployed keeps all history and a quota of 2 GiB. The application databag tells them apart, so the answer is the same
//! on every unit, including units that are added later.

use std::fs;
use std::path::Path;

use crate::agent::AgentStatus;
use crate::data_location::is_storage_missing;
use crate::facts::Facts;
use crate::options::Options;
use crate::storage::Storage;

/// Key in the application databag: the default quota in bytes, or [`PENDING`]. It is first written together with the
/// cluster token, so it is missing exactly if an earlier charm deployed the application.
pub const KEY: &str = "default-quota-bytes";

/// The default of `auto-compaction-retention`.
pub const AUTO: &str = "auto";

/// The value of [`KEY`] until the Juju leader has its storage.
const PENDING: &str = "pending";

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The default quota is a multiple of this, and at least this.
const QUOTA_STEP_BYTES: u64 = 64 * MIB;

/// The largest default quota, which bounds the time that a joining member or a restore takes.
const QUOTA_BYTES_MAX: u64 = 8 * GIB;

/// From this share of the quota on, the status warns. The agent logs its warning at the same share.
const WARNING_PERCENT: u64 = 80;

/// The resources of a machine, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Total memory.
    pub memory_bytes: u64,
    /// Free space on the disk of the data directory.
    pub free_bytes: u64,
    /// Size of that disk.
    pub disk_bytes: u64,
}

impl Capacity {
    /// Measures this machine; `None` if that fails. `local` is the data directory of a unit without storage.
    pub fn read(storage: &Storage, local: &Path) -> Option<Self> {
        let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
        let total = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
        let kib: u64 = total.trim().strip_suffix("kB")?.trim().parse().ok()?;
        let path = match storage {
            Storage::Attached(disk) => &disk.location,
            Storage::None | Storage::Attaching(_) => local,
        };
        let disk = path
            .ancestors()
            .find_map(|path| rustix::fs::statvfs(path).ok())
            .filter(|disk| disk.f_blocks > 0)?;
        Some(Self {
            memory_bytes: kib.saturating_mul(1024),
            free_bytes: disk.f_bavail.saturating_mul(disk.f_frsize),
            disk_bytes: disk.f_blocks.saturating_mul(disk.f_frsize),
        })
    }

    /// Half of the memory, because all keys are in memory, and no more than fits on the disk.
    fn quota_bytes(self) -> u64 {
        let bytes = (self.memory_bytes / 2).min(quota_for_disk(self.free_bytes));
        (bytes / QUOTA_STEP_BYTES * QUOTA_STEP_BYTES).clamp(QUOTA_STEP_BYTES, QUOTA_BYTES_MAX)
    }
}

/// A member needs three times its quota plus 1 GiB (docs/install.md). On a small disk, the log is smaller too.
fn quota_for_disk(bytes: u64) -> u64 {
    (bytes.saturating_sub(GIB) / 3).max(bytes / 8)
}

/// The value of [`KEY`] that the Juju leader publishes now, if any. The quota is chosen once: a quota that followed the
/// machines would restart members unasked, and could drop below the bytes in use.
pub fn entry(facts: &Facts, is_bootstrapping: bool) -> Option<String> {
    let is_pending = facts.peer.as_ref()?.app(KEY) == Some(PENDING);
    (is_bootstrapping || is_pending)
        .then(|| measured(facts).map_or_else(|| PENDING.to_owned(), |bytes| bytes.to_string()))
}

/// The quota that fits the Juju leader's machine. 0, the agent's default, if the machine cannot be measured.
fn measured(facts: &Facts) -> Option<u64> {
    (facts.is_juju_leader && !is_storage_missing(facts))
        .then(|| facts.capacity.map_or(0, Capacity::quota_bytes))
}

/// Replaces the defaults in `options` by their values. `None` while the Juju leader has not chosen the quota.
pub fn resolve(facts: &Facts, options: &Options) -> Option<Options> {
    let published = facts.peer.as_ref()?.app(KEY);
    let mut options = options.clone();
    if options.compaction_retention == AUTO && published.is_some() {
        options.compaction_mode = "periodic".to_owned();
        options.compaction_retention = "1h".to_owned();
    } else if options.compaction_retention == AUTO {
        options.compaction_retention = "0".to_owned();
    }
    if let Some(published) = published.filter(|_| options.quota_bytes == 0) {
        let bytes = published.parse().ok().or_else(|| measured(facts))?;
        options.quota_bytes = i64::try_from(bytes).unwrap_or(0);
    }
    Some(options)
}

/// A warning for the status of a member that is close to its quota, or whose disk cannot hold the default quota.
pub fn space_warning(facts: &Facts, agent: &AgentStatus) -> Option<String> {
    let quota = agent.quota_bytes;
    let percent = agent.in_use_bytes.saturating_mul(100).checked_div(quota)?;
    if percent >= WARNING_PERCENT {
        let keeps_all =
            facts.stored.options.as_ref().is_some_and(|it| it.compaction_retention == "0");
        let remedy = if keeps_all { "set auto-compaction-retention" } else { "delete keys" };
        return Some(format!(
            "database is at {percent}% of its {} quota: {remedy}, run action compact, or raise \
             quota-backend-bytes",
            size(quota)
        ));
    }
    let is_default = facts.peer.as_ref()?.app(KEY)? == quota.to_string();
    let disk_bytes = facts.capacity?.disk_bytes;
    (is_default && quota > quota_for_disk(disk_bytes).max(QUOTA_STEP_BYTES)).then(|| {
        format!(
            "the {} disk is too small for the {} quota: lower quota-backend-bytes",
            size(disk_bytes),
            size(quota)
        )
    })
}

fn size(bytes: u64) -> String {
    match bytes.is_multiple_of(GIB) || bytes >= 10 * GIB {
        true => format!("{} GiB", bytes / GIB),
        false => format!("{} MiB", bytes / MIB),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_fits_the_memory_and_the_disk() {
        for (memory_mib, free_mib, quota_mib) in [
            (65_536, 500_000, 8192),
            (3_900, 500_000, 1920),
            (65_536, 7_168, 2048),
            (65_536, 950, 64),
            (65_536, 1024, 128),
            (100, 0, 64),
        ] {
            let (memory_bytes, free_bytes) = (memory_mib * MIB, free_mib * MIB);
            let capacity = Capacity { memory_bytes, free_bytes, disk_bytes: free_bytes };
            assert_eq!(capacity.quota_bytes(), quota_mib * MIB, "{capacity:?}");
        }
    }

    #[test]
    fn disk_of_a_directory_that_does_not_exist_yet_is_measured() {
        let dir = tempfile::tempdir().unwrap();
        let capacity = Capacity::read(&Storage::None, &dir.path().join("a/b")).unwrap();
        assert!(capacity.memory_bytes > 0 && capacity.disk_bytes >= capacity.free_bytes.max(1));
    }
}
