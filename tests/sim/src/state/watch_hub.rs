//! Checks that a member's watch hub does not sleep while a watcher is behind and could be served.
//!
//! A client hardly sees a missed wakeup, because the next write wakes the hub. A catch-up takes no simulated time, so only
//! a full outbox or a delayed step can keep a watcher behind.

use std::time::Duration;

use agent::member::Member;
use tokio::time::Instant;

use crate::machine::clock::TICK;
use crate::machine::steps::Wait;

/// The names of the hub task's steps begin with this.
const STEP_PREFIX: &str = "watch ";

/// How long the process may run while its hub leaves a watcher behind.
const IDLE_MAX: Duration = Duration::from_millis(100);

/// The hub must learn of each revision at once, whether the revision comes from an entry or from a snapshot.
pub fn check_announced(member: &Member) -> Result<(), String> {
    let (announced, current) =
        (member.watchers.announced_revision(), member.store.current_revision());
    if announced < current {
        return Err(format!(
            "the store is at revision {current}, and the watch hub at {announced}"
        ));
    }
    Ok(())
}

/// The durations count only the ticks in which the process has run.
#[derive(Default)]
pub struct HubActivity {
    /// The process's own clock at the last check.
    checked_at: Option<Instant>,
    delay_left: Duration,
    idle_for: Duration,
}

impl HubActivity {
    pub fn note_wait(&mut self, wait: &Wait) {
        if wait.step.starts_with(STEP_PREFIX) {
            self.delay_left = wait.delay + TICK;
        }
    }

    /// Must be called after every tick, as code of the member's process.
    pub fn check(&mut self, member: &Member) -> Result<(), String> {
        let now = Instant::now();
        let has_run = self.checked_at.replace(now) != Some(now);
        if !has_run {
            return Ok(());
        }
        let counters = member.watchers.counters();
        let behind = counters.slow_watchers();
        let has_work = behind > 0 && counters.pending_bytes() == 0 && !*member.stop.borrow();
        if has_work && self.delay_left.is_zero() {
            self.idle_for += TICK;
        } else {
            self.idle_for = Duration::ZERO;
        }
        self.delay_left = self.delay_left.saturating_sub(TICK);
        if self.idle_for > IDLE_MAX {
            return Err(format!(
                "{behind} of {} watchers have been behind for {:?} at revision {}, although all outboxes are empty",
                counters.watchers(),
                self.idle_for,
                member.store.current_revision()
            ));
        }
        Ok(())
    }
}
