use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use store::MemberId;

use super::*;

fn at(term: u64, index: u64) -> LogPosition {
    LogPosition { term, index }
}

fn command(sequence: u64) -> Option<CommandId> {
    Some(CommandId { member: MemberId(1), sequence })
}

/// One word per entry, from index 0: the term, and a letter for a command. `|` follows the last committed entry.
fn history(log: &str) -> LogHistory {
    let mut history = LogHistory::default();
    for word in log.split(' ') {
        let last = history.last();
        if word == "|" {
            history.commit(last.unwrap());
            continue;
        }
        let entry = at(word[..1].parse().unwrap(), last.map_or(0, |last| last.index + 1));
        history.append(entry, word.as_bytes().get(1).and_then(|it| command(u64::from(*it))));
    }
    history
}

#[track_caller]
fn fork(one: &LogHistory, other: &LogHistory) -> Option<u64> {
    assert_eq!(one.fork_index(other), other.fork_index(one));
    one.fork_index(other)
}

#[test]
fn forks_are_found_under_different_terms_and_under_the_same() {
    for (one, other, index) in [
        ("0 1 1a 1b |", "0 1 1a 2 |", Some(3)),
        ("0 1 1a 1b |", "0 1 1a 2 2c 2d 3 |", Some(3)),
        ("0 1 1a 1b 2 |", "0 1 1a 2 2c 2d |", Some(3)),
        ("0 1 2 2a |", "0 1 2 2b 2c |", Some(3)),
        ("0 1 | 2 2a 2c", "0 1 2 2b 3 |", Some(3)),
        ("0 1 2 |", "0 1 2a 2b |", Some(2)),
        ("0 1 2 2 |", "0 1 2 2a", Some(3)),
        ("0 1 2 |", "0 1 2 2a |", None),
        // Raft overwrites an uncommitted entry by itself, also one of a newer term.
        ("0 1 1a | 1b", "0 1 1a 2 2c |", None),
        ("0 1 1a 1b | 3", "0 1 1a | 2 2c", None),
        ("0 1 |", "0 1 1a 2 2b |", None),
    ] {
        assert_eq!(fork(&history(one), &history(other)), index, "{one} and {other}");
    }
}

#[test]
fn a_snapshot_does_not_commit_the_entries_that_it_replaces() {
    let leader = history("0 1 1a 2 2c 2d 2e |");
    let mut follower = history("0 1 1a | 1b 1x");
    follower.commit(at(2, 5));
    assert_eq!(follower.committed(), Some(at(1, 2)));
    follower.purge(at(2, 5));
    follower.append(at(2, 6), command(b'e'.into()));
    assert_eq!((fork(&follower, &leader), follower.committed()), (None, Some(at(2, 5))));
}

#[test]
fn a_member_that_joined_by_snapshot_learns_the_past_from_the_leader() {
    let (leader, forked) = (history("0 1 1a 2 2c 3 3d |"), history("0 1 1a 1b |"));
    let mut joined = LogHistory::default();
    joined.purge(at(3, 6));
    joined.fill_from(&forked);
    assert_eq!(fork(&joined, &forked), None);
    assert!(!joined.includes(&forked), "no contradiction is not yet agreement");
    joined.fill_from(&leader);
    assert_eq!((fork(&joined, &forked), joined), (Some(3), leader));
}

#[test]
fn the_history_is_bounded_and_its_checkpoint_changes_only_with_the_term() {
    let mut long = LogHistory::default();
    (0..1_000).for_each(|index| long.append(at(index / 2, index), command(index)));
    assert_eq!(long.spans.len(), TERMS_MAX);
    assert_eq!(LogHistory::parse(&mut long.to_bytes()), Ok(long));
    assert_eq!(history("0 1 1a 1b 1c | 2").checkpoint(), history("0 1 1a |"));
}

/// A false positive would fence a sound member. Each follower here lags, takes entries that are never committed,
/// installs snapshots, restarts and learns from the leader, in random order.
#[test]
fn members_of_one_history_never_contradict_each_other() {
    for seed in 0..200 {
        let mut random = StdRng::seed_from_u64(seed);
        let (mut log, mut leader) = (Vec::new(), LogHistory::default());
        let mut term = 0;
        for index in 0..60 {
            let starts_term = index > 0 && random.random_ratio(1, 6);
            term += 2 * u64::from(starts_term);
            let has_command = !starts_term && random.random_ratio(2, 3);
            log.push((at(term, index), if has_command { command(index) } else { None }));
            leader.append(at(term, index), log[index as usize].1);
        }
        leader.commit(log[59].0);
        let mut seen = vec![leader.clone()];
        for _ in 0..2 {
            let (mut follower, mut next, mut purged) = (LogHistory::default(), 0, 0);
            while next < log.len() {
                match random.random_range(0..8) {
                    0 => {
                        next = random.random_range(next..log.len()) + 1;
                        follower.purge(log[next - 1].0);
                        purged = next;
                    }
                    4 if purged > 0 => {
                        follower = follower.checkpoint().up_to(Some(purged as u64 - 1));
                        follower.purge(log[purged - 1].0);
                        log[purged..next].iter().for_each(|it| follower.append(it.0, it.1));
                    }
                    1 if next > 0 => follower.commit(log[random.random_range(0..next)].0),
                    2 => follower.fill_from(&seen[random.random_range(0..seen.len())]),
                    3 if next > 0 && log[next].0.term > log[next - 1].0.term => {
                        // From a leader that lost its term before it had committed anything.
                        follower.append(at(log[next].0.term - 1, next as u64), None);
                        seen.push(follower.clone());
                        follower.truncate_after(Some(next as u64 - 1));
                    }
                    _ => {
                        follower.append(log[next].0, log[next].1);
                        next += 1;
                    }
                }
                assert_eq!(fork(&follower, &leader), None, "seed {seed}: {follower:?}");
            }
            seen.extend([follower.checkpoint(), follower]);
        }
        for (one, other) in seen.iter().flat_map(|one| seen.iter().map(move |other| (one, other))) {
            assert_eq!(one.fork_index(other), None, "seed {seed}: {one:?} and {other:?}");
        }
    }
}
