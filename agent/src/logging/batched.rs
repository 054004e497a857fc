//! A log for a line per request. Lines collect in a bounded buffer, and one thread writes them in batches, so that a
//! line costs neither a wake-up nor a system call.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use std::{io, mem, thread};

use parking_lot::{Condvar, Mutex};
use tokio::sync::watch;
use tracing::Level;

use super::journald::Journal;
use super::rotation::RotatingFile;
use super::sink::{Line, Sink, Stream};
use crate::config::{LogOutput, LogRotation};

/// Bytes that wait for the sink: about a second of lines at the highest write rate.
const PENDING_BYTES_MAX: usize = 16 << 20;

/// The capacity that the buffers keep after a burst, and the largest write to a file.
const BATCH_BYTES: usize = 256 << 10;

/// The largest write that a pipe does not interleave with other writers' lines (`PIPE_BUF`).
const PIPE_BATCH_BYTES: usize = 4096;

/// How long the first line of a batch waits for more.
const LINGER: Duration = Duration::from_millis(10);

/// How often the report of dropped lines is tried again while nothing else is logged.
const REPORT_RETRY: Duration = Duration::from_secs(1);

/// The longest wait of [`BatchedLog::flush`].
const FLUSH_MAX: Duration = Duration::from_secs(1);

/// Builds the line that reports a number of dropped lines.
type DroppedLine = Box<dyn Fn(u64) -> Vec<u8> + Send>;

/// The end that lines are put into. The writer thread exits after this value is dropped.
pub struct BatchedLog {
    shared: Arc<Shared>,
    /// The number of lines that the writer has taken and tried to write.
    handled: watch::Receiver<u64>,
}

#[derive(Default)]
struct Shared {
    pending: Mutex<Pending>,
    wake: Condvar,
    dropped: AtomicU64,
}

#[derive(Default)]
struct Pending {
    text: Vec<u8>,
    /// All lines that were ever accepted.
    accepted: u64,
    is_closed: bool,
}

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
            LogOutput::File(path) => match open_private(path)? {
                file if file.metadata()?.is_file() => {
                    (Box::new(RotatingFile::open(path, rotation)?), BATCH_BYTES)
                }
                device => (Box::new(Stream(device)), PIPE_BATCH_BYTES),
            },
        };
        Self::start(sink, batch_bytes, Box::new(dropped_line))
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
            LogOutput::File(path) => open_private(path).and_then(|_| std::fs::remove_file(path)),
        }
    }

    fn start(
        sink: Box<dyn Sink>,
        batch_bytes: usize,
        dropped_line: DroppedLine,
    ) -> io::Result<Self> {
        let shared = Arc::<Shared>::default();
        let (progress, handled) = watch::channel(0);
        let writer = Writer {
            shared: shared.clone(),
            sink,
            batch_bytes,
            dropped_line,
            reported: 0,
            has_failed: false,
        };
        thread::Builder::new().name("log-batches".into()).spawn(move || writer.run(&progress))?;
        Ok(Self { shared, handled })
    }

    /// Queues one line, which ends with its only line feed. Drops and counts the line if the sink is too far behind.
    pub fn push(&self, line: &[u8]) {
        let mut pending = self.shared.pending.lock();
        if pending.text.len() + line.len() > PENDING_BYTES_MAX {
            self.shared.dropped.fetch_add(1, Relaxed);
            return;
        }
        if pending.text.is_empty() {
            self.shared.wake.notify_one();
        }
        pending.text.extend_from_slice(line);
        pending.accepted += 1;
    }

    /// Lines that were dropped so far, because the sink was too slow or failed.
    pub fn dropped_total(&self) -> u64 {
        self.shared.dropped.load(Relaxed)
    }

    /// Waits until the lines queued so far are written, for a second at most.
    pub async fn flush(&self) {
        let accepted = self.shared.pending.lock().accepted;
        let mut handled = self.handled.clone();
        let _ = tokio::time::timeout(FLUSH_MAX, handled.wait_for(|lines| *lines >= accepted)).await;
    }
}

impl Drop for BatchedLog {
    fn drop(&mut self) {
        self.shared.pending.lock().is_closed = true;
        self.shared.wake.notify_one();
    }
}

fn open_private(path: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).append(true).mode(0o600).open(path)
}

struct Writer {
    shared: Arc<Shared>,
    sink: Box<dyn Sink>,
    /// A write holds as many whole lines as fit, and at least one.
    batch_bytes: usize,
    dropped_line: DroppedLine,
    reported: u64,
    /// The last write failed, and may have left half a line.
    has_failed: bool,
}

