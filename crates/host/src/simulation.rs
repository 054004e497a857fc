//! The interface that a simulator implements, and the switch between it and the operating system.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::Path;
use std::pin::Pin;
use std::process::{Command, Output};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::Instant;
use crate::files::Fs;
use crate::net::{SimulatedListener, SimulatedStream};

/// The result of a simulated operation that takes time.
pub type Pending<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// One simulated process on one simulated machine. All of its tasks and threads share the calling thread.
pub trait Host {
    /// See [`crate::wall_clock`].
    fn wall_clock(&self) -> SystemTime;
    /// The time since the machine has started.
    fn uptime(&self) -> Duration;
    /// See [`crate::variable`].
    fn variable(&self, name: &str) -> Option<String>;
    /// See [`crate::files::current`].
    fn files(&self) -> Arc<dyn Fs>;
    /// See [`crate::files::check_fits`].
    fn check_fits(&self, file: &Path, end: u64) -> io::Result<()>;
    /// See [`crate::run_program`].
    fn run_program(&self, command: &Command) -> io::Result<Output>;
    /// Opens a listening TCP socket.
    fn listen(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>>;
    /// Opens a TCP connection.
    fn connect(&self, remote: SocketAddr) -> Pending<io::Result<Box<dyn SimulatedStream>>>;
    /// Resolves a host name.
    fn look_up(&self, name: &str, port: u16) -> Pending<io::Result<Vec<SocketAddr>>>;
    /// Resolves when the process receives its next SIGTERM.
    fn terminated(&self) -> Pending<()>;
    /// Starts a thread, which runs only while all others of the process wait.
    fn spawn_thread(&self, work: Box<dyn FnOnce() + Send>);
    /// Lets other threads run until `event` is notified or `deadline` has passed. May return earlier.
    fn wait(&self, event: EventId, deadline: Option<Instant>);
    /// Wakes all threads that wait for `event`.
    fn notify(&self, event: EventId);
    /// See [`crate::limit`]. `None` keeps the default.
    fn limit(&self, name: &'static str, safe: RangeInclusive<u32>) -> Option<u32>;
    /// See [`crate::step`]. Returns the delay of a task; a thread has waited already.
    fn step(&self, name: &'static str) -> Option<Pending<()>>;
}

/// Identifies a condition variable while a thread waits on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventId(pub(crate) usize);

thread_local! {
    /// Whether `CURRENT` is set. A cell without a destructor is all that a real member ever reads.
    static IS_ACTIVE: Cell<bool> = const { Cell::new(false) };
    static CURRENT: RefCell<Option<Rc<dyn Host>>> = const { RefCell::new(None) };
}

/// Runs `work` with `host` in place of the operating system.
pub fn enter<T>(host: Rc<dyn Host>, work: impl FnOnce() -> T) -> T {
    let outer = CURRENT.replace(Some(host));
    IS_ACTIVE.set(true);
    let outcome = work();
    IS_ACTIVE.set(outer.is_some());
    CURRENT.set(outer);
    outcome
}

/// Whether the calling thread runs a simulated process.
#[inline]
pub fn is_active() -> bool {
    IS_ACTIVE.get()
}

/// The simulated host of the calling thread; `None` in a real process.
#[inline]
pub fn current() -> Option<Rc<dyn Host>> {
    if is_active() { CURRENT.with_borrow(Clone::clone) } else { None }
}
