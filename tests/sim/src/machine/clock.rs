//! The time of the simulation. Within a tick each process follows its own paused tokio clock.

use std::cell::Cell;
use std::time::Duration;

/// All processes run for this long, one after the other, before the network delivers what they have sent. So this
/// is also the shortest network latency.
pub const TICK: Duration = Duration::from_millis(10);

thread_local! {
    static NOW: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// The start of the current tick, counted from the start of the simulation.
pub fn now() -> Duration {
    NOW.get()
}

/// Begins the next tick.
pub fn advance() {
    NOW.set(now() + TICK);
}

/// A random duration of `from` to `to` seconds, in whole milliseconds.
pub fn seconds_between(from: f64, to: f64) -> Duration {
    Duration::from_millis((rand::random_range(from..=to) * 1000.0) as u64)
}
