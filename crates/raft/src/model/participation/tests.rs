use std::fmt::Write;
use std::fs;

use super::*;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/design/self-healing.md");
const TABLE_HEAD: &str = "| The member | Does not |\n|---|---|\n";

fn describe_restriction(restriction: Restriction) -> &'static str {
    match restriction {
        Restriction::Held => "may be a copy of a running member",
        Restriction::CutOff => "leads and has lost its quorum",
        Restriction::Removed => "was removed",
        Restriction::RolledBack => "has a disk that was rolled back",
        Restriction::Superseded => "belongs to a cluster that was recovered or restored without it",
        Restriction::Corrupt => "has a CORRUPT alarm",
        Restriction::ClusterCorrupt => "sees a CORRUPT alarm for the whole cluster",
        Restriction::Forked => "is on the side of a fork that has no quorum",
        Restriction::Conceded => "is in a cluster over which an operator has chosen an older one",
        Restriction::DiskFull => "has a full disk",
        Restriction::DiskStalled => "has a stalled disk",
        Restriction::Lagging => "lags",
        Restriction::NotCaughtUp => "is catching up after its start",
        Restriction::Quarantined => "is in a restored cluster with too few voters",
    }
}

fn describe_action(action: Action) -> &'static str {
    match action {
        Action::Connect => "connect to peers",
        Action::Vote => "vote",
        Action::Campaign => "campaign",
        Action::Replicate => "replicate",
        Action::Heartbeat => "send heartbeats",
        Action::Lead => "act as leader",
        Action::KeepLeadership => "keep leadership",
        Action::Propose => "accept writes",
        Action::ReadIndex => "serve linearizable reads",
        Action::CallMembers => "forward requests",
        Action::SendSnapshot => "send snapshots",
        Action::AcceptClients => "open its client ports",
        Action::ServeKeys => "serve keys and leases",
    }
}

/// Restrictions with the same verdicts share a row.
fn table() -> String {
    let mut rows: Vec<(Vec<&str>, String)> = Vec::new();
    for restriction in Restriction::ALL {
        let cell = |action| match restriction.verdict(action) {
            Verdict::Allowed => None,
            Verdict::LastResort => {
                Some(format!("{} (except as a last resort)", describe_action(action)))
            }
            Verdict::Denied => Some(describe_action(action).to_owned()),
        };
        let denied = Vec::from_iter(Action::ALL.into_iter().filter_map(cell)).join(", ");
        match rows.iter_mut().find(|(_, same)| *same == denied) {
            Some((names, _)) => names.push(describe_restriction(restriction)),
            None => rows.push((vec![describe_restriction(restriction)], denied)),
        }
    }
    rows.iter().fold(TABLE_HEAD.to_owned(), |mut table, (names, denied)| {
        writeln!(table, "| {} | {denied} |", names.join(", or ")).expect("a string grows");
        table
    })
}

#[test]
fn manual_has_the_participation_table() {
    let page = fs::read_to_string(PAGE).expect("the page exists");
    let (before, rest) = page.split_once(TABLE_HEAD).expect("the page has the table");
    let (_, after) = rest.split_once("\n\n").expect("a paragraph follows the table");
    let wanted = format!("{before}{}\n{after}", table());
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        return fs::write(PAGE, wanted).expect("the page is writable");
    }
    assert!(
        page == wanted,
        "docs/design/self-healing.md is outdated; run `cargo xtask docs`:\n{}",
        table()
    );
}

#[test]
fn lists_follow_the_declarations() {
    assert!(Restriction::ALL.into_iter().map(|it| it as usize).eq(0..Restriction::ALL.len()));
    assert!(Action::ALL.into_iter().map(|it| it as usize).eq(0..Action::ALL.len()));
}

#[test]
fn member_that_may_not_vote_has_no_other_part_in_a_quorum() {
    use Action::*;
    for restriction in Restriction::ALL.into_iter().filter(|it| it.verdict(Vote) == Verdict::Denied)
    {
        for action in [Campaign, Replicate, Heartbeat, Lead, Propose, ReadIndex, SendSnapshot] {
            assert_eq!(restriction.verdict(action), Verdict::Denied, "{restriction:?}: {action:?}");
        }
    }
}

#[test]
fn strictest_restriction_decides_until_it_is_lifted() {
    let participation = Participation::default();
    assert!(Action::ALL.into_iter().all(|action| participation.may(action)));
    assert!(participation.set(Restriction::Corrupt, true));
    assert!(!participation.set(Restriction::Corrupt, true));
    participation.set(Restriction::Removed, true);
    assert_eq!(participation.objection(Action::Campaign), Some(Restriction::Removed));
    assert!(participation.set(Restriction::Removed, false));
    assert_eq!(participation.verdict(Action::Campaign), Verdict::LastResort);
    assert!(!participation.may(Action::Campaign) && participation.may(Action::Vote));
    assert_eq!(participation.restrictions(), [Restriction::Corrupt]);
}
