//! Tuning flags, and unsafe flags that can lose data.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

#[rustfmt::skip]
pub(super) const FEATURES: &[Flag] = &[
    Flag::new("corrupt-check-time", Kind::Duration, "0s", Works,
        "Interval between corruption checks across members; 0 disables them."),
    Flag::new("compact-hash-check-time", Kind::Duration, "1m", Works,
        "Interval at which the leader compares the members' compaction hashes."),
    Flag::new("compaction-batch-limit", COUNT, "1000", Works,
        "Maximum revisions deleted in one compaction batch."),
    Flag::new("compaction-sleep-interval", Kind::Duration, "10ms", Works,
        "Pause between compaction batches."),
    Flag::new("watch-progress-notify-interval", Kind::Duration, "10m", Works,
        "Interval between progress notifications for idle watches that request them."),
    Flag::new("warning-apply-duration", Kind::Duration, "100ms", Works,
        "Log a warning if applying a batch of entries takes longer than this; 0 disables the warning."),
    Flag::new("bootstrap-defrag-threshold-megabytes", COUNT, "0",
        Ignored("free pages are reused, so the database needs no defragmentation"),
        "Defragment at startup if that frees at least this many megabytes."),
    Flag::new("max-learners", COUNT, "1", Works,
        "Maximum number of learners in the cluster."),
    Flag::new("downgrade-check-time", Kind::Duration, "5s", Works,
        "Interval at which the leader checks whether a downgrade is complete."),
    Flag::new("snapshot-catchup-entries", COUNT, "100000", Works,
        "Raft log entries to keep after they are in the database, so that a slow or unreachable member can \
         catch up. A database above 1 GiB keeps more, up to a quarter of its size."),
];

#[rustfmt::skip]
pub(super) const UNSAFE: &[Flag] = &[
    Flag::new("force-new-cluster", Kind::Bool, "false", Works,
        "Start as a single-member cluster with the existing data. Use once, when the other members are \
         permanently lost. quorate recover is safer."),
    Flag::new("unsafe-no-fsync", Kind::Bool, "false",
        Ignored("every write is fsynced before it is acknowledged"),
        "Acknowledge writes without fsync."),
];
