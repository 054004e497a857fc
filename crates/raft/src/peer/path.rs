//! The connections between this member and one peer.
//!
//! Two network faults can occur while both members are healthy. First, a firewall or route may allow connections in
//! one direction only. The blocked side then asks its peer to open one (a call-back), and the two swap roles on it.
//! Second, a connection whose packets are dropped looks open for minutes. Once the peer responds on a new
//! connection first, all the old ones are abandoned. A single connection can also die alone, as when a firewall
//! forgets an idle one, so each quiet connection gets echoes of its own.

use std::collections::HashMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use rand::RngExt;
use tokio::sync::{mpsc, watch};
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::connection::{Connection, State};
use super::frame::{Frame, Kind};
use super::opening::{CONNECT_TIMEOUT, OpenedConnection};
use super::recall::ProposalCounters;

/// How long an abandoned connection stays open to deliver written data and receive responses: as long as a client
/// waits. On a CPU-starved machine it may have been abandoned by mistake.
const LINGER: Duration = Duration::from_secs(10);

/// The state of all connections to one peer.
pub(crate) struct Path {
    /// The connections that this member uses, whoever opened them.
    in_use: Mutex<Vec<InUse>>,
    /// The connection that carries this member's echoes, which is open whoever leads. Other links share it while an
    /// expired certificate prevents new connections.
    fallback: Mutex<Weak<Connection>>,
    /// The reply channel of the connection on which the peer last sent an echo. Call-back requests are sent on it.
    way_back: watch::Sender<Option<mpsc::Sender<Frame>>>,
    /// The waiters for requested call-backs, by connection number.
    awaited: Mutex<HashMap<u64, mpsc::Sender<OpenedConnection>>>,
    /// The next connection number.
    numbered: AtomicU64,
    is_refused: AtomicBool,
    /// The counts of proposals accepted on the peer's connections.
    pub(crate) tallies: ProposalCounters,
}

/// A connection and the tasks that serve it.
pub(crate) struct InUse {
    pub(crate) state: Weak<State>,
    pub(crate) tasks: [AbortHandle; 2],
    /// See [`super::opening::OpenedConnection::is_called_back`].
    pub(crate) is_called_back: bool,
}

impl Default for Path {
    /// Numbers start at a random value, so that the peer does not confuse a connection with one of an earlier
    /// process.
    fn default() -> Self {
        Self {
            in_use: Mutex::default(),
            fallback: Mutex::default(),
            way_back: watch::Sender::new(None),
            awaited: Mutex::default(),
            numbered: AtomicU64::new(rand::rng().random()),
            is_refused: AtomicBool::new(false),
            tallies: ProposalCounters::default(),
        }
    }
}

impl Path {
    /// A number for the next connection to the peer.
    pub(super) fn next_number(&self) -> u64 {
        self.numbered.fetch_add(1, Relaxed)
    }

    /// Registers a connection until it closes or is abandoned.
    pub(crate) fn is_used(&self, connection: InUse) {
        let mut in_use = self.in_use.lock();
        in_use.retain(|known| known.state.strong_count() > 0);
        in_use.push(connection);
    }

    /// Records the connection that carries this member's echoes.
    pub(super) fn set_fallback(&self, connection: &Arc<Connection>) {
        *self.fallback.lock() = Arc::downgrade(connection);
    }

    /// The connection of [`Self::set_fallback`], while it is open.
    pub(super) fn fallback(&self) -> Option<Arc<Connection>> {
        self.fallback.lock().upgrade().filter(|connection| !connection.is_closed())
    }

    /// Whether any open connection is a call-back (if `called_back`) or was dialled directly (if not).
    pub(crate) fn uses(&self, called_back: bool) -> bool {
        let is_open = |known: &InUse| known.state.upgrade().is_some_and(|state| state.is_open());
        let in_use = self.in_use.lock();
        in_use.iter().any(|known| known.is_called_back == called_back && is_open(known))
    }

    /// Abandons every connection to the peer. New requests use new connections, and pending requests fail.
    pub(crate) fn give_up(&self) {
        self.give_up_those(|_| true);
    }

    /// Abandons the call-back connections (if `called_back`) or the dialled ones, except any that received data
    /// since `then`: a snapshot transfer may be running on it.
    pub(crate) fn give_up_way(&self, called_back: bool, then: Instant) {
        let is_alive =
            |known: &InUse| known.state.upgrade().is_some_and(|state| state.has_heard_since(then));
        self.give_up_those(|known| known.is_called_back == called_back && !is_alive(known));
    }

    /// Abandons `connection` alone.
    pub(super) fn give_up_one(&self, connection: &Connection) {
        self.give_up_those(|known| {
            known.state.upgrade().is_some_and(|state| connection.has_state(&state))
        });
    }

    /// Abandons `connection` unless it has received data since `then`.
    pub(super) fn give_up_if_silent(&self, connection: &Connection, then: Instant) {
        self.give_up_those(|known| {
            known
                .state
                .upgrade()
                .is_some_and(|state| connection.has_state(&state) && !state.has_heard_since(then))
        });
    }

