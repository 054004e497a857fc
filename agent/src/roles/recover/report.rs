//! The text shown to the operator before and after a recovery.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use chrono::DateTime;
use raft::{MemberInfo, PeerStatus, Recovered, SurveyedMember, SurvivorSummary};

use super::Options;

/// What the survivor has, and the state of the other members.
pub fn findings(found: &SurvivorSummary, others: &[SurveyedMember], data_dir: &Path) -> String {
    let SurvivorSummary { member, last, .. } = found;
    let written =
        found.written_at.map(|at| format!(", written {}", moment(at))).unwrap_or_default();
    let more = match found.entries_after_database {
        0 => String::new(),
        count => format!(", and {count} more entries in the log"),
    };
    let learner = if member.votes { "" } else { ", a learner" };
    let mut text = format!(
        "Member {}{learner} of cluster {:016x}, in {}\n  last entry  term {}, index {}{written}\n  \
         revision    {}{more}\n",
        name(member),
        found.cluster,
        data_dir.display(),
        last.term,
        last.index,
        found.revision,
    );
    if !others.is_empty() {
        text += "Other members:\n";
    }
    for SurveyedMember { member, says } in others {
        let says = match says {
            PeerStatus::Runs => "running".to_owned(),
            PeerStatus::RemovedThisMember => {
                "running; reports that this member was removed".to_owned()
            }
            PeerStatus::RecoveredAs(cluster) => format!("running in cluster {cluster:016x}"),
            PeerStatus::Silent(reason) => reason.clone(),
        };
        text += &format!("  {}  {}  {says}\n", name(member), member.peer_urls.join(","));
    }
    text
}

/// What may be lost, and what will be done.
pub fn plan(found: &SurvivorSummary, options: &Options, data_dir: &Path) -> String {
    let kept = match found.last.index - found.committed_index {
        0 => String::new(),
        unsure => format!(" That includes log entries that may not have been committed: {unsure}."),
    };
    let revisions = match options.revisions_skipped {
        0 => {
            "the revision is not raised: clients may already have seen higher revisions".to_owned()
        }
        skipped => format!(
            "the revision is raised by {skipped} or more, and earlier history is compacted, so that \
             clients that watch or cache reload their data"
        ),
    };
    format!(
        "\nWhat may be lost: writes that reached the lost members and not this one.\nAll data on this member \
         is kept.{kept}\nIf another member's disk has survived, compare with quorate recover --dry-run, and \
         recover the member whose\nlast entry has the highest term, or the highest index if the terms are \
         equal.\n\nWhat will be done:\n  - this member becomes the only member of a cluster with a new ID, \
         with all keys, leases and users\n  - {revisions}\n  - the current data is archived as \
         member.before-recovery-... under {}\n  - the other members rejoin automatically when started, with \
         an empty disk or with old data\n",
        data_dir.display()
    )
}

/// The result of the recovery and the next steps.
pub fn done(recovered: &Recovered) -> String {
    format!(
        "\nThis member is now the only member of cluster {:016x}, at revision {} (it was {}).\nThe old data \
         is archived in {}.\nOnce the cluster is healthy, delete the archive: see \"Delete an archive\" in \
         docs/reference/storage.md.\n{NEXT}",
        recovered.cluster,
        recovered.revision,
        recovered.last_revision,
        recovered.kept.display()
    )
}

/// The operator's next steps.
pub const NEXT: &str = "Start this member as before. Once it serves clients, start the other members as before, in any order: \
 they\nrejoin and catch up automatically. If a member exits with a message first, start it again.\n";

fn name(member: &MemberInfo) -> String {
    let id = format!("{:016x}", member.id.0);
    if member.name.is_empty() { id } else { format!("{} ({id})", member.name) }
}

/// `2026-12-31 23:59:59 UTC (5 min ago)`
fn moment(at: SystemTime) -> String {
    let seconds = at.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let time = i64::try_from(seconds).ok().and_then(|at| DateTime::from_timestamp(at, 0));
    let ago = SystemTime::now().duration_since(at).unwrap_or_default();
    format!("{} ({} ago)", time.unwrap_or_default(), rough(ago))
}

fn rough(time: Duration) -> String {
    match time.as_secs() {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} min", seconds / 60),
        seconds @ 7_200..172_800 => format!("{} h", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_formatted_with_its_age() {
        assert!(moment(UNIX_EPOCH).starts_with("1970-01-01 00:00:00 UTC ("));
        for (seconds, text) in [(5, "5 s"), (150, "2 min"), (7_200, "2 h"), (1_000_000, "11 days")]
        {
            assert_eq!(rough(Duration::from_secs(seconds)), text);
        }
    }
}