impl Writer {
    fn run(mut self, progress: &watch::Sender<u64>) {
        let mut text = Vec::new();
        loop {
            self.wait();
            thread::sleep(LINGER);
            let (accepted, is_closed) = {
                let mut pending = self.shared.pending.lock();
                mem::swap(&mut pending.text, &mut text);
                (pending.accepted, pending.is_closed)
            };
            self.write_lines(&text);
            self.report();
            progress.send_replace(accepted);
            if is_closed {
                return;
            }
            text.clear();
            text.shrink_to(BATCH_BYTES);
        }
    }

    fn wait(&self) {
        let mut pending = self.shared.pending.lock();
        if !pending.text.is_empty() || pending.is_closed {
            return;
        }
        if self.shared.dropped.load(Relaxed) > self.reported {
            self.shared.wake.wait_for(&mut pending, REPORT_RETRY);
        } else {
            self.shared.wake.wait(&mut pending);
        }
    }

    fn write_lines(&mut self, mut text: &[u8]) {
        let is_end = |byte: &u8| *byte == b'\n';
        while !text.is_empty() {
            let fitting = &text[..text.len().min(self.batch_bytes)];
            let end = fitting.iter().rposition(is_end).or_else(|| text.iter().position(is_end));
            let (batch, rest) = text.split_at(end.map_or(text.len(), |end| end + 1));
            if !self.write(batch) {
                let lines = batch.iter().copied().filter(is_end).count();
                self.shared.dropped.fetch_add(lines as u64, Relaxed);
            }
            text = rest;
        }
    }

    /// Returns whether the sink took the text.
    fn write(&mut self, text: &[u8]) -> bool {
        let text = if self.has_failed { [&b"\n"[..], text].concat().into() } else { text.into() };
        let outcome = self.sink.write(&Line { level: Level::INFO, text });
        if let (Err(error), false) = (&outcome, self.has_failed) {
            tracing::error!(%error, "cannot write the audit log; check its free space and permissions");
        }
        self.has_failed = outcome.is_err();
        outcome.is_ok()
    }

    fn report(&mut self) {
        let dropped = self.shared.dropped.load(Relaxed);
        if dropped > self.reported && self.write(&(self.dropped_line)(dropped - self.reported)) {
            self.reported = dropped;
        }
        if let Some(error) = self.sink.sink_error() {
            tracing::warn!(
                error,
                "cannot compress or delete old audit log files; check the directory's free space and permissions"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

    use super::*;

    /// Blocks in every write until the test takes the text. Fails if the text is `fail`.
    struct Rendezvous(SyncSender<Vec<u8>>);

    impl Sink for Rendezvous {
        fn write(&mut self, line: &Line) -> io::Result<()> {
            self.0.send(line.text.to_vec()).map_err(io::Error::other)?;
            if *line.text == *b"fail\n" { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
        }
    }

    fn dropped_line(dropped: u64) -> Vec<u8> {
        format!("dropped {dropped}\n").into()
    }

    fn stalled() -> (BatchedLog, Receiver<Vec<u8>>) {
        let (sender, written) = sync_channel(0);
        (
            BatchedLog::start(Box::new(Rendezvous(sender)), 0, Box::new(dropped_line)).unwrap(),
            written,
        )
    }

    #[test]
    fn stalled_sink_drops_lines_and_the_log_says_how_many() {
        let (log, written) = stalled();
        let line = [vec![b'x'; (1 << 20) - 1], vec![b'\n']].concat();
        (0..40).for_each(|_| log.push(&line));
        let dropped = log.dropped_total();
        assert!(dropped >= 8, "one buffer is being written and one waits: {dropped}");
        drop(log);
        let (lines, reports): (Vec<_>, Vec<_>) = written.iter().partition(|text| *text == line);
        assert_eq!(lines.len() as u64, 40 - dropped);
        assert_eq!(reports, [dropped_line(dropped)]);
    }

    #[test]
    fn failed_write_is_counted_and_does_not_damage_the_next_line() {
        let (log, written) = stalled();
        log.push(b"fail\n");
        drop(log);
        assert_eq!(written.iter().collect::<Vec<_>>(), [&b"fail\n"[..], b"\ndropped 1\n"]);
    }

    #[tokio::test]
    async fn files_stay_private_across_rotation() {
        let directory = tempfile::tempdir().unwrap();
        let output = LogOutput::File(directory.path().join("audit.log"));
        let rotation =
            LogRotation { file_bytes_max: 4, days_max: None, files_max: None, compress: false };
        let log = BatchedLog::open(&output, rotation, dropped_line).unwrap();
        for (number, line) in [(1, b"one\n"), (2, b"two\n")] {
            log.push(line);
            log.handled.clone().wait_for(|lines| *lines == number).await.unwrap();
        }
        let files = std::fs::read_dir(directory.path()).unwrap();
        let modes =
            files.map(|file| file.unwrap().metadata().unwrap().permissions().mode() & 0o777);
        assert_eq!(modes.collect::<Vec<_>>(), [0o600, 0o600]);
    }
}
