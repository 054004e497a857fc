//! A thread that reloads certificate files when they change.

use std::fmt;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

use crate::watch::{ExpiryWarning, PollResult, Watched};
use crate::{Client, Error, Server};

/// Interval between polls of the files.
pub const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// The result of a successful reload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reloaded {
    /// The content is what was loaded already.
    Unchanged,
    /// The files changed; new handshakes use the new contents.
    Changed,
}

/// A server or client whose files are watched.
#[derive(Debug, Clone)]
pub enum Side {
    /// A TLS server.
    Server(Server),
    /// A TLS client.
    Client(Client),
}

/// Watches the files of servers and clients. It polls, because change notifications do not work on every file system
/// that certificates are mounted from. After a drop the thread exits within one poll; it is not joined, since a file
/// system may hang.
pub struct Reloader {
    /// Reload requests. The capacity is one: a second immediate reload would find nothing new.
    orders: SyncSender<()>,
    last: Arc<Mutex<LastPoll>>,
}

/// The result of the last completed poll.
#[derive(Debug, Default)]
struct LastPoll {
    began: Option<SystemTime>,
    problems: Vec<Error>,
}

impl fmt::Debug for Reloader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloader").field("last", &self.last).finish_non_exhaustive()
    }
}

impl Reloader {
    /// Starts the thread, which polls immediately and then every `interval` (usually [`RELOAD_INTERVAL`]). A reload
    /// error is logged once, and the loaded certificates stay in use. Expiry is logged once at each stage: within 30
    /// days, within 7 days, and expired.
    ///
    /// # Errors
    ///
    /// [`Error::Options`] if the thread cannot be spawned.
    pub fn start(sides: Vec<Side>, interval: Duration) -> Result<Self, Error> {
        let (orders, ordered) = sync_channel(1);
        let last = Arc::new(Mutex::new(LastPoll::default()));
        let watched: Vec<_> = sides.into_iter().map(Watched::new).collect();
        let reported = Arc::clone(&last);
        thread::Builder::new()
            .name("tls-reload".to_owned())
            .spawn(move || watch(watched, interval, &ordered, &reported))
            .map_err(|error| {
                Error::Options(format!("cannot start the certificate reload thread: {error}"))
            })?;
        Ok(Self { orders, last })
    }

    /// Requests an immediate reload, whether or not the files changed. Does not wait.
    pub fn poll_now(&self) {
        // A full channel means a reload is already pending. It cannot be disconnected: the thread outlives `self`.
        let _ = self.orders.try_send(());
    }

    /// The errors of the last poll, at most one per server or client.
    pub fn problems(&self) -> Vec<Error> {
        self.last.lock().problems.clone()
    }

    /// The start time of the last completed poll: the files' contents at that time are either in use or reported as a
    /// problem. `None` until the first poll completes.
    pub fn polled_at(&self) -> Option<SystemTime> {
        self.last.lock().began
    }
}

fn watch(
    mut watched: Vec<Watched>,
    interval: Duration,
    ordered: &Receiver<()>,
    last: &Mutex<LastPoll>,
) {
    // Force the first reload: the files may have been replaced since they were first loaded.
    let mut is_ordered = true;
    loop {
        let began = SystemTime::now();
        watched.iter_mut().for_each(|side| report(side, is_ordered, seconds(began)));
        let problems = watched.iter().filter_map(Watched::problem).cloned().collect();
        *last.lock() = LastPoll { began: Some(began), problems };
        is_ordered = match ordered.recv_timeout(interval) {
            Ok(()) => true,
            Err(RecvTimeoutError::Timeout) => false,
            Err(RecvTimeoutError::Disconnected) => return,
        };
    }
}

fn report(side: &mut Watched, is_ordered: bool, now: i64) {
    let files = side.shown();
    match side.look(is_ordered) {
        PollResult::Nothing => {}
        PollResult::Changed => {
            tracing::info!(%files, "certificates replaced; new connections use them")
        }
        PollResult::Usable => tracing::info!(%files, "certificate files are valid again"),
        PollResult::Problem(why) => {
            tracing::warn!(%why, "certificates not reloaded; the previous certificates stay in use");
        }
    }
    side.log_suppressed();
    for ExpiryWarning { whose, standing, end } in side.expiry_warnings(now) {
        tracing::warn!(%files, whose, ?standing, not_after = end, "certificate expires soon or has expired; replace the file");
    }
}

/// Seconds since the Unix epoch.
fn seconds(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
