//! Tracks this member's clients that are waiting for the outcome of a command.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use api::Error;
use host::memory::Buffer;
use parking_lot::Mutex;
use rand::RngExt;
use store::{CommandId, Delivery, MemberId, Outcome};
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

/// Maximum number of in-flight proposals from this member's clients. etcd returns "too many requests" when the gap
/// between the commit and applied indexes exceeds 5,000; this limit applies to in-flight proposals.
pub(crate) const PROPOSALS_IN_FLIGHT_MAX: usize = 20_000;

/// How often waiters are scanned for expired deadlines, and so the maximum delay of a timeout. Small compared with
/// the minimum request timeout of 5 seconds.
const EXPIRY_PAUSE: Duration = Duration::from_millis(250);

/// A flag in the sequence number that tells the leader that the client writes back to back. It affects only the
/// group commit delay.
pub(crate) const BACK_TO_BACK: u64 = 1 << 63;

const SHARDS: usize = 16;

/// The notification that a waiting client receives.
#[derive(Debug)]
pub(crate) enum WaiterSignal {
    /// The command was applied here.
    Applied(Outcome),
    /// The command did not enter the log, for certain: it may be proposed again.
    NotProposed,
    /// The deadline passed and the outcome is unknown.
    TimedOut,
}

/// One waiting client.
struct Waiter {
    sender: oneshot::Sender<WaiterSignal>,
    deadline: Instant,
    /// The only term in which the command can enter the log; `None` if that is not certain.
    only_in: Option<u64>,
    /// If a snapshot has brought the command, the waiter learns no outcome, however well this member works.
    may_be_in_snapshot: bool,
}

type Shard = Mutex<HashMap<u64, Waiter>>;

/// The waiting clients, keyed by their command's sequence number.
pub(crate) struct Waiters {
    pub(super) member: MemberId,
    next: AtomicU64,
    in_flight: AtomicUsize,
    bytes_in_flight: AtomicUsize,
    /// The newest term of which an entry was applied.
    applied_term: AtomicU64,
    /// Wakes the expiry task when a waiter registers. Holds at most one permit.
    some: Notify,
    shards: [Shard; SHARDS],
}

impl Waiters {
    /// For the clients of `member`. Sequence numbers start at a random place, so that an entry an
    /// earlier process of this member proposed is not taken for one of ours.
    pub(crate) fn new(member: MemberId) -> Self {
        let next = AtomicU64::new(u64::from(rand::rng().random::<u32>()) << 30);
        Self {
            member,
            next,
            in_flight: AtomicUsize::new(0),
            bytes_in_flight: AtomicUsize::new(0),
            applied_term: AtomicU64::new(0),
            some: Notify::new(),
            shards: std::array::from_fn(|_| Mutex::default()),
        }
    }

    /// Returns a unique ID for the next command.
    pub(crate) fn next_id(&self) -> CommandId {
        let mark = if transport::cadence::is_back_to_back() { BACK_TO_BACK } else { 0 };
        CommandId {
            member: self.member,
            sequence: self.next.fetch_add(1, Ordering::Relaxed) | mark,
        }
    }

    /// Registers a waiter for a command of size `bytes` before it is proposed. The waiter expires at about
    /// `deadline`. `only_in` is set if the command can enter the log in that term only.
    ///
    /// # Errors
    /// [`Error::TooManyRequests`] if [`PROPOSALS_IN_FLIGHT_MAX`] proposals are in flight, or this one would exceed
    /// [`Buffer::WaitingWrites`]. A proposal is always accepted if no other is in flight.
    pub(crate) fn register(
        &self,
        id: CommandId,
        bytes: usize,
        deadline: Instant,
        only_in: Option<u64>,
    ) -> Result<Waiting<'_>, Error> {
        let others = self.in_flight.fetch_add(1, Ordering::Relaxed);
        let others_bytes = self.bytes_in_flight.fetch_add(bytes, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        // From here on, dropping `waiting` decrements the counters.
        let waiting = Waiting { waiters: self, sequence: id.sequence, bytes, receiver };
        let is_too_much = others > 0 && others_bytes + bytes > Buffer::WaitingWrites.bytes();
        if others >= PROPOSALS_IN_FLIGHT_MAX || is_too_much {
            return Err(Error::TooManyRequests);
        }
        let waiter = Waiter { sender, deadline, only_in, may_be_in_snapshot: false };
        let replaced = self.shard(id.sequence).lock().insert(id.sequence, waiter);
        assert!(replaced.is_none(), "two proposals in flight have the ID {}", id.sequence);
        // The term may have ended since the caller read it, and `applied_in` may have run before the insert.
        if only_in.is_some_and(|term| term < self.applied_term.load(Ordering::SeqCst)) {
            self.not_proposed(id.sequence);
        }
        self.some.notify_one();
        Ok(waiting)
    }

