//! The HTTP/2 connection that a channel's calls and streams share, and the rule that retires it.
//!
//! Callers time out by dropping a call or a stream. The connection may then be dead without the kernel knowing yet, so
//! later calls get a new one. A ping would be cheaper, but servers disconnect clients that ping with no call open.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use h2::client::SendRequest;

/// A handle to one connection. The connection closes when its last handle and its last stream are dropped.
#[derive(Clone)]
pub(crate) struct SharedConnection {
    pub(crate) sender: SendRequest<Bytes>,
    pub(crate) state: Arc<ConnectionState>,
}

/// What the users of a connection know about it.
#[derive(Default)]
pub(crate) struct ConnectionState {
    is_retired: AtomicBool,
    /// Each open stream holds a clone, so the reference count tracks open streams.
    pub(crate) streams: Arc<()>,
}

impl ConnectionState {
    /// Keeps later calls off the connection. Calls and streams in progress continue.
    pub(crate) fn retire(&self) {
        self.is_retired.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_retired(&self) -> bool {
        self.is_retired.load(Ordering::Relaxed)
    }
}

/// Retires a connection if dropped while a response is awaited on it.
pub(crate) struct ResponseWait {
    state: Arc<ConnectionState>,
    is_waiting: bool,
}

impl ResponseWait {
    pub(crate) fn new(state: Arc<ConnectionState>) -> Self {
        Self { state, is_waiting: false }
    }

    pub(crate) fn begin(&mut self) {
        self.is_waiting = true;
    }

    pub(crate) fn end(&mut self) {
        self.is_waiting = false;
    }
}

impl Drop for ResponseWait {
    fn drop(&mut self) {
        if self.is_waiting {
            self.state.retire();
        }
    }
}
