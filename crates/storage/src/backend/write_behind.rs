//! Fsyncs a large new file while it is being written.

use std::fs::File;
use std::io;
use std::path::Path;
use std::thread::JoinHandle;

/// Bytes that one fsync covers. The raft logs on the same disk wait for about as much I/O.
const SYNC_BYTES: usize = 8 << 20;

/// Overlaps writing with fsyncs, and keeps at most twice [`SYNC_BYTES`] unsynced.
#[derive(Default)]
pub(crate) struct WriteBehind {
    unsynced_bytes: usize,
    running: Option<JoinHandle<io::Result<()>>>,
}

impl WriteBehind {
    /// Counts bytes that were written to `path`. Blocks if the disk has fallen behind.
    pub fn wrote(&mut self, path: &Path, bytes: usize) -> io::Result<()> {
        self.unsynced_bytes += bytes;
        if self.unsynced_bytes < SYNC_BYTES {
            return Ok(());
        }
        self.wait()?;
        let file = File::open(path)?;
        #[allow(
            clippy::disallowed_methods,
            reason = "the thread changes nothing that a simulation can observe"
        )]
        let thread = std::thread::Builder::new().spawn(move || file.sync_data())?;
        (self.running, self.unsynced_bytes) = (Some(thread), 0);
        Ok(())
    }

    /// Waits for the running fsync. The kernel reports a write error only once, so it must be propagated.
    pub fn wait(&mut self) -> io::Result<()> {
        let running = self.running.take();
        running.map_or(Ok(()), |running| running.join().expect("the fsync thread does not panic"))
    }
}
