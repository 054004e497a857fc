//! Determines which proposals arrived over a connection that was lost.
//!
//! A connection delivers a prefix of what was written to it. The sender records the order of its proposals and the
//! receiver counts them. After the loss, one request on a new connection fetches that count, and the receiver
//! accepts nothing more from the lost connection. The remaining proposals therefore certainly enter no log and are
//! proposed again immediately. Otherwise their clients would wait until they time out.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{AcqRel, Acquire};

use parking_lot::Mutex;

use crate::state_machine::waiters::PROPOSALS_IN_FLIGHT_MAX;

/// Connections of one peer whose counts are kept. It uses about five at a time.
const COUNTERS_MAX: usize = 64;

/// A flag bit that marks a count as final.
const FINAL: u64 = 1 << 63;

/// Counts the proposals accepted from one connection.
#[derive(Debug, Default)]
pub(crate) struct ProposalCounter(AtomicU64);

impl ProposalCounter {
    /// Counts one more proposal. Returns false if the count is final and the proposal must be rejected.
    pub(crate) fn take(&self) -> bool {
        let count = |count| (count & FINAL == 0).then_some(count + 1);
        self.0.try_update(AcqRel, Acquire, count).is_ok()
    }

    /// Makes the count final and returns it.
    fn close(&self) -> u64 {
        self.0.fetch_or(FINAL, AcqRel) & !FINAL
    }
}

/// The counts of a peer's connections, by the peer's number for each; the next to be evicted first.
#[derive(Default)]
pub(crate) struct ProposalCounters(Mutex<VecDeque<(u64, Arc<ProposalCounter>)>>);

impl ProposalCounters {
    /// Begins to count for a connection. A call-back is tried at each of the peer's addresses with one number, so
    /// connections with the same number share their count.
    pub(crate) fn begin(&self, connection: u64) -> Arc<ProposalCounter> {
        let mut tallies = self.0.lock();
        if let Some((_, tally)) = tallies.iter().find(|(number, _)| *number == connection) {
            return tally.clone();
        }
        // Open connections move to the end, so the count that is evicted belongs to the one that closed first.
        tallies.make_contiguous().sort_by_cached_key(|(_, tally)| Arc::strong_count(tally) > 1);
        if tallies.len() == COUNTERS_MAX {
            tallies.pop_front();
        }
        let tally = Arc::<ProposalCounter>::default();
        tallies.push_back((connection, tally.clone()));
        tally
    }

    /// Makes a connection's count final and returns it. `None` if the connection is unknown: an earlier process
    /// served it, or its count was evicted.
    pub(crate) fn close(&self, connection: u64) -> Option<u64> {
        let tallies = self.0.lock();
        let (_, tally) = tallies.iter().find(|(number, _)| *number == connection)?;
        Some(tally.close())
    }
}

/// The proposals that were given to a connection, by their sequence numbers, in order.
#[derive(Default)]
pub(crate) struct SentProposals(Mutex<SentSequences>);

#[derive(Default)]
struct SentSequences {
    /// How many proposals were dropped from the front. No client waits for those any more.
    forgotten: u64,
    sequences: VecDeque<u64>,
    is_recalled: bool,
}

impl SentProposals {
    /// Records a proposal that is about to be sent. Returns false if the peer no longer accepts any.
    pub(crate) fn note(&self, sequence: u64) -> bool {
        let mut notes = self.0.lock();
        if notes.is_recalled {
            return false;
        }
        if notes.sequences.len() == PROPOSALS_IN_FLIGHT_MAX {
            notes.sequences.pop_front();
            notes.forgotten += 1;
        }
        notes.sequences.push_back(sequence);
        true
    }

    /// Whether no proposal is recorded.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().sequences.is_empty()
    }

    /// Given the peer's final count of accepted proposals, returns the sequence numbers of the rest.
    pub(crate) fn recall(&self, taken: u64) -> VecDeque<u64> {
        let mut notes = self.0.lock();
        notes.is_recalled = true;
        let known = usize::try_from(taken.saturating_sub(notes.forgotten)).unwrap_or(usize::MAX);
        let arrived = known.min(notes.sequences.len());
        let lost = notes.sequences.split_off(arrived);
        notes.sequences.clear();
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unaccepted_proposals_are_returned_once_and_later_ones_rejected() {
        let (written, tallies) = (SentProposals::default(), ProposalCounters::default());
        let tally = tallies.begin(7);
        assert!((10..15).all(|sequence| written.note(sequence)));
        assert!(tally.take() && tally.take());
        assert_eq!(tallies.close(7), Some(2));
        assert!(!tally.take(), "it arrived too late");
        assert_eq!(tallies.close(7), Some(2));
        assert_eq!(written.recall(2), [12, 13, 14]);
        assert!(!written.note(15) && written.recall(2).is_empty());
    }

    /// Regression test: the count of an unused second call-back hid that of the first, so its writes were applied twice.
    #[test]
    fn connections_with_the_same_number_share_one_count() {
        for used in 0..2 {
            let tallies = ProposalCounters::default();
            let both = [tallies.begin(7), tallies.begin(7)];
            assert!(both[used].take());
            assert_eq!(tallies.close(7), Some(1));
            assert!(!both[used].take() && !tallies.begin(7).take());
            assert_eq!(tallies.close(7), Some(1));
        }
    }

    /// Regression test: the connection that asked for the count evicted it, so clients waited until they timed out.
    #[test]
    fn count_of_a_long_lived_connection_outlasts_it() {
        let tallies = ProposalCounters::default();
        let oldest = tallies.begin(0);
        assert!(oldest.take());
        (1..2 * COUNTERS_MAX as u64).for_each(|number| drop(tallies.begin(number)));
        drop(oldest);
        let _next = tallies.begin(u64::MAX);
        assert_eq!(tallies.close(0), Some(1));
    }

    #[test]
    fn a_connection_of_an_earlier_process_is_not_known() {
        let tallies = ProposalCounters::default();
        assert_eq!(tallies.close(7), None);
        (0..=COUNTERS_MAX as u64).for_each(|number| drop(tallies.begin(number)));
        assert_eq!((tallies.close(0), tallies.close(1)), (None, Some(0)));
    }

    #[test]
    fn forgotten_proposals_are_never_reported_as_unaccepted() {
        let written = SentProposals::default();
        let all = PROPOSALS_IN_FLIGHT_MAX as u64 + 3;
        assert!((0..all).all(|sequence| written.note(sequence)));
        assert_eq!(written.recall(all - 1), [all - 1]);
        let written = SentProposals::default();
        assert!((0..all).all(|sequence| written.note(sequence)));
        assert_eq!(written.recall(1).len(), PROPOSALS_IN_FLIGHT_MAX);
    }
}
