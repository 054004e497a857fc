//! Threads that only spin, like another program that competes for the cores.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

/// Spins until it is dropped.
pub struct BusyCores {
    is_stopped: Arc<AtomicBool>,
}

impl BusyCores {
    /// Starts this many threads, at the same priority as the servers.
    pub fn start(threads: u16) -> Self {
        let is_stopped = Arc::new(AtomicBool::new(false));
        for _ in 0..threads {
            let is_stopped = Arc::clone(&is_stopped);
            // Without `spin_loop`, whose PAUSE instruction lets a hypervisor give the core away.
            #[allow(clippy::missing_spin_loop)]
            thread::spawn(move || while !is_stopped.load(Ordering::Relaxed) {});
        }
        Self { is_stopped }
    }
}

impl Drop for BusyCores {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }
}
