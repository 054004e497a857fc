//! Which address holds which client connection slots, and which connection must give its slot to another address.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use crate::activity::Activity;

/// Connections of a loopback address, or of all Unix sockets, that do not count toward its share. They let an operator
/// in even if every other address holds a single slot.
const LOCAL_CONNECTIONS: isize = 8;

/// How many of an address's newest connections are searched for one without an open call.
const VICTIMS_SEARCHED_MAX: usize = 256;

/// Shortest time between two warnings that the connection limit is reached.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// The holders of the client connection slots, over all listeners.
#[derive(Debug, Default)]
pub struct Holders(Mutex<Table>);

/// A client's IP address; `None` on a Unix socket.
type Address = Option<IpAddr>;

/// The number of slots bounds every collection.
#[derive(Debug, Default)]
struct Table {
    next_number: u64,
    /// The connections that have not been evicted, so an address's newest comes last.
    connections: BTreeMap<(Address, u64), Arc<Eviction>>,
    /// The number of `connections` of each address that has any.
    counts: BTreeMap<Address, isize>,
    /// The addresses of `counts`, ordered by [`Self::share`].
    by_share: BTreeSet<(isize, Address)>,
    /// Who gets the slot of each evicted connection that is still open.
    successors: BTreeMap<u64, oneshot::Sender<OwnedSemaphorePermit>>,
    warned_at: Option<Instant>,
}

/// One connection's share of the open files, released on drop.
#[derive(Debug)]
pub struct ConnectionSlot {
    /// `None` only during the drop.
    permit: Option<OwnedSemaphorePermit>,
    /// `None` for a slot that is never taken away.
    entry: Option<(Arc<Holders>, Address, u64)>,
    eviction: Arc<Eviction>,
}

/// Tells a connection to close. The task that serves a connection may not be polling its socket, and the socket of a
/// WebSocket outlives that task, so both are woken.
#[derive(Debug, Default)]
struct Eviction {
    is_evicted: AtomicBool,
    task: AtomicWaker,
    socket: AtomicWaker,
    /// Set at the connection's first request.
    activity: OnceLock<Arc<Activity>>,
}

/// Lets [`Holders`] see whether a connection has an open call.
pub(crate) struct CallTracker(Arc<Eviction>);

impl CallTracker {
    /// Called with each request of the connection.
    pub(crate) fn track(&self, activity: &Arc<Activity>) {
        self.0.activity.get_or_init(|| activity.clone());
    }
}

impl Holders {
    /// Records that `client` has taken a slot.
    pub(super) fn register(
        self: &Arc<Self>,
        client: Option<SocketAddr>,
        permit: OwnedSemaphorePermit,
    ) -> ConnectionSlot {
        let (address, eviction) = (address_of(client), Arc::<Eviction>::default());
        let mut table = self.0.lock();
        let number = table.next_number;
        table.next_number += 1;
        table.connections.insert((address, number), eviction.clone());
        table.count(address, 1);
        ConnectionSlot {
            permit: Some(permit),
            entry: Some((self.clone(), address, number)),
            eviction,
        }
    }

    /// Whether `client` has a right to another address's slot.
    pub(super) fn may_evict(&self, client: Option<SocketAddr>) -> bool {
        self.0.lock().victim_for(address_of(client)).is_some()
    }

    /// Evicts a connection if `client` has a right to its slot, which arrives when that connection has closed.
    pub(super) fn evict_for(
        &self,
        client: Option<SocketAddr>,
    ) -> Option<oneshot::Receiver<OwnedSemaphorePermit>> {
        let mut table = self.0.lock();
        let (address, number) = table.victim_for(address_of(client))?;
        let eviction = table.remove(address, number)?;
        let (successor, permit) = oneshot::channel();
        table.successors.insert(number, successor);
        drop(table);
        eviction.is_evicted.store(true, Ordering::Release);
        eviction.task.wake();
        eviction.socket.wake();
        Some(permit)
    }

