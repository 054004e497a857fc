//! Revisions that readers are still reading.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Maximum concurrent reads that span more than one lock acquisition.
const PINS_MAX: usize = 10_000;

/// Number of compactions a pin survives. An older pin is invalidated, so that a stalled reader cannot retain rows
/// forever.
const COMPACTIONS_MAX: u64 = 2;

/// The revisions pinned by readers. Has its own mutex, taken briefly by readers that hold the store's shared lock and
/// by compaction, which holds the exclusive lock.
#[derive(Default)]
pub(crate) struct Pins(Mutex<PinTable>);

#[derive(Default)]
struct PinTable {
    /// Maps (main revision, pin number) to the value of `compactions` when the pin was taken.
    pinned: BTreeMap<(i64, u64), u64>,
    next: u64,
    compactions: u64,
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
        let compactions = book.compactions;
        Some(self.add(&mut book, main, compactions))
    }

    /// Pins a revision however many pins are held, and however many compactions follow. For a short read by the member
    /// itself.
    pub fn pin_lasting(self: &Arc<Self>, main: i64) -> Pin {
        self.add(&mut self.0.lock(), main, u64::MAX)
    }

    fn add(self: &Arc<Self>, book: &mut PinTable, main: i64, compactions: u64) -> Pin {
        let key = (main, book.next);
        book.next += 1;
        book.pinned.insert(key, compactions);
        Pin { pins: self.clone(), key }
    }

    /// Counts a compaction and invalidates pins that have outlived more than `COMPACTIONS_MAX` compactions.
    pub fn compacted(&self) {
        let mut book = self.0.lock();
        book.compactions += 1;
        let oldest = book.compactions.saturating_sub(COMPACTIONS_MAX);
        book.pinned.retain(|_, taken| *taken >= oldest);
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
    fn a_pin_holds_until_dropped_or_too_old() {
        let pins = Arc::new(Pins::default());
        let (old, new) = (pins.pin(3).expect("room"), pins.pin(5).expect("room"));
        assert_eq!(pins.lowest(), Some(3));
        drop(old);
        assert_eq!(pins.lowest(), Some(5));
        pins.compacted();
        pins.compacted();
        assert!(new.holds());
        pins.compacted();
        assert!(!new.holds());
        assert_eq!(pins.lowest(), None);
    }

    #[test]
    fn lasting_pin_ends_only_with_the_store() {
        let pins = Arc::new(Pins::default());
        let pin = pins.pin_lasting(3);
        (0..=2 * COMPACTIONS_MAX).for_each(|_| pins.compacted());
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
