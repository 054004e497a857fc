//! Bounds the bytes that a shared watch keeps for its slow watchers.
//!
//! The broadcast channel bounds only the number of updates and cannot drop one early. So it carries slots,
//! and the oldest are emptied. A watcher that finds an empty slot continues with a watch of its own.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::feed::Update;

/// Encoded bytes kept per shared watch. The newest update is kept whatever its size.
const BYTES_MAX: usize = 8 << 20;

/// An update, unless it was evicted.
pub type Slot = Mutex<Option<Arc<Update>>>;

/// The slots that some watcher has yet to read, oldest first, with their sizes.
#[derive(Default)]
pub struct Backlog {
    slots: VecDeque<(Weak<Slot>, usize)>,
    bytes: usize,
}

impl Backlog {
    /// Makes space for an update and returns its slot.
    pub fn push(&mut self, update: Update) -> Arc<Slot> {
        let size = update.encoded.len();
        self.bytes += size;
        while let Some((oldest, its_size)) = self.slots.front() {
            if let Some(unread) = oldest.upgrade() {
                if self.bytes <= BYTES_MAX {
                    break;
                }
                unread.lock().take();
            }
            self.bytes -= its_size;
            self.slots.pop_front();
        }
        let slot = Arc::new(Mutex::new(Some(Arc::new(update))));
        self.slots.push_back((Arc::downgrade(&slot), size));
        slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_unread_updates_are_evicted_and_the_newest_never() {
        let mut backlog = Backlog::default();
        let mut push =
            |size| backlog.push(Update { encoded: vec![0; size].into(), ..Update::default() });
        let kept = |slots: &[Arc<Slot>]| Vec::from_iter(slots.iter().map(|it| it.lock().is_some()));
        drop(push(BYTES_MAX));
        let mut unread = Vec::from_iter((0..3).map(|_| push(BYTES_MAX / 2)));
        assert_eq!(kept(&unread), [false, true, true]);
        unread.push(push(2 * BYTES_MAX));
        assert_eq!(kept(&unread), [false, false, false, true]);
    }
}
