//! A sink behind a bounded buffer and a thread of its own: the writer of both the process's log and the audit log.
//!
//! The thread swaps the buffer for an empty one and writes without the lock, so a stalled sink never blocks a caller.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};
use std::{io, mem, thread};

use parking_lot::{Condvar, Mutex};
use tracing::Level;

use super::sink::{Line, Sink};

/// The capacity that the buffers keep after a burst.
const KEPT_BYTES: usize = 256 << 10;
const KEPT_LINES: usize = 1024;

/// How often the report of dropped lines is tried again while nothing else is logged.
const REPORT_RETRY: Duration = Duration::from_secs(1);

/// How a queue buffers and writes its lines.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueueOptions {
    pub(super) thread_name: &'static str,
    /// Lines that wait for the sink, besides those that the thread is writing.
    pub(super) lines_max: usize,
    /// How long the first line waits for more.
    pub(super) linger: Duration,
    /// A write holds as many whole lines as fit, and at least one. It has the level of its first line.
    pub(super) batch_bytes: usize,
}

/// A problem of the queue or its sink.
pub(super) enum Problem {
    /// This many lines were dropped since the last report.
    Dropped(u64),
    /// The first of consecutive failed writes.
    WriteFailed(io::Error),
    /// Rotated files could not be compressed or deleted.
    CleanupFailed(String),
}

/// Reports a problem elsewhere, or returns the line that reports it in the queue's own sink. Runs on the queue's thread.
pub(super) type Reporter = Box<dyn Fn(Problem) -> Option<(Level, Vec<u8>)> + Send>;

/// The end that lines are put into. Once it is dropped, its thread writes the remaining lines and exits.
pub(super) struct Queue {
    shared: Arc<Shared>,
    lines_max: usize,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    /// Wakes the thread for the first pending line, and to exit.
    wake: Condvar,
    /// Wakes flushes when `State::handled` has grown.
    progress: Condvar,
    /// Relaxed ordering is enough: this counter synchronizes nothing.
    dropped: AtomicU64,
}

#[derive(Default)]
struct State {
    pending: Buffer,
    /// All lines that were ever accepted.
    accepted: u64,
    /// The accepted lines that the thread has written or failed to write.
    handled: u64,
    is_closed: bool,
}

#[derive(Default)]
struct Buffer {
    text: Vec<u8>,
    /// Each line's level and the offset of its end in `text`.
    lines: Vec<(Level, usize)>,
}

impl Queue {
    /// Starts the thread that writes.
    pub(super) fn start(
        sink: Box<dyn Sink>,
        options: QueueOptions,
        reporter: Reporter,
    ) -> io::Result<Self> {
        let shared = Arc::<Shared>::default();
        let writer = Writer {
            shared: shared.clone(),
            sink,
            options,
            reporter,
            reported: 0,
            has_failed: false,
        };
        thread::Builder::new().name(options.thread_name.into()).spawn(move || writer.run())?;
        Ok(Self { shared, lines_max: options.lines_max })
    }

    /// Queues a line, or drops and counts it if the sink is too far behind.
    pub(super) fn push(&self, line: Line<'_>) {
        let mut state = self.shared.state.lock();
        let pending = &mut state.pending;
        let end = pending.text.len() + line.text.len();
        if end > host::memory::Buffer::LogLines.bytes() || pending.lines.len() >= self.lines_max {
            self.shared.dropped.fetch_add(1, Relaxed);
            return;
        }
        if pending.lines.is_empty() {
            self.shared.wake.notify_one();
        }
        pending.text.extend_from_slice(line.text);
        pending.lines.push((line.level, end));
        state.accepted += 1;
    }

    /// Lines that were dropped so far, because the sink was too slow or failed.
    pub(super) fn dropped_total(&self) -> u64 {
        self.shared.dropped.load(Relaxed)
    }

    /// Blocks until the lines queued so far are handled; false if the deadline comes first.
    pub(super) fn flush(&self, deadline: Instant) -> bool {
        let mut state = self.shared.state.lock();
        let accepted = state.accepted;
        self.shared.progress.wait_while_until(&mut state, |it| it.handled < accepted, deadline);
        state.handled >= accepted
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.shared.state.lock().is_closed = true;
        self.shared.wake.notify_one();
    }
}

struct Writer {
    shared: Arc<Shared>,
    sink: Box<dyn Sink>,
    options: QueueOptions,
    reporter: Reporter,
    /// The dropped lines that have been reported.
    reported: u64,
    /// The last write failed, and may have left half a line.
    has_failed: bool,
}

impl Writer {
    fn run(mut self) {
        let mut buffer = Buffer::default();
        loop {
            self.wait();
            thread::sleep(self.options.linger);
            let is_closed = {
                let mut state = self.shared.state.lock();
                mem::swap(&mut state.pending, &mut buffer);
                state.is_closed
            };
            self.write_batches(&buffer);
            self.report_pending_problems();
            self.shared.state.lock().handled += buffer.lines.len() as u64;
            self.shared.progress.notify_all();
            if is_closed {
                return;
            }
            buffer.text.clear();
            buffer.text.shrink_to(KEPT_BYTES);
            buffer.lines.clear();
            buffer.lines.shrink_to(KEPT_LINES);
        }
    }