    /// Whether a client of this member waits for the command's response. None does for commands of
    /// other members, after a timeout, or while the log is replayed.
    pub(crate) fn delivery(&self, id: CommandId) -> Delivery {
        if id.member != self.member || !self.shard(id.sequence).lock().contains_key(&id.sequence) {
            return Delivery::Discard;
        }
        // Larger replies are encoded while they are sent.
        let share = Buffer::WriteResponses.bytes() / self.in_flight().max(1);
        Delivery::Send { inline_bytes_max: share.min(transport::backlog::whole_bytes()) }
    }

    /// Delivers an outcome to its local waiter, if any. Most commands come from other members.
    pub(crate) fn complete(&self, id: CommandId, outcome: Outcome) {
        if id.member == self.member {
            self.signal(id.sequence, WaiterSignal::Applied(outcome));
        }
    }

    /// Records that an entry of `term` was applied. No entry of an earlier term can follow it, so an unapplied
    /// command that is restricted to an earlier term will never be applied. Its waiter is told to propose it again.
    pub(crate) fn applied_in(&self, term: u64) {
        if self.applied_term.fetch_max(term, Ordering::SeqCst) >= term {
            return;
        }
        for shard in &self.shards {
            let is_void =
                |_: &u64, waiter: &mut Waiter| waiter.only_in.is_some_and(|only_in| only_in < term);
            for (_, waiter) in shard.lock().extract_if(is_void) {
                // The client may have given up in this very moment.
                let _ = waiter.sender.send(WaiterSignal::NotProposed);
            }
        }
    }

    /// Called when a snapshot replaces the state. Any in-flight command may be in the snapshot without its waiter
    /// being notified, so none may be proposed again.
    pub(crate) fn may_be_in_snapshot(&self) {
        for shard in &self.shards {
            for waiter in shard.lock().values_mut() {
                waiter.only_in = None;
                waiter.may_be_in_snapshot = true;
            }
        }
    }

    /// Tells the waiter that its command was rejected before it entered the log.
    pub(crate) fn not_proposed(&self, sequence: u64) {
        self.signal(sequence, WaiterSignal::NotProposed);
    }

    fn signal(&self, sequence: u64, signal: WaiterSignal) {
        if let Some(waiter) = self.shard(sequence).lock().remove(&sequence) {
            // The client may have given up in this very moment.
            let _ = waiter.sender.send(signal);
        }
    }

    /// Times out waiters within [`EXPIRY_PAUSE`] of their deadline. Never returns. All waiters share one timer,
    /// because a timer per waiter would wake the runtime's poller for every proposal.
    pub(crate) async fn expire(&self) {
        loop {
            self.some.notified().await;
            while self.in_flight() > 0 {
                tokio::time::sleep(EXPIRY_PAUSE).await;
                self.expire_at(Instant::now());
            }
        }
    }

    fn expire_at(&self, now: Instant) {
        for shard in &self.shards {
            let late = |_: &u64, waiter: &mut Waiter| waiter.deadline <= now;
            for (_, waiter) in shard.lock().extract_if(late) {
                // The client may have given up in this very moment.
                let _ = waiter.sender.send(WaiterSignal::TimedOut);
            }
        }
    }

