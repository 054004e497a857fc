//! What both sides tell the operator when an older cluster has writes that its replacement lacks.

use lineage::Meeting;

/// The kind of the operator wait.
pub(crate) const CONFLICT_WAIT: &str = "diverged";

/// The number of the newer cluster's writes keeps growing, so it is rounded: each new message is logged.
pub(crate) fn describe_conflict(older: u64, newer: u64, meeting: &Meeting) -> String {
    let other_writes = match meeting.other_writes {
        exact @ 0..100 => exact.to_string(),
        many => {
            let unit = 10_u64.pow(many.ilog10());
            format!("at least {}", many / unit * unit)
        }
    };
    format!(
        "histories have diverged: cluster {newer:x} has replaced cluster {older:x}, which has {} writes after revision \
         {} that it lacks; cluster {newer:x} has {other_writes} writes of its own. No data was discarded. On the \
         member of cluster {newer:x} that reports this, run quorate admin choose --keep {newer:x}, or --keep {older:x}",
        meeting.own.writes, meeting.own.after_revision
    )
}
