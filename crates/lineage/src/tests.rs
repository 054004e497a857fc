use super::*;

const OLD: u64 = 7;
const NEW: u64 = 8;
const JUMP: u64 = 1_000_000;

/// A history in which every log entry is one write.
fn mark(term: u64, change: u64) -> Mark {
    Mark { revision: change.cast_signed(), change, position: Some((term, change)) }
}

fn root(identity: u64) -> Record {
    Record { identity: Some(HexId(identity)), ..Record::default() }
}

fn started(mut record: Record, change: u64) -> Record {
    record.note_quiet(mark(9, change), mark(9, change));
    record
}

/// The survivor had ten entries of term 2, and knew eight to be committed.
fn recovered() -> Record {
    let mut record = root(1).descendant(OLD, End { last: mark(2, 10), committed: mark(2, 8) });
    record.replace(OLD);
    started(record, JUMP)
}

fn restored(from: &Record, cluster_id: u64, change: u64) -> Record {
    let end = Mark { position: None, ..mark(0, change) };
    from.descendant(cluster_id, End { last: end, committed: end })
}

fn newer(record: &Record, writes: u64) -> History {
    History { may_concede: true, ..record.history(NEW, mark(9, JUMP + writes)) }
}

fn outcome(last_write: Mark, newer: &History) -> Option<(Outcome, u64, u64)> {
    let meeting = root(1).history(OLD, last_write).meet(newer)?;
    Some((meeting.outcome, meeting.own.writes, meeting.other_writes))
}

fn concession(recovering_member: Option<HexId>) -> Amendment {
    let (cluster_id, peer_urls) = (HexId(OLD), Vec::new());
    Amendment::Concede(Concession { cluster_id, peer_urls, recovering_member, revision: 0 })
}

#[test]
fn identity_tells_apart_two_clusters_with_one_id() {
    let (old, child) = (root(1).ancestry(OLD), recovered().ancestry(NEW));
    let sibling = restored(&root(1), OLD, 5).ancestry(9);
    for (one, other, expected) in [
        (&old, &old, Relation::Same),
        (&old, &Ancestry::of_ids(OLD, &[]), Relation::Same),
        (&old, &root(2).ancestry(OLD), Relation::Unrelated),
        (&old, &child, Relation::Ancestor),
        (&child, &old, Relation::Descendant),
        (&child, &root(2).ancestry(OLD), Relation::Unrelated),
        (&child, &sibling, Relation::Diverged),
        (&Ancestry::of_ids(9, &[OLD]), &child, Relation::Diverged),
        (&Ancestry::of_ids(9, &[]), &Ancestry::of_ids(OLD, &[]), Relation::Unrelated),
    ] {
        assert_eq!(one.relation_to(other), expected, "{one:?} to {other:?}");
    }
}

#[test]
fn side_with_the_only_unshared_writes_goes_on_and_two_such_sides_need_an_operator() {
    let (idle, written) = (newer(&recovered(), 0), newer(&recovered(), 3));
    assert_eq!(outcome(mark(2, 10), &idle), Some((Outcome::Join, 0, 0)));
    assert_eq!(outcome(mark(2, 9), &written), Some((Outcome::Join, 0, 3)));
    assert_eq!(outcome(mark(2, 12), &idle), Some((Outcome::Continue, 2, 0)));
    assert_eq!(outcome(mark(2, 12), &written), Some((Outcome::Hold, 2, 3)));
    let insisting = History { may_concede: false, ..idle };
    assert_eq!(outcome(mark(2, 12), &insisting), Some((Outcome::Hold, 2, 0)));
}

#[test]
fn write_of_a_later_leader_is_unshared_although_the_survivor_has_more_entries() {
    let written = newer(&recovered(), 1);
    assert_eq!(outcome(mark(3, 9), &written), Some((Outcome::Hold, 1, 1)));
    assert_eq!(outcome(mark(1, 30), &written), Some((Outcome::Join, 0, 1)), "never committed");
}

#[test]
fn expiries_and_elections_are_no_writes_and_hide_no_later_write() {
    let mut old = root(1);
    old.note_quiet(mark(2, 10), mark(2, 10));
    old.note_quiet(mark(3, 10), mark(3, 14));
    assert_eq!(old.last_write(mark(3, 14)), mark(2, 10));
    assert_eq!(old.last_write(mark(3, 15)), mark(3, 15));
}

#[test]
fn decision_covers_only_the_writes_that_the_operator_was_shown() {
    let mut record = recovered();
    record.amend(Amendment::Discard { cluster_id: HexId(OLD), writes: 2 });
    assert_eq!(outcome(mark(2, 12), &newer(&record, 1)), Some((Outcome::Join, 2, 1)));
    assert_eq!(outcome(mark(2, 13), &newer(&record, 1)), Some((Outcome::Hold, 3, 1)));
}

#[test]
fn write_cancels_an_automatic_concession_but_not_an_operators() {
    let mut record = recovered();
    record.amend(concession(None));
    assert_eq!(outcome(mark(2, 9), &newer(&record, 0)), Some((Outcome::Continue, 0, 0)));
    assert_eq!(outcome(mark(2, 12), &newer(&record, 1)), Some((Outcome::Hold, 2, 1)));

    record.amend(concession(Some(HexId(2))));
    assert_eq!(outcome(mark(2, 9), &newer(&record, 1)), Some((Outcome::Hold, 0, 1)));
    let mut winner = root(1).descendant(OLD, End { last: mark(2, 12), committed: mark(2, 12) });
    winner.replace(NEW);
    let meeting = newer(&record, 5).meet(&winner.history(9, mark(9, 2 * JUMP))).unwrap();
    assert_eq!(meeting.outcome, Outcome::Join);
    assert_eq!(meeting.own, Unshared { writes: 5, after_revision: 10 });
}

#[test]
fn offline_restore_replaces_its_source_only_once_it_has_a_write() {
    let copy = started(restored(&root(1), OLD, 5), JUMP);
    assert_eq!(outcome(mark(2, 12), &newer(&copy, 0)), None);
    assert_eq!(outcome(mark(2, 5), &newer(&copy, 1)), Some((Outcome::Join, 0, 1)));
    assert_eq!(outcome(mark(2, 12), &newer(&copy, 1)), Some((Outcome::Hold, 7, 1)));
}

#[test]
fn restore_from_before_a_recovery_replaces_the_recovered_cluster() {
    let mut restore = restored(&root(1), OLD, 5);
    restore.is_replacement = true;
    let restore = started(restore, 2 * JUMP).history(9, mark(9, 2 * JUMP));
    let lost = newer(&recovered(), 3);
    let meeting = lost.meet(&restore).unwrap();
    assert_eq!(meeting.outcome, Outcome::Hold);
    assert_eq!(meeting.own, Unshared { writes: 5 + 3, after_revision: 5 });
    assert_eq!(restore.meet(&lost), None);
}

#[test]
fn recovery_of_an_earlier_release_has_given_up_all_writes() {
    let earlier = Record::of_earlier_release(&[OLD]).history(NEW, Mark::default());
    assert_eq!(outcome(mark(2, 12), &earlier), Some((Outcome::Join, 12, 0)));
}