    /// Drops all waiters after raft has stopped, because their outcomes will never arrive.
    pub(crate) fn give_up(&self) {
        self.shards.iter().for_each(|shard| shard.lock().clear());
    }

    /// Proposals waiting now.
    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.load(Ordering::Relaxed)
    }

    /// The total size of the proposals that wait now.
    pub(crate) fn bytes_in_flight(&self) -> usize {
        self.bytes_in_flight.load(Ordering::Relaxed)
    }

    /// The sequence number and term of each waiter that [`Self::applied_in`] would signal in a later term.
    pub(crate) fn retryable(&self) -> Vec<(u64, u64)> {
        let mut found = Vec::new();
        for shard in &self.shards {
            for (sequence, waiter) in shard.lock().iter() {
                found.extend(waiter.only_in.map(|term| (*sequence, term)));
            }
        }
        found
    }

    /// The deadline of the proposal that has waited longest, of those since the last snapshot. Scans all waiters.
    pub(crate) fn earliest_deadline(&self) -> Option<Instant> {
        let earliest_in = |shard: &Shard| {
            let waiters = shard.lock();
            let awaiting_outcome = waiters.values().filter(|waiter| !waiter.may_be_in_snapshot);
            awaiting_outcome.map(|waiter| waiter.deadline).min()
        };
        self.shards.iter().filter_map(earliest_in).min()
    }

    fn shard(&self, sequence: u64) -> &Shard {
        &self.shards[(sequence % SHARDS as u64) as usize]
    }
}

/// A registered waiter. Dropping it unregisters the waiter.
pub(crate) struct Waiting<'a> {
    waiters: &'a Waiters,
    sequence: u64,
    bytes: usize,
    /// Resolves when the command has been applied here, or refused.
    pub(crate) receiver: oneshot::Receiver<WaiterSignal>,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.waiters.shard(self.sequence).lock().remove(&self.sequence);
        let proposals = self.waiters.in_flight.fetch_sub(1, Ordering::Relaxed);
        let bytes = self.waiters.bytes_in_flight.fetch_sub(self.bytes, Ordering::Relaxed);
        assert!(proposals > 0 && bytes >= self.bytes, "a proposal in flight was not counted");
    }
}

#[cfg(test)]
mod tests {
    use store::Reply;

    use super::*;

    fn later() -> Instant {
        Instant::now() + Duration::from_secs(3600)
    }

    #[tokio::test(start_paused = true)]
    async fn only_expired_waiters_time_out() {
        let waiters = Waiters::new(MemberId(1));
        let soon = Instant::now() + Duration::from_secs(7);
        let mut late = waiters.register(waiters.next_id(), 1, soon, None).expect("room");
        let mut patient = waiters.register(waiters.next_id(), 1, later(), None).expect("room");
        let told = tokio::select! {
            () = waiters.expire() => unreachable!("it never ends"),
            told = &mut late.receiver => told,
        };
        assert!(matches!(told, Ok(WaiterSignal::TimedOut)));
        assert!(soon <= Instant::now() && Instant::now() <= soon + EXPIRY_PAUSE);
        assert!(patient.receiver.try_recv().is_err());
    }

    /// Regression test: a member that had caught up from a snapshot shed its clients, because its own write seemed slow.
    #[tokio::test]
    async fn proposal_from_before_a_snapshot_is_not_the_longest_waiting() {
        let waiters = Waiters::new(MemberId(1));
        let (first, second) = (Instant::now(), later());
        let _before = waiters.register(waiters.next_id(), 1, first, None).expect("room");
        assert_eq!(waiters.earliest_deadline(), Some(first));
        waiters.may_be_in_snapshot();
        assert_eq!(waiters.earliest_deadline(), None);
        let _after = waiters.register(waiters.next_id(), 1, second, None).expect("room");
        assert_eq!(waiters.earliest_deadline(), Some(second));
    }

