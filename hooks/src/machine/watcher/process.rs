//! `quorate-charm watch`: the watcher's process. It reads only its unit's record and its own member's status.
//!
//! Juju runs a waiting `juju-exec` before every pending hook. So the watcher has one command under way at most, and
//! queues the next only after seconds in which the unit ran nothing. A pending hook starts in that gap, and usually
//! does the work that the watcher was about to ask for.

use std::fs::{self, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use juju::UnitName;

use super::{WatchRecord, open_hook_lock};
use crate::machine::agent;
use crate::machine::host::Host;
use crate::machine::unit::WATCHER_VARIABLE;
use crate::model::error::FileError;
use crate::model::paths::Paths;
use crate::model::watch::{MemberSummary, Readiness};

/// The interval between two looks at the record and the member.
const TICK: Duration = Duration::from_secs(1);

/// The interval between two requests to a member that was healthy at the last one.
const HEALTHY_POLL: Duration = Duration::from_secs(5);

/// How long the unit must be idle before a deadline or good news gets a hook.
const GAP: Duration = Duration::from_secs(2);

/// How long bad news must last. Another member's restart and an election end sooner.
const BAD_NEWS_MIN: Duration = Duration::from_secs(10);

/// The pause after a failed `juju-exec`. It is repeated for as long as the unit lives, because Juju runs no hook when its
/// agent or its controller returns.
const RETRY_PAUSE: Duration = Duration::from_secs(15);

/// Timeout of `juju-exec`. It outlasts the longest action, because Juju keeps the command of a killed caller queued.
const EXEC_MAX: Duration = Duration::from_secs(6 * 3600);

/// Watches `unit` until Juju replaces or deletes the program in directory `charm`. `root` is the machine's root directory.
pub fn watch(host: &(dyn Host + 'static), unit: &UnitName, charm: &Path, root: &Path) {
    let paths = Paths::new(root, charm, &unit.member_name());
    let Some(program) = identity(&paths.program()) else { return };
    let mut watcher =
        Process { host, unit, paths, cause: None, has_failed: false, next_poll: Duration::ZERO };
    while identity(&watcher.paths.program()) == Some(program) {
        if let Err(error) = watcher.tick() {
            eprintln!("{error}");
            host.sleep(RETRY_PAUSE);
        }
        host.sleep(TICK);
    }
}

/// The inode and the modification time of a file.
fn identity(path: &Path) -> Option<(u64, i64)> {
    let metadata = fs::metadata(path).ok()?;
    Some((metadata.ino(), metadata.mtime()))
}

/// Why the unit needs a hook.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Cause {
    /// The last run may have written the record, although Juju refused its commit.
    LastRunFailed,
    Deadline,
    GoodNews(MemberSummary),
    BadNews(MemberSummary),
}

impl Cause {
    fn of_member(seen: &MemberSummary, current: MemberSummary) -> Option<Self> {
        if current == *seen {
            return None;
        }
        if current.readiness == Readiness::Healthy || current.readiness > seen.readiness {
            return Some(Self::GoodNews(current));
        }
        Some(Self::BadNews(current))
    }

    /// Bad news may keep changing, as that of a member that crashes again and again.
    fn continues(&self, previous: &Self) -> bool {
        self == previous || matches!((self, previous), (Self::BadNews(_), Self::BadNews(_)))
    }

    /// How long the cause must continue, while no hook runs.
    fn delay(&self) -> Duration {
        match self {
            Self::LastRunFailed => RETRY_PAUSE,
            Self::Deadline | Self::GoodNews(_) => GAP,
            Self::BadNews(_) => BAD_NEWS_MIN,
        }
    }

    fn text(&self) -> &'static str {
        match self {
            Self::LastRunFailed => "the last run failed",
            Self::Deadline => "a deadline is due",
            Self::GoodNews(_) | Self::BadNews(_) => "the member's status has changed",
        }
    }
}

/// The watcher's state. Times are those of [`Host::elapsed`].
struct Process<'a> {
    host: &'a (dyn Host + 'static),
    unit: &'a UnitName,
    paths: Paths,
    /// The cause at the last tick, and since when it has held.
    cause: Option<(Cause, Duration)>,
    has_failed: bool,
    /// The member gets no request before this time.
    next_poll: Duration,
}

impl Process<'_> {
    fn tick(&mut self) -> Result<(), FileError> {
        let previous = self.cause.take();
        if self.is_hook_running()? {
            self.next_poll = Duration::ZERO;
            return Ok(());
        }
        let Some(record) = WatchRecord::read(&self.paths)? else { return Ok(()) };
        let Some(cause) = self.find_cause(&record) else { return Ok(()) };
        let now = self.host.elapsed();
        let since = match previous {
            Some((previous, since)) if cause.continues(&previous) => since,
            _ => now,
        };
        if now - since < cause.delay() {
            self.cause = Some((cause, since));
            return Ok(());
        }
        eprintln!("running a hook of {}: {}", self.unit, cause.text());
        self.run_hook(&record.exec_program);
        Ok(())
    }

    /// See [`super::Watcher::announce_hook`].
    fn is_hook_running(&self) -> Result<bool, FileError> {
        match open_hook_lock(&self.paths)?.try_lock() {
            Ok(()) => Ok(false),
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => {
                Err(FileError::of("lock", &self.paths.hook_lock())(error))
            }
        }
    }

    fn find_cause(&mut self, record: &WatchRecord) -> Option<Cause> {
        if self.has_failed {
            return Some(Cause::LastRunFailed);
        }
        if record.watch.due_s.is_some_and(|due_s| due_s <= self.host.now().as_secs()) {
            return Some(Cause::Deadline);
        }
        let seen = record.watch.member.as_ref()?;
        if self.host.elapsed() < self.next_poll {
            return None;
        }
        // Like a hook, the watcher takes every failed request for a member that does not respond.
        let status = agent::request_status(self.host, &self.paths).ok();
        let cause = Cause::of_member(seen, MemberSummary::of(status.as_ref()));
        if cause.is_none() && seen.readiness == Readiness::Healthy {
            self.next_poll = self.host.elapsed() + HEALTHY_POLL;
        }
        cause
    }

    /// Waits until Juju has run `update-status` and committed its writes.
    fn run_hook(&mut self, exec_program: &str) {
        let mut command = Command::new(exec_program);
        command.arg(self.unit.to_string()).arg(format!(
            "{WATCHER_VARIABLE}=1 JUJU_DISPATCH_PATH=hooks/update-status hooks/update-status"
        ));
        let result = self.host.checked(command, EXEC_MAX);
        self.has_failed = result.inspect_err(|error| eprintln!("{error}")).is_err();
    }
}
