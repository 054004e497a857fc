//! What both sides tell the operator when an older cluster has writes that its replacement lacks.

use std::collections::BTreeSet;

use lineage::Meeting;
use store::v2::UnixNanos;
use store::v2::json::rfc3339;

/// The kind of the operator wait.
pub(crate) const CONFLICT_WAIT: &str = "diverged";

/// The longest list of member names in a message. The commands after it must fit the limit of an operator wait.
const NAMES_BYTES_MAX: usize = 64;

/// One of the two clusters in a conflict.
pub(crate) struct ConflictSide {
    pub(crate) cluster: u64,
    /// The names of the members that are known to be on this side.
    pub(crate) members: BTreeSet<String>,
    /// The Unix second at which the older cluster stopped, or the newer one began.
    pub(crate) time_s: Option<u64>,
}

/// Writes that await an operator's choice. After `--force-new-cluster`, both sides have the same cluster ID.
pub(crate) struct Conflict {
    pub(crate) older: ConflictSide,
    pub(crate) newer: ConflictSide,
    pub(crate) meeting: Meeting,
}

impl Conflict {
    /// The facts, and the commands to list the keys and to choose.
    pub(crate) fn describe(&self) -> String {
        let (older, newer) = (self.older.cluster, self.newer.cluster);
        let choice = if older == newer {
            format!(
                "quorate admin choose --keep {newer:x} on a forced member archives the old data"
            )
        } else {
            format!("run quorate admin choose --keep {newer:x} or --keep {older:x} on a new member")
        };
        format!(
            "{}. List the keys with quorate admin lost-keys on an old member; then {choice}",
            self.facts()
        )
    }

    /// Each side's members, time and writes.
    pub(crate) fn facts(&self) -> String {
        let Self { older, newer, meeting } = self;
        let successor = if older.cluster == newer.cluster {
            format!("the cluster{} lacks since --force-new-cluster", newer.place())
        } else {
            format!(
                "the new cluster {:x}{}{} lacks, which has {} of its own",
                newer.cluster,
                newer.place(),
                newer.time("began"),
                rounded(meeting.other_writes)
            )
        };
        format!(
            "histories have diverged: the old cluster {:x}{}{} has {} writes after revision {} that {successor}. No data \
             was discarded",
            older.cluster,
            older.place(),
            older.time("stopped"),
            meeting.own.writes,
            meeting.own.after_revision
        )
    }
}

impl ConflictSide {
    fn place(&self) -> String {
        let names = self.members.iter().filter(|name| !name.is_empty());
        let names = Vec::from_iter(names.map(String::as_str)).join(", ");
        if names.is_empty() {
            return names;
        }
        let end = names.floor_char_boundary(NAMES_BYTES_MAX);
        format!(" on {}{}", &names[..end], if end < names.len() { "..." } else { "" })
    }

    fn time(&self, event: &str) -> String {
        let Some(time_s) = self.time_s else { return String::new() };
        let moment = UnixNanos(time_s.cast_signed().saturating_mul(1_000_000_000));
        format!(" ({event} {})", rfc3339(moment))
    }
}

/// The number of the newer cluster's writes keeps growing, and each new message is logged.
fn rounded(writes: u64) -> String {
    if writes < 100 {
        return writes.to_string();
    }
    let unit = 10_u64.pow(writes.ilog10());
    format!("at least {}", writes / unit * unit)
}

#[cfg(test)]
mod tests {
    use lineage::{Outcome, Unshared};

    use super::*;
    use crate::model::waits::OperatorWaits;

    #[test]
    fn longest_message_keeps_its_commands() {
        let side = |cluster| ConflictSide {
            cluster,
            members: ["a", "b"].map(|name| name.repeat(NAMES_BYTES_MAX)).into(),
            time_s: Some(1_800_000_000),
        };
        let own = Unshared { writes: 1_000_000_000, after_revision: 1_800_000_000_000_000 };
        let meeting = Meeting { outcome: Outcome::Hold, own, other_writes: 1_234_567 };
        let message =
            Conflict { older: side(u64::MAX), newer: side(u64::MAX - 1), meeting }.describe();
        assert!(message.contains("... (stopped 2027-01-15T08:00:00Z)"), "{message}");
        let waits = OperatorWaits::default();
        waits.report(CONFLICT_WAIT, message.clone());
        assert_eq!(waits.messages(), [message]);
    }
}