    #[tokio::test]
    async fn an_outcome_finds_its_waiter_and_only_that_one() {
        let waiters = Waiters::new(MemberId(1));
        let (first, second) = (waiters.next_id(), waiters.next_id());
        let mut waiting_first = waiters.register(first, 1, later(), None).expect("room");
        let waiting_second = waiters.register(second, 1, later(), None).expect("room");
        let foreign = CommandId { member: MemberId(2), sequence: first.sequence };
        waiters.complete(foreign, Ok(Reply::Empty));
        assert!(waiting_first.receiver.try_recv().is_err());
        waiters.complete(first, Ok(Reply::Empty));
        assert!((&mut waiting_first.receiver).await.is_ok());
        assert_eq!(waiters.in_flight(), 2);
        drop((waiting_first, waiting_second));
        assert_eq!(waiters.in_flight(), 0);
    }

    /// Regression test: every write in flight to a leader that died waited for the full 7-second timeout.
    #[tokio::test]
    async fn command_of_an_ended_term_may_be_proposed_again() {
        let waiters = Waiters::new(MemberId(1));
        let register =
            |only_in| waiters.register(waiters.next_id(), 1, later(), only_in).expect("room");
        let (mut over, mut current, mut unknown) =
            (register(Some(3)), register(Some(4)), register(None));
        waiters.applied_in(3);
        assert!(over.receiver.try_recv().is_err());
        waiters.applied_in(4);
        assert!(matches!(over.receiver.try_recv(), Ok(WaiterSignal::NotProposed)));
        assert!(current.receiver.try_recv().is_err() && unknown.receiver.try_recv().is_err());
        let mut late = register(Some(3));
        assert!(matches!(late.receiver.try_recv(), Ok(WaiterSignal::NotProposed)));
        waiters.may_be_in_snapshot();
        waiters.applied_in(5);
        assert!(current.receiver.try_recv().is_err());
    }

    #[tokio::test]
    async fn waiters_are_released_when_raft_stops() {
        let waiters = Waiters::new(MemberId(1));
        let mut waiting = waiters.register(waiters.next_id(), 1, later(), None).expect("room");
        waiters.give_up();
        assert!((&mut waiting.receiver).await.is_err());
        drop(waiting);
        assert_eq!(waiters.in_flight(), 0);
    }

    #[test]
    fn a_response_is_built_only_while_a_client_of_this_member_waits() {
        let waiters = Waiters::new(MemberId(1));
        let id = waiters.next_id();
        assert_eq!(waiters.delivery(id), Delivery::Discard);
        let waiting = waiters.register(id, 1, later(), None).expect("below the bound");
        assert!(matches!(waiters.delivery(id), Delivery::Send { .. }));
        assert_eq!(waiters.delivery(CommandId { member: MemberId(2), ..id }), Delivery::Discard);
        drop(waiting);
        assert_eq!(waiters.delivery(id), Delivery::Discard);
    }

    #[test]
    fn in_flight_proposals_are_bounded() {
        let waiters = Waiters::new(MemberId(1));
        let held: Vec<_> = (0..PROPOSALS_IN_FLIGHT_MAX)
            .map(|_| {
                waiters.register(waiters.next_id(), 1, later(), None).expect("below the bound")
            })
            .collect();
        assert_eq!(
            waiters.register(waiters.next_id(), 1, later(), None).err(),
            Some(Error::TooManyRequests)
        );
        drop(held);
        assert!(waiters.register(waiters.next_id(), 1, later(), None).is_ok());
    }

    #[test]
    fn long_commands_are_bounded_by_their_bytes() {
        let waiters = Waiters::new(MemberId(1));
        let half = Buffer::WaitingWrites.bytes() / 2;
        let register = |bytes| waiters.register(waiters.next_id(), bytes, later(), None);
        let (first, second) = (register(half).expect("room"), register(half).expect("room"));
        assert_eq!(register(1).err(), Some(Error::TooManyRequests));
        drop(first);
        let third = register(half).expect("below the limit again");
        drop((second, third));
        assert!(
            register(Buffer::WaitingWrites.bytes() + 1).is_ok(),
            "a single command is never rejected"
        );
        assert_eq!(waiters.bytes_in_flight.load(Ordering::Relaxed), 0);
    }
}
