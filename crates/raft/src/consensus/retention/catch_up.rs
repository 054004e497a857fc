//! Tells followers that are catching up from followers that are stuck.

use std::collections::BTreeMap;
use std::time::Duration;

use store::MemberId;
use tokio::time::Instant;

use crate::peer::TransferProgress;

/// A follower that takes neither entries nor snapshot chunks for this long is stuck: no extra log is kept for it.
const STUCK_AFTER: Duration = Duration::from_secs(60);

/// What the leader knows of a connected follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Follower {
    pub member: MemberId,
    /// The last log index that the follower has acknowledged.
    pub matched: Option<u64>,
    /// The newest snapshot sent to the follower.
    pub snapshot: Option<TransferProgress>,
    /// It is loading a snapshot. That shows no progress, and is bounded by the timeout of the transfer.
    pub is_installing: bool,
}

impl Follower {
    /// The last index that the follower has or will get from its snapshot. It needs the log after that index.
    pub(super) fn has(&self) -> Option<u64> {
        self.matched.max(self.snapshot.map(|snapshot| snapshot.index))
    }
}

/// When each follower last made progress.
#[derive(Default)]
pub(super) struct CatchUpTracker(BTreeMap<MemberId, LastProgress>);

struct LastProgress {
    follower: Follower,
    changed: Instant,
    /// Log entries that the follower needed were purged for lack of disk space, and it has neither accepted entries
    /// nor started another snapshot since.
    is_given_up: bool,
    /// The follower was given up at least once since it last replicated from the log.
    is_starved: bool,
}

impl CatchUpTracker {
    /// Records the state of all connected followers and returns the one furthest behind that is not stuck.
    pub(super) fn slowest(&mut self, followers: &[Follower], now: Instant) -> Option<Follower> {
        self.0.retain(|member, _| followers.iter().any(|follower| follower.member == *member));
        for &follower in followers {
            let new =
                LastProgress { follower, changed: now, is_given_up: false, is_starved: false };
            let seen = self.0.entry(follower.member).or_insert(new);
            let snapshot_index = |follower: Follower| follower.snapshot.map(|sent| sent.index);
            seen.is_given_up &= snapshot_index(seen.follower) == snapshot_index(follower);
            seen.is_given_up &= seen.follower.matched == follower.matched;
            if seen.follower != follower {
                seen.follower = follower;
                seen.changed = now;
            }
        }
        let advances = |seen: &&LastProgress| {
            !seen.is_given_up && (seen.follower.is_installing || now - seen.changed < STUCK_AFTER)
        };
        self.0.values().filter(advances).map(|seen| seen.follower).min_by_key(Follower::has)
    }

    /// Keeps no extra log for a member until its next snapshot begins.
    pub(super) fn give_up(&mut self, member: MemberId) {
        self.0.entry(member).and_modify(|seen| (seen.is_given_up, seen.is_starved) = (true, true));
    }

    /// Whether a follower that was given up is still behind the log, which is purged up to `purged`.
    pub(super) fn is_any_starved(&mut self, purged: Option<u64>) -> bool {
        for seen in self.0.values_mut() {
            seen.is_starved &= seen.is_given_up || seen.follower.matched < purged;
        }
        self.0.values().any(|seen| seen.is_starved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receiving(index: u64, bytes: u64) -> Follower {
        let snapshot =
            TransferProgress { index, bytes, bytes_expected: None, is_installing: false };
        Follower {
            member: MemberId(2),
            matched: None,
            snapshot: Some(snapshot),
            is_installing: false,
        }
    }

    fn needed_after(all: &mut CatchUpTracker, follower: Follower, now: Instant) -> Option<u64> {
        all.slowest(&[follower], now)?.has()
    }

    #[test]
    fn the_log_is_kept_while_a_transfer_advances_or_is_installed_and_not_when_it_is_stuck() {
        let (mut all, start) = (CatchUpTracker::default(), Instant::now());
        assert_eq!(needed_after(&mut all, receiving(7, 0), start), Some(7));
        assert_eq!(needed_after(&mut all, receiving(7, 1), start + 2 * STUCK_AFTER), Some(7));
        assert_eq!(needed_after(&mut all, receiving(7, 1), start + 3 * STUCK_AFTER), None);
        let installing = Follower { is_installing: true, ..receiving(7, 2) };
        assert_eq!(needed_after(&mut all, installing, start + 4 * STUCK_AFTER), Some(7));
        assert_eq!(needed_after(&mut all, installing, start + 9 * STUCK_AFTER), Some(7));
        let replicating = Follower { matched: Some(20), ..receiving(7, 2) };
        assert_eq!(needed_after(&mut all, replicating, start + 9 * STUCK_AFTER), Some(20));
    }

    #[test]
    fn abandoned_follower_gets_another_chance_with_its_next_snapshot() {
        let (mut all, now) = (CatchUpTracker::default(), Instant::now());
        all.slowest(&[receiving(7, 0)], now);
        all.give_up(MemberId(2));
        assert_eq!(needed_after(&mut all, receiving(7, 1), now), None);
        assert_eq!(needed_after(&mut all, receiving(90, 0), now), Some(90));
        assert!(all.is_any_starved(Some(80)));
        all.slowest(&[Follower { matched: Some(95), ..receiving(90, 9) }], now);
        assert!(!all.is_any_starved(Some(80)));
    }
}