    /// Logs that the limit is reached and who holds the most slots, unless that was logged recently.
    pub(super) fn warn_of_limit(&self) {
        let mut table = self.0.lock();
        if table.warned_at.is_some_and(|at| at.elapsed() < WARNING_PAUSE) {
            return;
        }
        let Some(&(_, address)) = table.by_share.last() else { return };
        table.warned_at = Some(Instant::now());
        let connections_max = table.connections.len() + table.successors.len();
        let busiest_connections = table.counts[&address];
        drop(table);
        tracing::warn!(
            connections_max,
            busiest_address = address.map_or("unix".to_owned(), |ip| ip.to_string()),
            busiest_connections,
            "client connection limit reached, new connections wait or replace those of the busiest \
             address; look for a connection leak there, or, to allow more (up to 50000), raise the \
             hard limit of open files (LimitNOFILE)"
        );
    }
}

impl Table {
    /// A connection of the address with the largest share, if that address would still have as much as `arriving`
    /// afterwards. So an evicted client that reconnects cannot evict its successor. The newest idle connection comes
    /// first, because a client never learns the outcome of a write whose connection is closed.
    fn victim_for(&self, arriving: Address) -> Option<(Address, u64)> {
        let &(largest_share, address) = self.by_share.last()?;
        if largest_share < self.share(arriving) + 2 {
            return None;
        }
        let newest_first = self.connections.range((address, 0)..=(address, u64::MAX)).rev();
        let mut candidates = newest_first.take(VICTIMS_SEARCHED_MAX);
        let idle = candidates.clone().find(|(_, connection)| !connection.has_calls());
        idle.or_else(|| candidates.next()).map(|(key, _)| *key)
    }

    /// The connections of `address` that count when addresses are compared. Negative for a local address with few.
    fn share(&self, address: Address) -> isize {
        let count = self.counts.get(&address).copied().unwrap_or(0);
        let is_local = address.is_none_or(|ip| ip.is_loopback());
        if is_local { count - LOCAL_CONNECTIONS } else { count }
    }

    fn remove(&mut self, address: Address, number: u64) -> Option<Arc<Eviction>> {
        let eviction = self.connections.remove(&(address, number))?;
        self.count(address, -1);
        Some(eviction)
    }

    fn count(&mut self, address: Address, change: isize) {
        self.by_share.remove(&(self.share(address), address));
        let count = self.counts.remove(&address).unwrap_or(0) + change;
        if count > 0 {
            self.counts.insert(address, count);
            self.by_share.insert((self.share(address), address));
        }
    }
}

fn address_of(client: Option<SocketAddr>) -> Address {
    client.map(|client| client.ip())
}

impl ConnectionSlot {
    /// A slot of a pool other than the clients', which is never taken away.
    pub(super) fn reserved(permit: OwnedSemaphorePermit) -> Self {
        Self { permit: Some(permit), entry: None, eviction: Arc::default() }
    }

    /// Resolves when the connection must close, because another address gets its slot. For one task only.
    pub fn evicted(&self) -> impl Future<Output = ()> + Send + use<> {
        let eviction = self.eviction.clone();
        poll_fn(move |context| eviction.poll(&eviction.task, context))
    }

    pub(crate) fn call_tracker(&self) -> CallTracker {
        CallTracker(self.eviction.clone())
    }

    /// As [`Self::evicted`], for whoever polls the connection's socket.
    pub(crate) fn poll_evicted(&self, context: &Context<'_>) -> Poll<()> {
        self.eviction.poll(&self.eviction.socket, context)
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let Some((holders, address, number)) = &self.entry else { return };
        let mut table = holders.0.lock();
        table.remove(*address, *number);
        let successor = table.successors.remove(number);
        drop(table);
        if let (Some(successor), Some(permit)) = (successor, self.permit.take()) {
            // If the successor has given up, the slot returns to the pool.
            let _ = successor.send(permit);
        }
    }
}

impl Eviction {
    fn has_calls(&self) -> bool {
        self.activity.get().is_some_and(|activity| activity.has_calls())
    }

