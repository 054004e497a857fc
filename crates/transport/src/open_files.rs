//! Divides the process's limit of open files, so that connections cannot take the descriptors that
//! the raft log, the database and the other members need.

use std::sync::{Arc, OnceLock};

use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::sync::Semaphore;

use crate::admission::Holders;

/// Client connections at once, whatever the limit; further ones wait in the kernel's queue.
pub const CLIENTS_MAX: usize = 50_000;

/// Incoming peer connections at once. A member keeps about five to each peer.
const PEERS_MIN: usize = 40;
const PEERS_MAX: usize = 1024;

/// Connections to the metrics addresses that are served even when clients have taken all others.
const PROBES_MIN: usize = 4;
const PROBES_MAX: usize = 64;

/// Descriptors of a member that are not incoming connections: log segments, history files,
/// snapshots, outgoing peer connections, listeners and the one connection that waits at each, the admin socket.
const MEMBER_FILES_MIN: usize = 160;
const MEMBER_FILES_MAX: usize = 8192;

/// Descriptors of a proxy that are not incoming connections.
const PROXY_FILES: usize = 64;

/// Descriptors of the runtime on each connection thread.
const FILES_PER_CORE: usize = 4;

/// The limit after [`raise_limit`]. One for the process, as the descriptors are.
static LIMIT: OnceLock<usize> = OnceLock::new();
static SLOTS: OnceLock<Slots> = OnceLock::new();

/// Connections of one kind that may be open at once, over all listeners.
#[derive(Clone, Debug)]
pub struct Pool {
    /// One permit per connection.
    pub permits: Arc<Semaphore>,
    /// Permits in all.
    pub size: usize,
}

/// The pools of a process.
#[derive(Clone, Debug)]
pub struct Slots {
    /// Connection slots for clients.
    pub clients: Pool,
    /// The addresses that hold the slots of `clients`.
    pub(crate) holders: Arc<Holders>,
    /// Connection slots for the metrics addresses, in addition to `clients`.
    pub probes: Pool,
    /// Connection slots for peers.
    pub peers: Pool,
}

/// Raises the soft limit of open files to the hard limit, as etcd does. Called once, from `main`.
pub fn raise_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    // On failure the previous limit stays in force, and is the one divided.
    let _ = setrlimit(Resource::Nofile, limit);
    let current = getrlimit(Resource::Nofile).current;
    LIMIT.get_or_init(|| current.and_then(|count| count.try_into().ok()).unwrap_or(usize::MAX));
}

/// Divides the limit for a proxy, where each client may need a connection to a member too. Has no
/// effect after the first call of [`slots`].
pub fn divide_for_proxy() {
    if let Some(limit) = LIMIT.get() {
        SLOTS.get_or_init(|| Slots::for_proxy(*limit, cores()));
    }
}

/// The process's pools. Without [`raise_limit`], as with several members in one test process, each
/// caller gets pools of its own, of the greatest size.
pub fn slots() -> Slots {
    match LIMIT.get() {
        Some(limit) => SLOTS.get_or_init(|| Slots::for_member(*limit, cores())).clone(),
        None => Slots::for_member(usize::MAX, cores()),
    }
}

impl Slots {
    fn for_member(limit: usize, cores: usize) -> Self {
        let files = (limit / 8).clamp(MEMBER_FILES_MIN, MEMBER_FILES_MAX) + FILES_PER_CORE * cores;
        let peers = (limit / 16).clamp(PEERS_MIN, PEERS_MAX);
        let probes = (limit / 128).clamp(PROBES_MIN, PROBES_MAX);
        // A very low limit cannot cover the reserve, and must still serve some clients.
        let clients = limit.saturating_sub(files + peers + probes).max(limit / 8);
        Self::new(clients, probes, peers)
    }

    fn for_proxy(limit: usize, cores: usize) -> Self {
        let pairs = limit.saturating_sub(PROXY_FILES + FILES_PER_CORE * cores) / 2;
        Self::new(pairs.max(limit / 8), PROBES_MIN, PEERS_MIN)
    }

    pub(crate) fn new(clients: usize, probes: usize, peers: usize) -> Self {
        let pool = |size| Pool { permits: Arc::new(Semaphore::new(size)), size };
        Self {
            clients: pool(clients.clamp(1, CLIENTS_MAX)),
            holders: Arc::default(),
            probes: pool(probes),
            peers: pool(peers),
        }
    }
}

impl Pool {
    /// How many connections may be in their handshake at once, `at_most` or fewer. Silent ones are
    /// only evicted when these are all taken, which must happen before the pool is empty.
    pub fn handshakes_max(&self, at_most: usize) -> usize {
        at_most.min(self.size * 3 / 4).max(1)
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_descriptors_for_the_log_and_the_database() {
        for limit in [256, 1024, 4096, 65_536, usize::MAX] {
            let Slots { clients, probes, peers, .. } = Slots::for_member(limit, 2);
            assert!(clients.size + probes.size + peers.size + MEMBER_FILES_MIN <= limit, "{limit}");
            assert!(2 * Slots::for_proxy(limit, 2).clients.size + PROXY_FILES <= limit, "{limit}");
        }
    }

    #[test]
    fn clients_get_most_of_a_usual_limit() {
        let clients = |limit| Slots::for_member(limit, 2).clients.size;
        assert_eq!((clients(1024), clients(65_536)), (784, CLIENTS_MAX));
        assert_eq!(clients(64), 8);
    }
}
