//! What a member takes from the machine it runs on: clocks, network, files, threads, other programs and its environment.
//!
//! Every function here calls the operating system, unless the calling thread has [entered](simulation::enter) a
//! simulated host. The simulator in `tests/sim` runs whole clusters on one thread that way, with the code that is
//! shipped. Clippy rejects the direct calls in `raft`, `storage` and the agent's `member` and `background`.
//!
//! Monotonic time is tokio's, which a runtime can pause. Random numbers need no function here: the simulator replaces
//! the C library's `getrandom`, which also seeds hash maps, tokio and openraft.

pub mod files;
pub mod memory;
pub mod net;
pub mod simulation;
pub mod task;
pub mod thread;
mod variation;

use std::io;
use std::process::{Command, Output};
use std::time::{SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};
pub use tokio::time::Instant;
pub use variation::{StepDelay, limit, step};

/// The wall clock. It may jump in either direction.
pub fn wall_clock() -> SystemTime {
    simulation::current().map_or_else(SystemTime::now, |host| host.wall_clock())
}

/// The wall clock in seconds since 1970; 0 if it is set to an earlier time.
pub fn unix_time_s() -> u64 {
    wall_clock().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

/// A monotonic clock in milliseconds that is cheaper to read than [`Instant`], and advances every few milliseconds.
pub fn coarse_clock_ms() -> u64 {
    if let Some(host) = simulation::current() {
        return host.uptime().as_millis() as u64;
    }
    let now = clock_gettime(ClockId::MonotonicCoarse);
    now.tv_sec.unsigned_abs() * 1000 + now.tv_nsec.unsigned_abs() / 1_000_000
}

/// A variable of the process's environment; `None` if it is unset or not UTF-8.
pub fn variable(name: &str) -> Option<String> {
    match simulation::current() {
        Some(host) => host.variable(name),
        None => std::env::var(name).ok(),
    }
}

/// Runs another program to its end, as [`Command::output`] does. Blocks.
///
/// # Errors
/// If the program cannot be started.
pub fn run_program(command: &mut Command) -> io::Result<Output> {
    match simulation::current() {
        Some(host) => host.run_program(command),
        None => command.output(),
    }
}

/// The number of threads that can run at once; at least 1.
pub fn processors() -> usize {
    if simulation::is_active() {
        1
    } else {
        std::thread::available_parallelism().map_or(1, usize::from)
    }
}
