//! Revisions that readers are still reading.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Maximum concurrent reads that span more than one lock acquisition.
const PINS_MAX: usize = 10_000;

/// The revisions pinned by readers. Has its own mutex, taken briefly by readers that hold the store's shared lock and
/// by compaction, which holds the exclusive lock.
#[derive(Default)]
pub(crate) struct Pins(Mutex<PinTable>);

#[derive(Default)]
struct PinTable {
    /// By main revision and pin number.
    pinned: BTreeMap<(i64, u64), Holder>,
    next: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Holder {
    /// A reader that may stall, so that [`Pins::void_below`] applies to its pin.
    Reader,
    /// A short read by the member itself.
    Member,
}

/// Protects a revision from physical compaction until the pin is dropped or invalidated.
pub(crate) struct Pin {
    pins: Arc<Pins>,
    key: (i64, u64),
}

impl Pins {
    /// Pins a revision. Returns `None` if `PINS_MAX` pins are already held.
    pub fn pin(self: &Arc<Self>, main: i64) -> Option<Pin> {
        let mut book = self.0.lock();
        if book.pinned.len() >= PINS_MAX {
            return None;
        }
        Some(self.add(&mut book, main, Holder::Reader))
    }

    /// Pins a revision however many pins are held, and beyond [`Self::void_below`]. For a short read by the member itself.
    pub fn pin_lasting(self: &Arc<Self>, main: i64) -> Pin {
        self.add(&mut self.0.lock(), main, Holder::Member)
    }

    fn add(self: &Arc<Self>, book: &mut PinTable, main: i64, holder: Holder) -> Pin {
        let key = (main, book.next);
        book.next += 1;
        book.pinned.insert(key, holder);
        Pin { pins: self.clone(), key }
    }

    /// Invalidates the pins of revisions below `main`, except for the lasting ones.
    pub fn void_below(&self, main: i64) {
        let mut book = self.0.lock();
        book.pinned.retain(|(pinned, _), holder| *pinned >= main || *holder == Holder::Member);
    }

    /// Invalidates all pins after the store has been replaced.
    pub fn void_all(&self) {
        self.0.lock().pinned.clear();
    }

    /// The lowest revision in use.
    pub fn lowest(&self) -> Option<i64> {
        self.0.lock().pinned.keys().next().map(|(main, _)| *main)
    }
}

impl Pin {
    /// Whether the revision is still kept.
    pub fn holds(&self) -> bool {
        self.pins.0.lock().pinned.contains_key(&self.key)
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.pins.0.lock().pinned.remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pin_holds_until_dropped_or_voided() {
        let pins = Arc::new(Pins::default());
        let (old, new) = (pins.pin(3).expect("room"), pins.pin(5).expect("room"));
        assert_eq!(pins.lowest(), Some(3));
        drop(old);
        assert_eq!(pins.lowest(), Some(5));
        pins.void_below(5);
        assert!(new.holds());
        pins.void_below(6);
        assert!(!new.holds());
        assert_eq!(pins.lowest(), None);
    }

    #[test]
    fn lasting_pin_ends_only_with_the_store() {
        let pins = Arc::new(Pins::default());
        let pin = pins.pin_lasting(3);
        pins.void_below(9);
        assert!(pin.holds());
        pins.void_all();
        assert!(!pin.holds());
    }

    #[test]
    fn number_of_pins_is_limited() {
        let pins = Arc::new(Pins::default());
        let held: Vec<_> = (0..PINS_MAX).map(|_| pins.pin(1).expect("room")).collect();
        assert!(pins.pin(1).is_none());
        drop(held);
        assert!(pins.pin(1).is_some());
    }
}
