//! Which client each open watch belongs to.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api::limits::LimitTarget;
use bytes::Bytes;
use parking_lot::Mutex;
use store::watch::StreamId;

use crate::member::execute::watch::Hub;
use crate::member::model::identity::ClientIdentity;

/// The open v3 watch streams, election observers and v2 watches. The limits on those bound its size.
#[derive(Default)]
pub struct OpenWatches {
    table: Mutex<WatchTable>,
    next_number: AtomicU64,
}

type OpenWatch = Arc<(ClientIdentity, WatchedKeys)>;

#[derive(Default)]
struct WatchTable {
    by_number: BTreeMap<u64, OpenWatch>,
    /// An index of `by_number`. It is built on first use, so a cluster without limits does not maintain it.
    by_target: Option<BTreeSet<(LimitTarget, u64)>>,
}

/// Where to find what a client watches.
pub enum WatchedKeys {
    /// The watchers of a v3 stream, which the hub knows.
    Stream(StreamId),
    /// The prefix of an election that is observed.
    Election(Bytes),
    /// One v2 path, with a final `/` if the watch is recursive.
    V2(String),
}

/// Keeps a watch in [`OpenWatches`] until it is dropped.
pub struct WatchRegistration {
    watches: Arc<OpenWatches>,
    number: u64,
}

impl OpenWatches {
    /// Adds a watch of `client`.
    pub fn register(
        self: &Arc<Self>,
        client: &ClientIdentity,
        keys: WatchedKeys,
    ) -> WatchRegistration {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let watch = Arc::new((client.detached(), keys));
        let mut table = self.table.lock();
        table.by_number.insert(number, watch);
        if let Some(index) = &mut table.by_target {
            index.extend(index_entries(client, number));
        }
        WatchRegistration { watches: self.clone(), number }
    }

    /// The number of watches of a user or address, and the number of streams and v2 requests that were examined.
    pub fn count(&self, hub: &Hub, target: &LimitTarget) -> (u64, usize) {
        let watches = self.table.lock().of_target(target);
        let counts = watches.iter().map(|watch| match watch.1 {
            WatchedKeys::Stream(stream) => hub.watcher_count(stream) as u64,
            WatchedKeys::Election(_) | WatchedKeys::V2(_) => 1,
        });
        (counts.sum(), watches.len())
    }

    /// Calls `visit` with the client, the operation and the first key of every watch.
    pub(super) fn visit(&self, hub: &Hub, mut visit: impl FnMut(&ClientIdentity, &str, &[u8])) {
        let watches: Vec<_> = self.table.lock().by_number.values().cloned().collect();
        for (client, keys) in watches.iter().map(Arc::as_ref) {
            match keys {
                WatchedKeys::Stream(stream) => {
                    hub.visit_keys(*stream, |key| visit(client, "Watch", key))
                }
                WatchedKeys::Election(prefix) => visit(client, "Observe", prefix),
                WatchedKeys::V2(path) => visit(client, "V2Get", path.as_bytes()),
            }
        }
    }
}

impl Drop for WatchRegistration {
    fn drop(&mut self) {
        let mut table = self.watches.table.lock();
        let removed = table.by_number.remove(&self.number);
        if let (Some(watch), Some(index)) = (removed, &mut table.by_target) {
            for entry in index_entries(&watch.0, self.number) {
                index.remove(&entry);
            }
        }
    }
}

impl WatchTable {
    fn of_target(&mut self, target: &LimitTarget) -> Vec<OpenWatch> {
        let by_number = &self.by_number;
        let index = self.by_target.get_or_insert_with(|| {
            by_number.iter().flat_map(|(number, watch)| index_entries(&watch.0, *number)).collect()
        });
        let entries = index.range((target.clone(), 0)..=(target.clone(), u64::MAX));
        entries.map(|(_, number)| by_number[number].clone()).collect()
    }
}

fn index_entries(client: &ClientIdentity, number: u64) -> impl Iterator<Item = (LimitTarget, u64)> {
    client.limit_targets().map(move |target| (target, number))
}
