//! The text shown to the operator before and after a recovery.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use raft::{Findings, MemberInfo, Other, Recovered, Testimony};
use time::OffsetDateTime;

use super::Options;

/// What the survivor has, and who else was in the cluster.
pub fn findings(found: &Findings, others: &[Other], data_dir: &Path) -> String {
    let Findings { member, last, .. } = found;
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
        text += "The others:\n";
    }
    for Other { member, says } in others {
        let says = match says {
            Testimony::Runs => "runs".to_owned(),
            Testimony::HasRemovedThis => "runs, and says that this member was removed".to_owned(),
            Testimony::WentOn(cluster) => format!("runs in cluster {cluster:016x}"),
            Testimony::Silent(reason) => reason.clone(),
        };
        text += &format!("  {}  {}  {says}\n", name(member), member.peer_urls.join(","));
    }
    text
}

/// What may be lost, and what will be done.
pub fn plan(found: &Findings, options: &Options, data_dir: &Path) -> String {
    let kept = match found.last.index - found.committed_index {
        0 => String::new(),
        unsure => format!(
            " That includes {unsure} at the end of its log of which it does not know whether a majority had \
             them."
        ),
    };
    let revisions = match options.revisions_skipped {
        0 => "revisions go on where they are: clients may have seen later ones".to_owned(),
        skipped => format!(
            "revisions leap by {skipped} and history before that is given up, so that clients which watch \
             or cache read anew"
        ),
    };
    format!(
        "\nWhat may be lost: writes that reached the lost members and not this one.\nEverything that \
         this member has is kept.{kept}\nAnother member \
         whose disk is left has more if its last entry has a greater term, or the same and a greater\nindex: \
         look at it with quorate recover --dry-run, and recover that one.\n\nWhat will be done:\n  - this \
         member becomes the only one of a cluster with a new id, with all keys, leases and users\n  - \
         {revisions}\n  - the data as they are now stay in {}\n  - the others join by themselves when they \
         are started, with an empty disk or with old data\n",
        data_dir.join("member.before-recovery-...").display()
    )
}

/// The result of the recovery and the next steps.
pub fn done(recovered: &Recovered) -> String {
    format!(
        "\nThis member is the only one of cluster {:016x} now, at revision {} (it was {}).\nIts old data are \
         in {}: delete them when all is well.\n{NEXT}",
        recovered.cluster,
        recovered.revision,
        recovered.last_revision,
        recovered.kept.display()
    )
}

/// The operator's next steps.
pub const NEXT: &str = "\
Start this member as before. Once it serves, start the others as before too, one by one or at once: they\n\
join by themselves and catch up. Some end first and say so; start those again, if nothing else does.\n";

fn name(member: &MemberInfo) -> String {
    let id = format!("{:016x}", member.id.0);
    if member.name.is_empty() { id } else { format!("{} ({id})", member.name) }
}

/// `2026-12-31 23:59:59 UTC (5 min ago)`
fn moment(at: SystemTime) -> String {
    let seconds = at.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let time =
        i64::try_from(seconds).ok().and_then(|at| OffsetDateTime::from_unix_timestamp(at).ok());
    let time = time.unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let ((year, month, day), (hour, minute, second)) = (time.to_calendar_date(), time.to_hms());
    let ago = SystemTime::now().duration_since(at).unwrap_or_default();
    format!(
        "{year:04}-{:02}-{day:02} {hour:02}:{minute:02}:{second:02} UTC ({} ago)",
        u8::from(month),
        rough(ago)
    )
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
    fn a_moment_is_told_with_how_long_ago_it_was() {
        assert!(moment(UNIX_EPOCH).starts_with("1970-01-01 00:00:00 UTC ("));
        for (seconds, text) in [(5, "5 s"), (150, "2 min"), (7_200, "2 h"), (1_000_000, "11 days")]
        {
            assert_eq!(rough(Duration::from_secs(seconds)), text);
        }
    }
}
