//! Traffic statistics for all connections with a peer, in both directions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use store::MemberId;
use tokio::time::Instant;

use super::transfer::{TransferStats, Transfers};
use crate::model::durations::{DurationCounts, DurationHistogram};

/// Upper bound of the first bucket of round trips, as etcd has it; the longest is 3.3 s.
const ROUND_TRIP_FIRST: Duration = Duration::from_micros(100);
const ROUND_TRIP_BOUNDS: usize = 16;

/// Counters of one peer since this member started; they outlive its connections.
#[derive(Debug)]
pub(crate) struct Traffic {
    sent_bytes: AtomicU64,
    received_bytes: AtomicU64,
    send_failures: AtomicU64,
    receive_failures: AtomicU64,
    round_trips: DurationHistogram,
    opened: AtomicU64,
    closed: AtomicU64,
    pub(crate) snapshots_sent: Arc<Transfers>,
    pub(crate) snapshots_received: Arc<Transfers>,
    born: Instant,
    /// Milliseconds from `born` to the peer's last raft message, plus one; 0 before the first.
    heard_ms: AtomicU64,
    /// Like `heard_ms`, for the peer's last echo response.
    answered_ms: AtomicU64,
}

impl Default for Traffic {
    fn default() -> Self {
        Self {
            sent_bytes: AtomicU64::new(0),
            received_bytes: AtomicU64::new(0),
            send_failures: AtomicU64::new(0),
            receive_failures: AtomicU64::new(0),
            round_trips: DurationHistogram::new(ROUND_TRIP_FIRST, ROUND_TRIP_BOUNDS),
            opened: AtomicU64::new(0),
            closed: AtomicU64::new(0),
            snapshots_sent: Transfers::new("sending"),
            snapshots_received: Transfers::new("receiving"),
            born: Instant::now(),
            heard_ms: AtomicU64::new(0),
            answered_ms: AtomicU64::new(0),
        }
    }
}

impl Traffic {
    /// Bytes were handed to the socket.
    pub(crate) fn sent(&self, bytes: usize) {
        self.sent_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// A frame came in.
    pub(crate) fn received(&self, bytes: usize) {
        self.received_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// Records a message from the peer's raft. Echoes do not count: a process sends them even if its raft is
    /// stalled.
    pub(crate) fn heard(&self) {
        self.heard_ms.store(self.now_ms() + 1, Relaxed);
    }

    /// Records an echo response, which shows only that the peer's process is running.
    pub(crate) fn answered(&self) {
        self.answered_ms.store(self.now_ms() + 1, Relaxed);
    }

    /// Time since the last echo response, or since these counters were created.
    pub(crate) fn unanswered(&self) -> Duration {
        let last = self.answered_ms.load(Relaxed).saturating_sub(1);
        self.born.elapsed().saturating_sub(Duration::from_millis(last))
    }

    /// Time since the peer's last raft message; `None` before the first.
    pub(crate) fn last_heard(&self) -> Option<Duration> {
        let at = self.heard_ms.load(Relaxed).checked_sub(1)?;
        Some(self.born.elapsed().saturating_sub(Duration::from_millis(at)))
    }

    /// Like [`Self::last_heard`], or else the time since these counters were created.
    pub(crate) fn silence(&self) -> Duration {
        self.last_heard().unwrap_or_else(|| self.born.elapsed())
    }

    /// Milliseconds since `born`.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.born.elapsed().as_millis()).unwrap_or(u64::MAX - 1)
    }

    /// Something could not be sent, or a connection broke while writing.
    pub(crate) fn send_failed(&self) {
        self.send_failures.fetch_add(1, Relaxed);
    }

    /// A connection broke while reading, or what came in was no frame.
    pub(crate) fn receive_failed(&self) {
        self.receive_failures.fetch_add(1, Relaxed);
    }

    /// An echo request was answered.
    pub(crate) fn round_trip(&self, took: Duration) {
        self.round_trips.observe(took);
    }

    /// A connection was opened, by either side; it is closed when the guard is dropped.
    pub(crate) fn open(self: &Arc<Self>) -> OpenConnectionGuard {
        self.opened.fetch_add(1, Relaxed);
        OpenConnectionGuard(self.clone())
    }

    /// Whether there were connections, and all have ended.
    pub(crate) fn has_disconnected(&self) -> bool {
        let closed = self.closed.load(Relaxed);
        closed > 0 && closed == self.opened.load(Relaxed)
    }

    pub(crate) fn stats(&self, peer: MemberId) -> PeerStats {
        PeerStats {
            peer,
            sent_bytes: self.sent_bytes.load(Relaxed),
            received_bytes: self.received_bytes.load(Relaxed),
            send_failures: self.send_failures.load(Relaxed),
            receive_failures: self.receive_failures.load(Relaxed),
            round_trips: self.round_trips.counts(),
            connections: self.opened.load(Relaxed).saturating_sub(self.closed.load(Relaxed)),
            disconnections: self.closed.load(Relaxed),
            snapshots_sent: self.snapshots_sent.stats(),
            snapshots_received: self.snapshots_received.stats(),
        }
    }
}

#[cfg(test)]
impl Traffic {
    /// Counters that appear to have been created `age` ago.
    pub(crate) fn aged(age: Duration) -> Self {
        let born = Instant::now().checked_sub(age).expect("the host's uptime is long enough");
        Self { born, ..Self::default() }
    }

    /// Resets the state as if nothing had ever been received.
    pub(crate) fn forget(&self) {
        self.heard_ms.store(0, Relaxed);
    }
}

/// Traffic exchanged with one peer since this member started.
#[derive(Clone, Debug, PartialEq)]
pub struct PeerStats {
    /// The other member.
    pub peer: MemberId,
    /// Bytes of frames written to the peer, excluding handshakes.
    pub sent_bytes: u64,
    /// Bytes of frames read from the peer.
    pub received_bytes: u64,
    /// Messages that found no connection, and connections that broke while writing.
    pub send_failures: u64,
    /// Connections that broke while reading.
    pub receive_failures: u64,
    /// From an echo request to its response, however late it came.
    pub round_trips: DurationCounts,
    /// Connections open now, whoever opened them.
    pub connections: u64,
    /// Connections that ended.
    pub disconnections: u64,
    /// Snapshots sent to the peer.
    pub snapshots_sent: TransferStats,
    /// Snapshots received from the peer.
    pub snapshots_received: TransferStats,
}

/// An open connection.
pub(crate) struct OpenConnectionGuard(Arc<Traffic>);

impl Drop for OpenConnectionGuard {
    fn drop(&mut self) {
        self.0.closed.fetch_add(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_are_counted_while_they_are_open_and_when_they_end() {
        let traffic = Arc::new(Traffic::default());
        let (first, second) = (traffic.open(), traffic.open());
        drop(first);
        let stats = traffic.stats(MemberId(1));
        assert_eq!((stats.connections, stats.disconnections), (1, 1));
        drop(second);
    }
}