    fn wait(&self) {
        let mut state = self.shared.state.lock();
        if !state.pending.lines.is_empty() || state.is_closed {
            return;
        }
        if self.shared.dropped.load(Relaxed) > self.reported {
            self.shared.wake.wait_for(&mut state, REPORT_RETRY);
        } else {
            self.shared.wake.wait(&mut state);
        }
    }

    fn write_batches(&mut self, buffer: &Buffer) {
        let (mut lines, mut start) = (&buffer.lines[..], 0);
        while let Some(&(level, _)) = lines.first() {
            let fitting = lines.partition_point(|(_, end)| end - start <= self.options.batch_bytes);
            let count = fitting.max(1);
            let (_, end) = lines[count - 1];
            if !self.write(level, &buffer.text[start..end]) {
                self.shared.dropped.fetch_add(count as u64, Relaxed);
            }
            (lines, start) = (&lines[count..], end);
        }
    }

    /// Returns whether the sink took the text.
    fn write(&mut self, level: Level, text: &[u8]) -> bool {
        let separated = self.has_failed.then(|| [&b"\n"[..], text].concat());
        let outcome = self.sink.write(Line { level, text: separated.as_deref().unwrap_or(text) });
        let had_failed = mem::replace(&mut self.has_failed, outcome.is_err());
        let Err(error) = outcome else { return true };
        if !had_failed {
            self.report(Problem::WriteFailed(error));
        }
        false
    }

    fn report_pending_problems(&mut self) {
        let dropped = self.shared.dropped.load(Relaxed);
        if dropped > self.reported && self.report(Problem::Dropped(dropped - self.reported)) {
            self.reported = dropped;
        }
        if let Some(error) = self.sink.sink_error() {
            self.report(Problem::CleanupFailed(error));
        }
    }

    /// Returns false if the report is a line that the sink did not take.
    fn report(&mut self, problem: Problem) -> bool {
        (self.reporter)(problem).is_none_or(|(level, text)| self.write(level, &text))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

    use super::*;

    /// Blocks in every write until the test takes the text. Fails if the text is `fail`.
    struct Rendezvous(SyncSender<Vec<u8>>);

    impl Sink for Rendezvous {
        fn write(&mut self, line: Line<'_>) -> io::Result<()> {
            self.0.send(line.text.to_vec()).map_err(io::Error::other)?;
            if line.text == b"fail\n" { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
        }
    }

    fn dropped_line(dropped: u64) -> Vec<u8> {
        format!("dropped {dropped}\n").into()
    }

    fn stalled(batch_bytes: usize) -> (Queue, Receiver<Vec<u8>>) {
        let (sender, written) = sync_channel(0);
        let options = QueueOptions {
            thread_name: "test",
            lines_max: 100,
            linger: Duration::ZERO,
            batch_bytes,
        };
        let reporter = Box::new(|problem| match problem {
            Problem::Dropped(dropped) => Some((Level::WARN, dropped_line(dropped))),
            Problem::WriteFailed(_) | Problem::CleanupFailed(_) => None,
        });
        (Queue::start(Box::new(Rendezvous(sender)), options, reporter).unwrap(), written)
    }

    fn push(queue: &Queue, text: &[u8]) {
        queue.push(Line { level: Level::INFO, text });
    }

    #[test]
    fn long_lines_are_bounded_by_their_bytes() {
        let (queue, written) = stalled(0);
        let line = [vec![b'x'; (1 << 20) - 1], vec![b'\n']].concat();
        (0..40).for_each(|_| push(&queue, &line));
        let dropped = queue.dropped_total();
        assert!(dropped >= 8, "one buffer is being written and one waits: {dropped}");
        drop(queue);
        let (lines, reports): (Vec<_>, Vec<_>) = written.iter().partition(|text| *text == line);
        assert_eq!(lines.len() as u64, 40 - dropped);
        assert_eq!(reports, [dropped_line(dropped)]);
    }

    #[test]
    fn write_holds_whole_lines_up_to_the_batch_size() {
        let (queue, written) = stalled(4);
        // Fill the buffer in one step, so that the thread takes all lines together.
        queue.shared.state.lock().pending = Buffer {
            text: b"a\nb\nc\nlonger\nd\n".to_vec(),
            lines: [2, 4, 6, 13, 15].map(|end| (Level::INFO, end)).into(),
        };
        drop(queue);
        let expected = ["a\nb\n", "c\n", "longer\n", "d\n"].map(str::as_bytes);
        assert_eq!(written.iter().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn failed_write_is_counted_and_does_not_damage_the_next_line() {
        let (queue, written) = stalled(0);
        push(&queue, b"fail\n");
        drop(queue);
        assert_eq!(written.iter().collect::<Vec<_>>(), [&b"fail\n"[..], b"\ndropped 1\n"]);
    }
}
