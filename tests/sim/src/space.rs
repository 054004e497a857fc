//! What the clients fill in a run about space, and the names of the rules that such a run checks.

use std::ops::Range;

use rand::seq::SliceRandom;

use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::{pick, quorum};

/// The names under which the summary counts the rules.
pub const HISTORY_RULE: &str = "history-below-quota";
pub const FLOOR_RULE: &str = "history-floor";
pub const QUOTA_RULE: &str = "full-quota";
pub const CURED_ALARM_RULE: &str = "cured-alarm";
pub const QUORUM_SPACE_RULE: &str = "quorum-without-space";
pub const FULL_MINORITY_RULE: &str = "full-minority";
pub const FULL_DISK_SERVICE_RULE: &str = "service-on-full-disks";
pub const SPACE_RETURNS_RULE: &str = "space-returns";

pub const KIB: u64 = 1 << 10;
pub const MIB: u64 = 1 << 20;

/// The free space that a member with a small database keeps for deletions (docs/reference/storage.md).
pub const RESERVE_BYTES: u64 = 4 * MIB;

/// The free space of a small data disk beyond the reserve, and that of a small log disk.
const SPARE_BYTES: Range<u64> = 100 * KIB..3 * MIB;

/// The same for a data disk on which deleting all keys frees enough for writes to resume.
const SPARE_BYTES_FOR_DELETION: Range<u64> = 6 * MIB..7 * MIB;

/// Clients fill a quota, first with history and then with live keys.
#[derive(Clone, Debug)]
pub struct QuotaPlan {
    pub quota_bytes: u64,
    /// The members with that quota. The others have the default.
    pub limited: Vec<MachineId>,
    pub writers: usize,
    pub value_bytes: u64,
    pub alarm_owner: AlarmOwner,
}

/// What happens to the member that has raised NOSPACE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlarmOwner {
    Runs,
    Restarts,
    /// Only if a quorum and another member with the small quota remain.
    StaysDown,
}

/// Clients fill the disks of some members.
#[derive(Clone, Debug)]
pub struct DiskPlan {
    pub small_disks: Vec<SmallDisk>,
    pub writers: usize,
    pub value_bytes: u64,
    /// The clients stop after this much, unless their puts are refused earlier.
    pub total_bytes: u64,
    /// The member that loses power while the disks are full.
    pub restarted: Option<MachineId>,
    pub remedy: Remedy,
}

#[derive(Clone, Copy, Debug)]
pub struct SmallDisk {
    pub server: MachineId,
    /// Without `--wal-dir`, always the data disk.
    pub disks: Disks,
    /// The free space at the start, without the reserve of a data disk.
    pub spare_bytes: u64,
}

/// How disk space returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// At first only as many disks as a quorum needs.
    LargerDisks,
    /// The clients delete their keys and compact.
    Deletion,
}

impl QuotaPlan {
    pub fn random(size: usize) -> Self {
        let quota_bytes = rand::random_range(500 * KIB..MIB);
        let mut limited: Vec<MachineId> = (0..size).collect();
        limited.shuffle(&mut rand::rng());
        limited.truncate(pick(&[size, rand::random_range(1..=size)]));
        Self {
            quota_bytes,
            limited,
            writers: pick(&[1, 3, 8]),
            value_bytes: quota_bytes / rand::random_range(50..100),
            alarm_owner: pick(&[AlarmOwner::Runs, AlarmOwner::Restarts, AlarmOwner::StaysDown]),
        }
    }
}

impl DiskPlan {
    pub fn random(mut members: Vec<MachineId>, has_log_disks: bool) -> Self {
        let size = members.len();
        let minority = (size - quorum(size)).max(1);
        members.shuffle(&mut rand::rng());
        members.truncate(pick(&[1, minority, quorum(size), quorum(size), size]));
        let blocks_quorum = size - members.len() < quorum(size);
        let is_cured_by_deletion = blocks_quorum && !has_log_disks && rand::random_bool(0.2);
        let spare = if is_cured_by_deletion { SPARE_BYTES_FOR_DELETION } else { SPARE_BYTES };
        let small_disk = |server: &MachineId| SmallDisk {
            server: *server,
            disks: if has_log_disks {
                pick(&[Disks::Database, Disks::Log, Disks::Both])
            } else {
                Disks::Database
            },
            spare_bytes: rand::random_range(spare.clone()),
        };
        // Nothing stops the writes for the sake of a minority, so they can take the last byte of its disks.
        let uses_up_reserve = blocks_quorum || rand::random_bool(0.5);
        Self {
            small_disks: members.iter().map(small_disk).collect(),
            writers: pick(&[1, 4, 16]),
            value_bytes: pick(&[24, 60, 120]) * KIB,
            total_bytes: spare.end + if uses_up_reserve { RESERVE_BYTES + MIB } else { 0 },
            restarted: rand::random_bool(0.3).then(|| pick(&members)),
            remedy: if is_cured_by_deletion { Remedy::Deletion } else { Remedy::LargerDisks },
        }
    }
}
