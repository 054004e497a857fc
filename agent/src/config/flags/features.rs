//! Tuning flags, and unsafe flags that can lose data.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

#[rustfmt::skip]
pub(super) const FEATURES: &[Flag] = &[
    Flag::new("corrupt-check-time", Kind::Duration, "0s", Works,
        "How often members compare their data; 0 means never."),
    Flag::new("compact-hash-check-time", Kind::Duration, "1m", Works,
        "How often the leader compares hashes taken at compactions."),
    Flag::new("compaction-batch-limit", COUNT, "1000", Works,
        "Revisions removed in one step of a compaction."),
    Flag::new("compaction-sleep-interval", Kind::Duration, "10ms", Works,
        "Pause between two steps of a compaction."),
    Flag::new("watch-progress-notify-interval", Kind::Duration, "10m", Works,
        "How often an idle watch that asked for it is told the revision."),
    Flag::new("warning-apply-duration", Kind::Duration, "100ms", Works,
        "Applying a batch of commands for longer is logged as slow; 0 means never."),
    Flag::new("bootstrap-defrag-threshold-megabytes", COUNT, "0",
        Ignored("freed pages are reused, the database needs no defragmentation"),
        "Free space at the start beyond which the database is rewritten."),
    Flag::new("max-learners", COUNT, "1", Works,
        "Members without a vote the cluster may have at a time."),
    Flag::new("downgrade-check-time", Kind::Duration, "5s", Works,
        "How often the leader looks whether a downgrade is complete."),
    Flag::new("snapshot-catchup-entries", COUNT, "100000", Works,
        "Log entries kept beyond those the database holds, while a member lags or is away."),
];

#[rustfmt::skip]
pub(super) const UNSAFE: &[Flag] = &[
    Flag::new("force-new-cluster", Kind::Bool, "false", Works,
        "Start as the only member of the cluster, with all data: for once, when the others are \
         lost for good. quorate recover is the safer way."),
    Flag::new("unsafe-no-fsync", Kind::Bool, "false",
        Ignored("every write is on disk before it is answered"),
        "Answer before writes are on disk."),
];
