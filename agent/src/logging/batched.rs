//! The output of the audit log, which has a line per request. Its queue writes in batches, so that a line costs neither
//! a wake-up nor a system call.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tracing::Level;

use super::journald::Journal;
use super::queue::{Problem, Queue, QueueOptions};
use super::rotation::RotatingFile;
use super::sink::{Line, Sink, Stream};
use crate::config::{LogOutput, LogRotation};

/// The largest write to a file.
const BATCH_BYTES: usize = 256 << 10;

/// The largest write that a pipe does not interleave with other writers' lines (`PIPE_BUF`).
const PIPE_BATCH_BYTES: usize = 4096;

/// How long the first line of a batch waits for more.
const LINGER: Duration = Duration::from_millis(10);

/// The longest wait of [`BatchedLog::flush`].
const FLUSH_MAX: Duration = Duration::from_secs(1);

/// The end that lines are put into. The writer thread exits after this value is dropped.
pub struct BatchedLog(Arc<Queue>);

impl BatchedLog {
    /// Opens the output. A new file is readable only by its owner, and only a regular file is rotated.
    ///
    /// # Errors
    /// When the output cannot be opened or the thread cannot be started.
    pub fn open(
        output: &LogOutput,
        rotation: LogRotation,
        dropped_line: impl Fn(u64) -> Vec<u8> + Send + 'static,
    ) -> io::Result<Self> {
        let (sink, batch_bytes): (Box<dyn Sink>, _) = match output {
            LogOutput::Stderr => (Box::new(Stream(io::stderr())), PIPE_BATCH_BYTES),
            LogOutput::Stdout => (Box::new(Stream(io::stdout())), PIPE_BATCH_BYTES),
            LogOutput::Journal => (Box::new(Journal::open()?), 0),
            LogOutput::File(path) => match open_private(path) {
                Err(error) if is_disk_full(&error) => (
                    Box::new(PendingFile { path: path.clone(), rotation, file: None }),
                    BATCH_BYTES,
                ),
                Err(error) => return Err(error),
                Ok(file) if file.metadata()?.is_file() => {
                    (Box::new(RotatingFile::open(path, rotation)?), BATCH_BYTES)
                }
                Ok(device) => (Box::new(Stream(device)), PIPE_BATCH_BYTES),
            },
        };
        // Only the queue's limit in bytes applies.
        let lines_max = usize::MAX;
        let options =
            QueueOptions { thread_name: "log-batches", lines_max, linger: LINGER, batch_bytes };
        let reporter = Box::new(move |problem| report(problem, &dropped_line));
        Ok(Self(Arc::new(Queue::start(sink, options, reporter)?)))
    }

    /// Checks that [`Self::open`] would succeed, and leaves no new file behind.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn check(output: &LogOutput) -> io::Result<()> {
        match output {
            LogOutput::Stderr | LogOutput::Stdout => Ok(()),
            LogOutput::Journal => Journal::open().map(drop),
            LogOutput::File(path) if path.symlink_metadata().is_ok() => {
                open_private(path).map(drop)
            }
            LogOutput::File(path) => {
                let directory = linux::files::directory_of(path);
                let is_new = !directory.exists();
                match open_private(path) {
                    Err(error) if is_disk_full(&error) => return Ok(()),
                    opened => opened.and_then(|_| std::fs::remove_file(path))?,
                }
                if is_new { std::fs::remove_dir(directory) } else { Ok(()) }
            }
        }
    }

    /// Queues one line, which ends with its only line feed. Drops and counts the line if the sink is too far behind.
    pub fn push(&self, line: &[u8]) {
        self.0.push(Line { level: Level::INFO, text: line });
    }

    /// Lines that were dropped so far, because the sink was too slow or failed.
    pub fn dropped_total(&self) -> u64 {
        self.0.dropped_total()
    }

    /// Waits until the lines queued so far are written, for a second at most.
    pub async fn flush(&self) {
        let (queue, deadline) = (self.0.clone(), Instant::now() + FLUSH_MAX);
        let flushing = host::task::spawn_blocking(move || queue.flush(deadline));
        // The timeout also covers the wait for a blocking thread.
        let _ = tokio::time::timeout(FLUSH_MAX, flushing).await;
    }
}

/// A file that a full disk has kept from being created. The member starts without it, and each write tries again.
struct PendingFile {
    path: PathBuf,
    rotation: LogRotation,
    file: Option<RotatingFile>,
}

impl Sink for PendingFile {
    fn write(&mut self, line: Line<'_>) -> io::Result<()> {
        if let Some(file) = &mut self.file {
            return file.write(line);
        }
        open_private(&self.path)?;
        self.file.insert(RotatingFile::open(&self.path, self.rotation)?).write(line)
    }

    fn sink_error(&mut self) -> Option<String> {
        self.file.as_mut()?.sink_error()
    }
}

fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Creates the file's directory too, but no further parents: those may be on a disk that is not mounted.
fn open_private(path: &Path) -> io::Result<File> {
    match std::fs::DirBuilder::new().mode(0o700).create(linux::files::directory_of(path)) {
        Err(error) if !linux::files::directory_of(path).exists() => return Err(error),
        _ => {}
    }
    OpenOptions::new().create(true).append(true).mode(0o600).open(path)
}

/// A gap is recorded in the audit log itself, and errors go to the process's log.
fn report(problem: Problem, dropped_line: impl Fn(u64) -> Vec<u8>) -> Option<(Level, Vec<u8>)> {
    match problem {
        Problem::Dropped(dropped) => return Some((Level::INFO, dropped_line(dropped))),
        Problem::WriteFailed(error) => {
            tracing::error!(%error, "cannot write the audit log; check its free space and permissions");
        }
        Problem::CleanupFailed(error) => tracing::warn!(
            error,
            "cannot compress or delete old audit log files; check the directory's free space and permissions"
        ),
    }
    None
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn start_creates_one_missing_directory_and_a_check_leaves_none() {
        let directory = tempfile::tempdir().unwrap();
        let output = |path| LogOutput::File(directory.path().join(path));
        BatchedLog::check(&output("new/audit.log")).unwrap();
        assert!(!directory.path().join("new").exists());
        BatchedLog::check(&output("unmounted/new/audit.log")).unwrap_err();
        open_private(&directory.path().join("new/audit.log")).unwrap();
    }

    #[test]
    fn files_stay_private_across_rotation() {
        let directory = tempfile::tempdir().unwrap();
        let output = LogOutput::File(directory.path().join("audit.log"));
        let rotation = LogRotation {
            file_bytes_max: 4,
            days_max: None,
            files_max: None,
            compress: false,
            fits_disk: false,
        };
        let log = BatchedLog::open(&output, rotation, |_| Vec::new()).unwrap();
        for line in [b"one\n", b"two\n"] {
            log.push(line);
            assert!(log.0.flush(Instant::now() + Duration::from_secs(20)));
        }
        let files = std::fs::read_dir(directory.path()).unwrap();
        let modes =
            files.map(|file| file.unwrap().metadata().unwrap().permissions().mode() & 0o777);
        assert_eq!(modes.collect::<Vec<_>>(), [0o600, 0o600]);
    }
}
