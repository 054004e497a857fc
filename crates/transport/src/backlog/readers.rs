//! Which connections hold the memory of unsent responses, and which of them must give it up.
//!
//! A slow reader looks like a client that never reads: its receive window can stay closed for minutes. So a stall
//! alone disconnects nobody. Memory must be short too, and the connections that hold the most go first.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// A connection is stalled when none of its counted bytes has been written for this long.
pub(super) const STALL_MIN: Duration = Duration::from_secs(5);

/// The shortest time between two searches for stalled connections.
pub(super) const CHECK_PAUSE: Duration = Duration::from_millis(500);

/// The open connections that have ever held counted bytes. Never locked together with a reader's state.
static REGISTRY: Mutex<Registry> =
    Mutex::new(Registry { readers: BTreeMap::new(), last_id: 0, checked: None });

tokio::task_local! {
    /// The connection of the request that is being handled.
    pub(crate) static CURRENT: Arc<Reader>;
}

struct Registry {
    readers: BTreeMap<u64, Weak<Reader>>,
    last_id: u64,
    checked: Option<Instant>,
}

/// One connection's part of the backlog.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    state: Mutex<State>,
    id: OnceLock<u64>,
    disconnect: Notify,
}

#[derive(Debug, Default)]
struct State {
    bytes: usize,
    /// When bytes were last written, or else when `bytes` rose from 0.
    progressed: Option<Instant>,
    is_disconnected: bool,
}

impl Reader {
    /// Returns when the connection must be closed, without waiting for its calls.
    pub(crate) async fn must_disconnect(&self) {
        self.disconnect.notified().await;
    }

    pub(super) fn hold(self: &Arc<Self>, bytes: usize) {
        self.id.get_or_init(|| {
            let mut registry = REGISTRY.lock();
            registry.last_id += 1;
            let id = registry.last_id;
            registry.readers.insert(id, Arc::downgrade(self));
            id
        });
        let mut state = self.state.lock();
        if state.bytes == 0 {
            state.progressed = Some(Instant::now());
        }
        state.bytes += bytes;
    }

    pub(super) fn release(&self, bytes: usize) {
        self.state.lock().bytes -= bytes;
    }

    pub(super) fn record_progress(&self) {
        self.state.lock().progressed = Some(Instant::now());
    }

    /// The bytes that the connection holds if it is stalled, and else 0.
    fn stalled_bytes(&self, now: Instant) -> usize {
        let state = self.state.lock();
        let is_stalled = state.progressed.is_some_and(|progressed| now >= progressed + STALL_MIN);
        if is_stalled && !state.is_disconnected { state.bytes } else { 0 }
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        if let Some(id) = self.id.get() {
            REGISTRY.lock().readers.remove(id);
        }
    }
}

/// Memory outside the backlog that a response keeps until its client has read it. It counts when stalled connections
/// are compared.
#[derive(Debug)]
pub struct HeldMemory {
    bytes: usize,
    reader: Arc<Reader>,
}

impl HeldMemory {
    /// Charges `bytes` to the connection of the request that this task is handling; `None` if there is nothing to charge.
    pub fn charge(bytes: usize) -> Option<Self> {
        if bytes == 0 {
            return None;
        }
        let reader = current()?;
        reader.hold(bytes);
        Some(Self { bytes, reader })
    }
}

impl Drop for HeldMemory {
    fn drop(&mut self) {
        self.reader.release(self.bytes);
    }
}

/// The connection of the request that this task is handling.
pub(super) fn current() -> Option<Arc<Reader>> {
    CURRENT.try_with(Arc::clone).ok()
}

/// Disconnects stalled connections, the largest holders first, until the remaining ones hold at most `kept_bytes_max`.
pub fn disconnect_stalled(kept_bytes_max: usize) {
    let now = Instant::now();
    let mut stalled: Vec<_> =
        due_for_check(now).into_iter().map(|reader| (reader.stalled_bytes(now), reader)).collect();
    stalled.sort_by_key(|(bytes, _)| Reverse(*bytes));
    let stalled_bytes: usize = stalled.iter().map(|(bytes, _)| bytes).sum();
    let (mut freed_bytes, mut connections) = (0, 0);
    for (bytes, reader) in stalled {
        if stalled_bytes - freed_bytes <= kept_bytes_max {
            break;
        }
        reader.state.lock().is_disconnected = true;
        reader.disconnect.notify_one();
        freed_bytes += bytes;
        connections += 1;
    }
    if connections > 0 {
        tracing::warn!(
            connections,
            freed_bytes,
            "out of memory for responses: disconnecting clients that have stopped reading; \
             check those clients, or raise the memory limit"
        );
    }
}

/// All readers, or none within [`CHECK_PAUSE`] of the last check.
fn due_for_check(now: Instant) -> Vec<Arc<Reader>> {
    let mut registry = REGISTRY.lock();
    if registry.checked.is_some_and(|checked| now < checked + CHECK_PAUSE) {
        return Vec::new();
    }
    registry.checked = Some(now);
    registry.readers.values().filter_map(Weak::upgrade).collect()
}
