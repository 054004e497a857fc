//! Defaults for compaction and the quota, which depend on when the application was deployed.
//!
//! A new application compacts hourly and has a quota that fits its machines. An application that an earlier charm
//! deployed keeps all history and a quota of 2 GiB. The application databag tells them apart, so the answer is the same
//! on every unit, including units that are added later.

use crate::model::agent::AgentStatus;
use crate::model::data::{Capacity, DataLocation};
use crate::model::facts::Facts;
use crate::model::options::{AUTO, Options};
use crate::model::status::MemberText;

/// Key in the application databag: the default quota in bytes, or [`PENDING`]. It is first written together with the
/// cluster token, so it is missing exactly if an earlier charm deployed the application.
pub const KEY: &str = "default-quota-bytes";

/// The value of [`KEY`] until the Juju leader has its storage.
const PENDING: &str = "pending";

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The default quota is a multiple of this, and at least this.
const QUOTA_STEP_BYTES: u64 = 64 * MIB;

/// The largest default quota, which bounds the time that a joining member or a restore takes.
const QUOTA_BYTES_MAX: u64 = 8 * GIB;

impl Capacity {
    /// Half of the memory, because all keys are in memory, and no more than fits on the disk.
    fn quota_bytes(self) -> u64 {
        let bytes = (self.memory_bytes / 2).min(quota_for_disk(self.free_bytes));
        (bytes / QUOTA_STEP_BYTES * QUOTA_STEP_BYTES).clamp(QUOTA_STEP_BYTES, QUOTA_BYTES_MAX)
    }
}

/// A member needs three times its quota plus 1 GiB (docs/reference/sizing.md). On a small disk, the log is smaller too.
fn quota_for_disk(bytes: u64) -> u64 {
    (bytes.saturating_sub(GIB) / 3).max(bytes / 8)
}

/// The value of [`KEY`] that the Juju leader publishes now, if any. The quota is chosen once: a quota that followed the
/// machines would restart members unasked, and could drop below the bytes in use.
pub fn entry(facts: &Facts, location: &DataLocation, is_bootstrapping: bool) -> Option<String> {
    let is_pending = facts.peer.as_ref()?.app(KEY) == Some(PENDING);
    if !is_bootstrapping && !is_pending {
        return None;
    }
    match measured(facts, location) {
        Some(bytes) => Some(bytes.to_string()),
        None => Some(PENDING.to_owned()),
    }
}

/// The quota that fits the Juju leader's machine. 0, the agent's default, if the machine cannot be measured.
fn measured(facts: &Facts, location: &DataLocation) -> Option<u64> {
    if !facts.is_juju_leader || location.is_missing() {
        return None;
    }
    Some(facts.capacity.map_or(0, Capacity::quota_bytes))
}

/// Replaces the defaults in `options` by their values. `None` while the Juju leader has not chosen the quota.
pub fn resolve(facts: &Facts, location: &DataLocation, options: &Options) -> Option<Options> {
    let published = facts.peer.as_ref()?.app(KEY);
    let mut options = options.clone();
    if options.compaction_retention == AUTO && published.is_some() {
        options.compaction_mode = "periodic".to_owned();
        options.compaction_retention = "1h".to_owned();
    } else if options.compaction_retention == AUTO {
        options.compaction_retention = "0".to_owned();
    }
    if options.quota_bytes == 0
        && let Some(published) = published
    {
        let bytes = published.parse().ok().or_else(|| measured(facts, location))?;
        options.quota_bytes = i64::try_from(bytes).unwrap_or(0);
    }
    Some(options)
}

/// A warning for the status of a member that is close to its quota, or whose disk cannot hold the default quota.
pub fn space_warning(facts: &Facts, agent: &AgentStatus) -> Option<String> {
    let quota = agent.quota_bytes;
    if agent.quota_usage().is_low() {
        let percent = agent.quota_usage().percent();
        let keeps_all_history =
            facts.stored.options.as_ref().is_some_and(|it| it.compaction_retention == "0");
        return Some(
            MemberText::QuotaLow { percent, quota_bytes: quota, keeps_all_history }.to_string(),
        );
    }
    let is_default = facts.peer.as_ref()?.app(KEY)? == quota.to_string();
    let disk_bytes = facts.capacity?.disk_bytes;
    let fits_on_disk = quota <= quota_for_disk(disk_bytes).max(QUOTA_STEP_BYTES);
    if !is_default || fits_on_disk {
        return None;
    }
    Some(MemberText::DiskTooSmall { disk_bytes, quota_bytes: quota }.to_string())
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
}
