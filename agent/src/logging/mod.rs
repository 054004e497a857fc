//! Log lines to their sinks, without ever waiting for one.
//!
//! The logging thread formats a line and puts it into a bounded queue per sink; one thread per sink writes.
//! A stalled sink, such as a full pipe or a hung disk, loses lines but never blocks: excess lines are
//! dropped and counted, and the count is logged once the sink recovers. (etcd waits for its sinks, and has
//! stopped serving because of that: etcd issue 22214.)

mod batched;
mod format;
mod journald;
mod queue;
mod rate_limit;
mod rotation;
mod sink;

use std::fs::OpenOptions;
use std::io;
use std::panic::Location;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use thiserror::Error;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, SubscriberExt};

pub use self::batched::BatchedLog;
pub use self::format::timestamp_now;
use self::journald::Journal;
use self::queue::{Problem, Queue, QueueOptions};
pub use self::rate_limit::Limiter;
use self::rotation::RotatingFile;
use self::sink::{Line, Sink, Stream};
use crate::config::{LogConfig, LogFormat, LogLevel, LogOutput, LogRotation};

/// Verbose dependencies, whose log level is raised by one.
const VERBOSE_CRATES: [&str; 4] = ["h2", "hyper", "hyper_util", "tonic"];

/// openraft logs every attempt to reach an unreachable member, several per second, and logs its own
/// shutdown as an error. The member reports the relevant events once by itself, so openraft's lines are
/// only for debugging.
const CONSENSUS: &str = "openraft";

/// Lines waiting for one sink. At the usual 200 bytes a line that is under a megabyte.
const LINES_MAX: usize = 4096;

/// A log could not be set up.
#[derive(Debug, Error)]
pub enum LogError {
    /// A file cannot be appended to.
    #[error("--log-outputs: cannot open {path}: {error}")]
    Open {
        /// The path of the log output, as configured.
        path: String,
        /// The I/O error from opening the log output.
        error: io::Error,
    },
    /// There is no journal to write to.
    #[error(
        "--log-outputs: cannot connect to the systemd journal: {0}; use stderr or a file instead"
    )]
    Journal(io::Error),
    /// A writer thread could not be spawned.
    #[error("cannot start the log writer thread: {0}")]
    Thread(io::Error),
    /// Something else has taken the process's logger.
    #[error("a logger is already installed")]
    Installed,
}

/// The process's logger, kept for [`dropped_total`].
static INSTALLED: OnceLock<Log> = OnceLock::new();

/// Lines of this process's logger that were dropped so far because a sink did not keep up.
pub fn dropped_total() -> u64 {
    INSTALLED.get().map_or(0, Log::dropped_total)
}

/// Prints one line on stderr, outside of the log, without the passwords of URLs.
pub fn complain(text: impl std::fmt::Display) {
    eprintln!("quorate: {}", client::redact::hide_passwords(&text.to_string()));
}

/// Keeps the sinks' threads; clones share them.
#[derive(Clone)]
pub struct Log {
    queues: Arc<[Queue]>,
}

impl std::fmt::Debug for Log {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Log")
    }
}

impl Log {
    /// Opens the sinks and becomes the logger of this process.
    ///
    /// # Errors
    /// When a file cannot be opened or the process has a logger already.
    pub fn install(config: &LogConfig) -> Result<Self, LogError> {
        let (log, subscriber) = Self::open(config)?;
        tracing::subscriber::set_global_default(subscriber).map_err(|_| LogError::Installed)?;
        // Cannot fail: installing the subscriber above succeeds only once.
        let _ = INSTALLED.set(log.clone());
        Ok(log)
    }

    /// Opens the sinks; the subscriber writes to them.
    fn open(config: &LogConfig) -> Result<(Self, impl Subscriber + Send + Sync), LogError> {
        let queues = config
            .outputs
            .iter()
            .map(|output| {
                let sink = sink(output, config.rotation)?;
                start_queue(sink, config.format).map_err(LogError::Thread)
            })
            .collect::<Result<Vec<_>, _>>()?;
        let log = Self { queues: queues.into() };
        let layer = Lines { format: config.format, log: log.clone() };
        Ok((log, tracing_subscriber::registry().with(layer.with_filter(filter(config.level)))))
    }