    fn poll(&self, waker: &AtomicWaker, context: &Context<'_>) -> Poll<()> {
        waker.register(context.waker());
        if self.is_evicted.load(Ordering::Acquire) { Poll::Ready(()) } else { Poll::Pending }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::sync::Semaphore;

    use super::*;

    fn client(ip: &str) -> Option<SocketAddr> {
        Some(SocketAddr::new(ip.parse().unwrap(), 1))
    }

    /// A pool whose slots are all held, by `ips` in this order.
    fn held_by(ips: &[&str]) -> (Arc<Holders>, Arc<Semaphore>, Vec<ConnectionSlot>) {
        let (holders, pool) = (Arc::<Holders>::default(), Arc::new(Semaphore::new(ips.len())));
        let take = |ip| holders.register(client(ip), pool.clone().try_acquire_owned().unwrap());
        let slots = ips.iter().copied().map(take).collect();
        (holders, pool, slots)
    }

    /// Lets `arriving` evict for as long as it may. Returns how many slots it got.
    fn take_all(
        holders: &Arc<Holders>,
        slots: &mut Vec<ConnectionSlot>,
        arriving: Option<SocketAddr>,
    ) -> usize {
        let mut taken = 0;
        while let Some(mut permit) = holders.evict_for(arriving) {
            assert!(permit.try_recv().is_err(), "the evicted connection is still open");
            slots.retain(|slot| slot.evicted().now_or_never().is_none());
            slots.push(holders.register(arriving, permit.try_recv().unwrap()));
            taken += 1;
        }
        taken
    }

    #[test]
    fn newest_connection_of_the_busiest_address_is_evicted() {
        let (holders, pool, slots) = held_by(&["192.0.2.1", "192.0.2.1", "192.0.2.1", "192.0.2.2"]);
        drop(holders.evict_for(client("192.0.2.3")).unwrap());
        let evicted = slots.iter().map(|slot| slot.evicted().now_or_never().is_some());
        assert_eq!(evicted.collect::<Vec<_>>(), [false, false, true, false]);
        drop(slots);
        assert_eq!(pool.available_permits(), 4);
        let table = holders.0.lock();
        assert!(table.connections.is_empty() && table.successors.is_empty());
        assert!(table.counts.is_empty() && table.by_share.is_empty());
    }

    #[test]
    fn connection_with_an_open_call_is_evicted_last() {
        let (holders, _, slots) = held_by(&["192.0.2.1"; 3]);
        let activity = Arc::<Activity>::default();
        slots[2].call_tracker().track(&activity);
        let _call = crate::activity::Call::open(activity);
        drop(holders.evict_for(client("192.0.2.3")).unwrap());
        let evicted = slots.iter().map(|slot| slot.evicted().now_or_never().is_some());
        assert_eq!(evicted.collect::<Vec<_>>(), [false, true, false]);
    }

    #[test]
    fn evictions_end_at_equal_shares() {
        let (holders, _, mut slots) = held_by(&["192.0.2.1"; 9]);
        assert_eq!(take_all(&holders, &mut slots, client("192.0.2.1")), 0);
        assert_eq!(take_all(&holders, &mut slots, client("192.0.2.2")), 4);
        assert_eq!(take_all(&holders, &mut slots, client("192.0.2.1")), 0);
    }

    #[test]
    fn local_client_gets_in_even_if_every_address_holds_one_slot() {
        let ips: Vec<_> = (1..=20).map(|host| format!("192.0.2.{host}")).collect();
        for local in [client("127.0.0.1"), client("::1"), None] {
            let (holders, _, mut slots) =
                held_by(&ips.iter().map(String::as_str).collect::<Vec<_>>());
            assert_eq!(take_all(&holders, &mut slots, client("192.0.2.99")), 0);
            assert_eq!(take_all(&holders, &mut slots, local), LOCAL_CONNECTIONS as usize);
            assert_eq!(take_all(&holders, &mut slots, client("192.0.2.99")), 0);
        }
    }
}
