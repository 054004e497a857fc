//! The latency of synced writes without any server: a lower bound for all servers.

use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde::Serialize;

/// The disk's latency, measured from when a write was due until it was synced.
#[derive(Clone, Debug, Serialize)]
pub struct DiskBaseline {
    pub per_s: u64,
    pub p999_us: u128,
    pub max_us: u128,
}

impl DiskBaseline {
    /// Writes one block over and over; all writes that are due share a sync.
    ///
    /// # Errors
    /// When the disk cannot be written.
    pub fn measure(directory: &Path, per_s: u64, window: Duration) -> io::Result<Self> {
        let file = tempfile::tempfile_in(directory)?;
        let write = || file.write_all_at(&[0x5a; 4096], 0).and_then(|()| file.sync_data());
        write()?;
        let (mut due, mut waits) = (Instant::now(), Vec::new());
        let end = due + window;
        while due <= end {
            if let Some(early) = due.checked_duration_since(Instant::now()) {
                sleep(early);
                // As in the load generator, oversleeping does not count as latency.
                due = Instant::now();
            }
            let begin = Instant::now();
            write()?;
            while due <= begin {
                waits.push(due.elapsed().as_micros());
                due += Duration::from_nanos(1_000_000_000 / per_s);
            }
        }
        waits.sort_unstable();
        Ok(Self { per_s, p999_us: waits[waits.len() * 999 / 1000], max_us: waits[waits.len() - 1] })
    }
}