    /// Checks the quiet connections, and abandons the dead ones; see [`State::is_dead`].
    pub(crate) fn check_quiet(&self, peer_alive_at: Instant, patience: Duration) {
        self.give_up_those(|known| {
            known.state.upgrade().is_some_and(|state| state.is_dead(peer_alive_at, patience))
        });
    }

    /// Whether the last attempt to dial the peer was refused: its host is reachable, and no such member runs there.
    pub(crate) fn is_refused(&self) -> bool {
        self.is_refused.load(Relaxed)
    }

    /// Records the outcome of dialling the peer.
    pub(super) fn record_dial(&self, outcome: &io::Result<OpenedConnection>) {
        let kind = outcome.as_ref().err().map(io::Error::kind);
        self.is_refused.store(kind == Some(io::ErrorKind::ConnectionRefused), Relaxed);
    }

    fn give_up_those(&self, is_lost: impl Fn(&InUse) -> bool) {
        let given_up: Vec<InUse> =
            self.in_use.lock().extract_if(.., |known| is_lost(known)).collect();
        if given_up.is_empty() {
            return;
        }
        given_up.iter().filter_map(|known| known.state.upgrade()).for_each(|state| state.close());
        host::task::spawn(async move {
            tokio::time::sleep(LINGER).await;
            given_up.iter().flat_map(|known| &known.tasks).for_each(AbortHandle::abort);
        });
    }

    /// Records the reply channel of the connection on which the peer has just sent an echo.
    pub(crate) fn is_heard_over(&self, replies: &mpsc::Sender<Frame>) {
        self.way_back.send_if_modified(|known| {
            let is_new = known.as_ref().is_none_or(|known| !known.same_channel(replies));
            if is_new {
                *known = Some(replies.clone());
            }
            is_new
        });
    }

    /// Whether the peer can be asked to open a connection.
    pub(crate) fn can_call(&self) -> bool {
        self.way_back.borrow().as_ref().is_some_and(|way| !way.is_closed())
    }

    /// Requests a call-back and waits for the connection. The connection that carries the request may be dead too;
    /// the peer then opens a new one, and the request is repeated on it.
    pub(crate) async fn call(&self) -> io::Result<OpenedConnection> {
        let (arrived, mut awaited) = mpsc::channel(1);
        let opened = tokio::select! {
            opened = tokio::time::timeout(CONNECT_TIMEOUT, awaited.recv()) => opened,
            () = self.request_call_backs(arrived) => return Err(io::ErrorKind::NotConnected.into()),
        };
        opened.ok().flatten().ok_or_else(|| io::ErrorKind::TimedOut.into())
    }

    /// Sends a call-back request on the current reply channel and on every later one. Each has its own number,
    /// because the peer may open a connection for each and counts proposals by that number.
    async fn request_call_backs(&self, arrived: mpsc::Sender<OpenedConnection>) {
        let mut ways = self.way_back.subscribe();
        loop {
            if let Some(way) = ways.borrow_and_update().as_ref() {
                let (number, mut waiting) = (self.next_number(), self.awaited.lock());
                waiting.retain(|_, caller| !caller.is_closed());
                waiting.insert(number, arrived.clone());
                // A full or closed channel is treated as a dead connection.
                let _ = way.try_send(Frame::new(Kind::CallBack, number, Bytes::new()));
            }
            if ways.changed().await.is_err() {
                return;
            }
        }
    }

    /// Delivers a call-back connection to its waiter, which takes only the first.
    pub(crate) fn is_called_back(&self, number: u64, opened: OpenedConnection) {
        if let Some(caller) = self.awaited.lock().remove(&number) {
            // The waiter may have dialled a connection itself in the meantime.
            let _ = caller.try_send(opened);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: connections in both directions may die at once. The call-back was requested only on the
    /// dead one, and repeated after more than two seconds.
    #[tokio::test(start_paused = true)]
    async fn call_back_is_also_requested_over_a_peers_new_connection() {
        let path = Path::default();
        let ((lost, mut lost_asked), (way, mut asked)) = (mpsc::channel(1), mpsc::channel(1));
        path.is_heard_over(&lost);
        assert!(path.can_call());
        let comes_back = async {
            let first = lost_asked.recv().await.expect("a request");
            path.is_heard_over(&way);
            let second = asked.recv().await.expect("a request");
            assert_eq!([first.kind, second.kind], [Kind::CallBack; 2]);
            // Both requests may arrive, and the peer counts the proposals of each connection by its number.
            assert_ne!(first.number, second.number);
            assert!([first, second].iter().all(|it| path.awaited.lock().contains_key(&it.number)));
            // The same channel does not trigger another request.
            path.is_heard_over(&way);
            assert!(asked.try_recv().is_err());
        };
        let (called, ()) = tokio::join!(path.call(), comes_back);
        assert_eq!(called.err().map(|error| error.kind()), Some(io::ErrorKind::TimedOut));
    }
}
