//! Which client each open watch belongs to.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use store::watch::StreamId;

use crate::member::request::ClientIdentity;
use crate::member::watch::Hub;

/// The open v3 watch streams and v2 watches. The limits on those bound its size.
#[derive(Default)]
pub struct OpenWatches {
    by_number: Mutex<BTreeMap<u64, Arc<(ClientIdentity, WatchedKeys)>>>,
    next_number: AtomicU64,
}

/// Where to find what a client watches.
pub enum WatchedKeys {
    /// The watchers of a v3 stream, which the hub knows.
    Stream(StreamId),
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
        self.by_number.lock().insert(number, watch);
        WatchRegistration { watches: self.clone(), number }
    }

    /// Calls `visit` with the client, the operation and the first key of every watch.
    pub(super) fn visit(&self, hub: &Hub, mut visit: impl FnMut(&ClientIdentity, &str, &[u8])) {
        let watches: Vec<_> = self.by_number.lock().values().cloned().collect();
        for (client, keys) in watches.iter().map(Arc::as_ref) {
            match keys {
                WatchedKeys::Stream(stream) => {
                    hub.visit_keys(*stream, |key| visit(client, "Watch", key))
                }
                WatchedKeys::V2(path) => visit(client, "V2Get", path.as_bytes()),
            }
        }
    }
}

impl Drop for WatchRegistration {
    fn drop(&mut self) {
        self.watches.by_number.lock().remove(&self.number);
    }
}
