//! Limits pending connections: those accepted whose client has not yet completed its opening exchange. They have a
//! separate limit so that silent clients cannot lock others out.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

/// How long a pending connection is safe from eviction when all slots are taken. Many times the duration of a handshake
/// on a busy machine, so that a burst of legitimate clients queues instead of evicting each other.
const GRACE: Duration = Duration::from_secs(1);

/// One listener's slots for pending connections.
#[derive(Debug)]
pub struct HandshakeSlots {
    places: usize,
    taken: Mutex<SlotTable>,
    left: Notify,
}

#[derive(Debug, Default)]
struct SlotTable {
    next: u64,
    /// The pending connections, in arrival order.
    waiting: BTreeMap<u64, SlotEntry>,
    evicted: u64,
}

#[derive(Debug)]
struct SlotEntry {
    since: Instant,
    /// Dropping this sender evicts the connection.
    _stay: oneshot::Sender<()>,
}

/// One pending connection's slot, released on drop.
#[derive(Debug)]
pub struct HandshakeSlot {
    handshake_slots: Arc<HandshakeSlots>,
    number: u64,
    stay: oneshot::Receiver<()>,
}

impl HandshakeSlots {
    /// Allows `places` pending connections at a time.
    pub fn new(places: usize) -> Arc<Self> {
        Arc::new(Self { places, taken: Mutex::default(), left: Notify::new() })
    }

    /// Takes a slot. If none is free, waits until one is released or the oldest pending connection is one second old,
    /// and in that case evicts it.
    pub async fn enter(self: &Arc<Self>) -> HandshakeSlot {
        loop {
            let left = self.left.notified();
            let free_at = match self.try_enter(Instant::now()) {
                Ok(opening) => return opening,
                Err(free_at) => free_at,
            };
            // Retry when a slot is released or the grace period ends, whichever is first.
            let _ = tokio::time::timeout_at(free_at, left).await;
        }
    }

    /// The number of connections evicted since startup.
    pub fn evicted(&self) -> u64 {
        self.taken.lock().evicted
    }

    /// Takes a slot, or returns the time by which one will be available.
    fn try_enter(self: &Arc<Self>, now: Instant) -> Result<HandshakeSlot, Instant> {
        let mut taken = self.taken.lock();
        if taken.waiting.len() >= self.places
            && let Some(oldest) = taken.waiting.first_entry()
        {
            let until = oldest.get().since + GRACE;
            if until > now {
                return Err(until);
            }
            oldest.remove();
            taken.evicted += 1;
        }
        let (sender, stay) = oneshot::channel();
        taken.next += 1;
        let number = taken.next;
        taken.waiting.insert(number, SlotEntry { since: now, _stay: sender });
        Ok(HandshakeSlot { handshake_slots: self.clone(), number, stay })
    }
}

impl HandshakeSlot {
    /// Awaits `opened` and releases the slot. Returns `None` if the connection is evicted first.
    pub async fn wait_for<F: Future>(mut self, opened: F) -> Option<F::Output> {
        tokio::select! {
            biased;
            opened = opened => Some(opened),
            _ = &mut self.stay => None,
        }
    }
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        if self.handshake_slots.taken.lock().waiting.remove(&self.number).is_some() {
            self.handshake_slots.left.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn silent_connection_is_evicted_after_a_second() {
        let handshake_slots = HandshakeSlots::new(2);
        let silent = [handshake_slots.enter().await, handshake_slots.enter().await];
        let started = Instant::now();
        let third = handshake_slots.enter().await;
        assert_eq!(started.elapsed(), GRACE);
        assert_eq!(handshake_slots.evicted(), 1);
        let [oldest, younger] = silent;
        assert_eq!(oldest.wait_for(pending::<()>()).await, None);
        let stays = tokio::time::timeout(GRACE / 2, younger.wait_for(pending::<()>())).await;
        assert!(stays.is_err(), "the newer connection keeps its slot");
        assert_eq!(third.wait_for(ready(3)).await, Some(3));
    }

    #[tokio::test(start_paused = true)]
    async fn released_slot_is_reused_immediately() {
        let handshake_slots = HandshakeSlots::new(1);
        let first = handshake_slots.enter().await;
        let started = Instant::now();
        let leaving = async {
            tokio::time::sleep(GRACE / 10).await;
            assert_eq!(first.wait_for(ready(1)).await, Some(1));
        };
        let (second, ()) = tokio::join!(handshake_slots.enter(), leaving);
        assert_eq!(started.elapsed(), GRACE / 10);
        assert_eq!(second.wait_for(ready(2)).await, Some(2));
        assert_eq!(handshake_slots.evicted(), 0);
    }
}
