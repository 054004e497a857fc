//! The latency of synced writes without any server: a lower bound for all servers.

use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

/// The pause between two syncs of [`longest_sync_during`]: short against a stall, and little load for the disk.
const PROBE_PAUSE: Duration = Duration::from_millis(10);

/// The disk is calm after a window of this length without a slower sync than [`CALM_SYNC_MAX`].
const CALM_WINDOW: Duration = Duration::from_secs(5);
const CALM_SYNC_MAX: Duration = Duration::from_millis(30);
const CALM_WINDOWS_MAX: usize = 12;

/// Runs `work`, and also returns the longest time that this process needed to sync one block meanwhile. No server can
/// acknowledge a write sooner.
///
/// # Errors
/// When the disk cannot be written.
pub fn longest_sync_during<T>(
    directory: &Path,
    work: impl FnOnce() -> T,
) -> io::Result<(T, Duration)> {
    let write = block_writer(directory)?;
    let (running, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        let probe = scope.spawn(move || {
            let mut longest = Duration::ZERO;
            while ended.recv_timeout(PROBE_PAUSE) == Err(RecvTimeoutError::Timeout) {
                let begin = Instant::now();
                write()?;
                longest = longest.max(begin.elapsed());
            }
            Ok(longest)
        });
        let outcome = work();
        drop(running);
        probe.join().expect("the thread does not panic").map(|longest| (outcome, longest))
    })
}

/// Waits, for a minute at most, until earlier work no longer delays syncs. Deleting gigabytes can do so for many seconds.
///
/// # Errors
/// When the disk cannot be written.
pub fn wait_until_calm(directory: &Path) -> io::Result<()> {
    rustix::fs::sync();
    for _ in 0..CALM_WINDOWS_MAX {
        if longest_sync_during(directory, || sleep(CALM_WINDOW))?.1 <= CALM_SYNC_MAX {
            break;
        }
    }
    Ok(())
}

/// Returns a function that overwrites and syncs one block of a temporary file.
fn block_writer(directory: &Path) -> io::Result<impl Fn() -> io::Result<()> + use<>> {
    let file = tempfile::tempfile_in(directory)?;
    let write = move || file.write_all_at(&[0x5a; 4096], 0).and_then(|()| file.sync_data());
    write().map(|()| write)
}
