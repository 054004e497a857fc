//! Sends a leader's clients away before it transfers leadership because of a very slow disk.
//!
//! A leader commits with its followers' disks. To follow its successor it must first sync its pending entries and two
//! votes, and until then it learns the outcome of no write.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::monitor::MONITOR_PAUSE;
use crate::consensus::Shared;

/// With log writes this slow, following a new leader can take longer than the 5 s that many clients wait.
const SLOW_WRITE_MIN: Duration = Duration::from_millis(750);

/// The monitor needs one pause to shed the clients, and their last writes get another two to commit.
const DRAIN: Duration = MONITOR_PAUSE.saturating_mul(3);

/// By then the member has noticed that it no longer leads, and its probes decide when it serves again.
const HANDOVER_UNITS: u32 = 4;

#[derive(Default)]
pub(super) struct Handover(Mutex<State>);

#[derive(Default)]
struct State {
    /// How long the pending log write had waited at the last assessment.
    pending_for: Duration,
    was_last_write_slow: bool,
    ends_at: Option<Instant>,
}

impl Handover {
    /// Called at each assessment. `pending_for` is zero if a log write has completed since the last one, or none is pending.
    pub(super) fn observe_log(&self, pending_for: Duration) {
        let mut state = self.0.lock();
        if pending_for.is_zero() {
            state.was_last_write_slow = state.pending_for >= SLOW_WRITE_MIN;
        }
        state.pending_for = pending_for;
    }

    pub(super) fn is_under_way(&self, now: Instant) -> bool {
        self.0.lock().ends_at.is_some_and(|end| now < end)
    }
}

impl Shared {
    /// Returns at once unless the last completed log write was very slow.
    pub(crate) async fn drain_before_handover(&self) {
        let handover = &self.service.handover.0;
        if !handover.lock().was_last_write_slow {
            return;
        }
        handover.lock().ends_at = Some(Instant::now() + HANDOVER_UNITS * self.latency_unit());
        sleep(DRAIN).await;
    }
}
