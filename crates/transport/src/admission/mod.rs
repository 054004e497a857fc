//! Gives accepted connections their slots, so that no address can keep the others out.
//!
//! There is no limit per address, because one load balancer may carry all clients. While all slots are taken, new
//! connections wait in the kernel's accept queue, as with etcd. Only when one of them keeps waiting although another
//! address holds more than its share does the listener step in: it closes the connections ahead in the queue, and
//! evicts a connection of the address that holds the most.

mod accept_queue;
mod holders;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use futures::FutureExt;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout, timeout_at};

use self::accept_queue::AcceptQueue;
pub(crate) use self::holders::CallTracker;
pub use self::holders::{ConnectionSlot, Holders};
use crate::listener::Port;
use crate::open_files::Slots;
use crate::socket::Socket;

/// How often the accept queue is inspected while a connection waits. A connection is stuck if two inspections in a row
/// find it, so a burst that passes quickly closes nothing. Twice this must be well below etcdctl's dial timeout of 2 s.
const INSPECTION_INTERVAL: Duration = Duration::from_millis(400);

/// A full queue is left alone while this share of it is admitted between two inspections: nobody then waits for over 4 s.
const MOVING_SHARE: f64 = 0.1;

/// How long a connection waits for the slot of an evicted one, which normally closes at once.
const EVICTION_WAIT_MAX: Duration = Duration::from_secs(1);

/// Admits the connections of one listener, in the order of its accept queue.
#[derive(Debug)]
pub struct Admission {
    slots: Slots,
    port: Port,
    /// `None` if there is no accept queue to inspect, as for a Unix socket.
    listener: Option<SocketAddr>,
    next_inspection: Instant,
    /// The clients that waited at the last inspection.
    waiting: BTreeSet<Client>,
    flush: Flush,
}

/// The remote end of a connection; `None` on a Unix socket.
type Client = Option<SocketAddr>;

/// The connections at the head of the accept queue that must not wait for a slot.
#[derive(Debug, Default)]
struct Flush {
    /// Connections left, at most the length of the queue.
    remaining: usize,
    /// The flush ends early when these have been reached. Empty if the whole queue must go.
    stuck: BTreeSet<Client>,
}

impl Admission {
    /// Admits the connections of the TCP socket that listens on `listener`.
    pub fn new(slots: Slots, port: Port, listener: Option<SocketAddr>) -> Self {
        let (waiting, flush) = Default::default();
        Self { slots, port, listener, next_inspection: Instant::now(), waiting, flush }
    }

    /// Waits for a slot for the connection that was just accepted. `None` if the connection must be closed, because it
    /// holds up those behind it or its client has reset it.
    pub async fn admit_socket(&mut self, socket: &Socket) -> Option<ConnectionSlot> {
        let Ok(client) = socket.peer_address() else {
            self.flush.take(None);
            return None;
        };
        self.admit(client).await
    }

    /// As [`Self::admit_socket`], for a connection from `client`.
    pub(crate) async fn admit(&mut self, client: Client) -> Option<ConnectionSlot> {
        let free = free_slot(self.slots.clone(), self.port, client);
        // Kept across inspections, so that the listeners take turns. Unconstrained, because a task that has used up its
        // cooperative budget must still see a free slot.
        let mut free = pin!(tokio::task::unconstrained(free));
        while !self.flush.take(client) {
            if let Ok(slot) = timeout_at(self.next_inspection, free.as_mut()).await {
                return Some(slot);
            }
            self.inspect(client).await;
        }
        if let Some(slot) = free.now_or_never() {
            return Some(slot);
        }
        let permit = self.slots.holders.evict_for(client)?;
        let permit = timeout(EVICTION_WAIT_MAX, permit).await.ok()?.ok()?;
        Some(self.slots.holders.register(client, permit))
    }

    /// Starts a flush if the accept queue, with `accepted` at its head, keeps out a client that has a right to a slot.
    async fn inspect(&mut self, accepted: Client) {
        let queue = match self.listener {
            Some(listener) => AcceptQueue::of(listener).await,
            None => AcceptQueue::default(),
        };
        self.next_inspection = Instant::now() + INSPECTION_INTERVAL;
        let holders = &self.slots.holders;
        holders.warn_of_limit();
        let waiting: BTreeSet<_> = queue.clients.into_iter().map(Some).chain([accepted]).collect();
        let mut stuck: BTreeSet<_> = waiting.intersection(&self.waiting).copied().collect();
        let admitted = self.waiting.len() - stuck.len();
        let is_moving = admitted as f64 >= MOVING_SHARE * self.waiting.len() as f64;
        self.waiting = waiting;
        let remaining = queue.length + 1;
        // The kernel drops further connection attempts, so any client may be among them.
        if queue.is_full && !is_moving {
            self.flush = Flush { remaining, stuck: BTreeSet::new() };
            return;
        }
        stuck.retain(|client| holders.may_evict(*client));
        if !stuck.is_empty() {
            self.flush = Flush { remaining, stuck };
        }
    }
}

impl Flush {
    /// Whether the flush covers the next connection, which is from `client`.
    fn take(&mut self, client: Client) -> bool {
        if self.remaining == 0 {
            return false;
        }
        self.remaining -= 1;
        if self.stuck.remove(&client) && self.stuck.is_empty() {
            self.remaining = 0;
        }
        true
    }
}

async fn free_slot(slots: Slots, port: Port, client: Client) -> ConnectionSlot {
    let open = |permit: Result<OwnedSemaphorePermit, _>| permit.expect("no pool is ever closed");
    tokio::select! {
        biased;
        permit = slots.probes.permits.acquire_owned(), if port == Port::Metrics => {
            ConnectionSlot::reserved(open(permit))
        }
        permit = slots.clients.permits.acquire_owned() => slots.holders.register(client, open(permit)),
    }
}