    /// Opens the sinks and closes them again: whether [`Log::install`] could. Files that were not there
    /// are not there afterwards.
    ///
    /// # Errors
    /// As [`Log::install`].
    pub fn check(config: &LogConfig) -> Result<(), LogError> {
        for output in &config.outputs {
            let new = match output {
                // A rotated file never fails a start, and opening it would change the existing files.
                LogOutput::File(_) if config.rotation.is_some() => continue,
                LogOutput::File(path) if !path.exists() => Some(path),
                _ => None,
            };
            sink(output, None)?;
            if let Some(path) = new {
                let _ = std::fs::remove_file(path);
            }
        }
        Ok(())
    }

    /// Lines dropped so far because a sink did not keep up.
    pub fn dropped_total(&self) -> u64 {
        self.queues.iter().map(Queue::dropped_total).sum()
    }

    /// Waits until every line logged before is written, at most this long in all. For the end of
    /// the process: a stalled sink must not keep it from ending.
    ///
    /// Returns whether everything was written.
    pub fn flush(&self, limit: Duration) -> bool {
        let deadline = std::time::Instant::now() + limit;
        self.queues.iter().all(|queue| queue.flush(deadline))
    }
}

/// Lines are written at once, because a panic aborts the process, and one by one, because each has its own level.
fn start_queue(sink: Box<dyn Sink>, format: LogFormat) -> io::Result<Queue> {
    let options = QueueOptions {
        thread_name: "log",
        lines_max: LINES_MAX,
        linger: Duration::ZERO,
        batch_bytes: 0,
    };
    Queue::start(sink, options, Box::new(move |problem| report(format, problem)))
}

fn sink(output: &LogOutput, rotation: Option<LogRotation>) -> Result<Box<dyn Sink>, LogError> {
    Ok(match output {
        LogOutput::Stderr => Box::new(Stream(io::stderr())),
        LogOutput::Stdout => Box::new(Stream(io::stdout())),
        LogOutput::Journal => Box::new(Journal::open().map_err(LogError::Journal)?),
        LogOutput::File(path) => {
            let failed = |error| LogError::Open { path: path.display().to_string(), error };
            match rotation {
                Some(rotation) => rotating(path, rotation).unwrap_or_else(|error| {
                    eprintln!("quorate: {}; logging to stderr instead", failed(error));
                    Box::new(Stream(io::stderr()))
                }),
                None => {
                    let file = OpenOptions::new().create(true).append(true).open(path);
                    Box::new(Stream(file.map_err(failed)?))
                }
            }
        }
    })
}

/// Opens a rotated log file. As in etcd, its directory is created, and the member starts even if that fails.
fn rotating(path: &Path, rotation: LogRotation) -> io::Result<Box<dyn Sink>> {
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory)?;
    }
    Ok(Box::new(RotatingFile::open(path, rotation)?))
}

fn filter(level: LogLevel) -> Targets {
    let (own, chatty) = match level {
        LogLevel::Debug => (LevelFilter::DEBUG, LevelFilter::INFO),
        LogLevel::Info => (LevelFilter::INFO, LevelFilter::WARN),
        LogLevel::Warn => (LevelFilter::WARN, LevelFilter::ERROR),
        LogLevel::Error => (LevelFilter::ERROR, LevelFilter::ERROR),
    };
    let consensus = if own == LevelFilter::DEBUG { LevelFilter::INFO } else { LevelFilter::OFF };
    let targets = Targets::new().with_default(own).with_target(CONSENSUS, consensus);
    targets.with_targets(VERBOSE_CRATES.map(|target| (target, chatty)))
}

/// The layer that makes lines of events.
struct Lines {
    format: LogFormat,
    log: Log,
}

impl<S: Subscriber> Layer<S> for Lines {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let text = format::of_event(event, self.format);
        let line = Line { level: *event.metadata().level(), text: &text };
        for queue in self.log.queues.iter() {
            queue.push(line);
        }
    }
}

/// The warning that a queue writes about its own problem.
#[track_caller]
fn report(format: LogFormat, problem: Problem) -> Option<(Level, Vec<u8>)> {
    let (message, field) = match problem {
        Problem::Dropped(dropped) => (
            "log lines were dropped because this output did not keep up",
            ("dropped", dropped.into()),
        ),
        Problem::CleanupFailed(error) => (
            "cannot compress or delete old log files; check the log directory's free space and permissions",
            ("error", error.into()),
        ),
        // A log that cannot be written has nowhere to say so; the count is in the metrics.
        Problem::WriteFailed(_) => return None,
    };
    Some((Level::WARN, format::of_text(format, "warn", Location::caller(), message, &[field])))
}

#[cfg(test)]
mod tests;
