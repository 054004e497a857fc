//! Reacts to applied v2 writes: notifies v2 watchers and reschedules key expiry.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use store::SharedStore;
use store::v2::{Applied, Hub, UnixNanos};
use tokio::sync::Notify;

/// Receives every v2 change, in order.
#[derive(Default)]
pub struct Changes {
    /// The v2 watchers.
    pub waiters: Arc<Hub>,
    /// Wakes the expiry task, because a key with a TTL may now be the first to expire.
    pub ends: Notify,
}

impl Changes {
    /// A write was applied.
    pub fn applied(&self, applied: &Applied) {
        self.waiters.applied(applied);
        if applied.event.node.expires.is_some() {
            self.ends.notify_one();
        }
    }

    /// A snapshot has taken the place of the store.
    pub fn replaced(&self, store: &SharedStore) {
        self.waiters.replaced(store);
        self.ends.notify_one();
    }
}

/// The current wall-clock time, in the format used for v2 key expiry.
pub fn now() -> UnixNanos {
    moment(host::wall_clock())
}

/// Converts `time` to the format used for v2 key expiry.
pub fn moment(time: SystemTime) -> UnixNanos {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    UnixNanos(i64::try_from(since.as_nanos()).unwrap_or(i64::MAX))
}
