//! A write's wait for its turn to be proposed.

use std::time::Duration;

use api::Error;
use host::memory::Buffer;
use store::{Command, Op, Outcome};
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

use super::queue::{Backlog, Turn};
use super::{CallerId, Fairness, Size};
use crate::member::model::core::Core;
use crate::metrics::request_stages::{self, Stage};

/// A write takes about as much CPU time as this many bytes of its value.
const CALL_BYTES: usize = 2 << 10;

/// A longer command is [`Size::Large`]. A Kubernetes lease has less than 1 KiB.
const SMALL_BYTES_MAX: usize = 4 << 10;

/// Beyond this many waiting writes, or [`Buffer::WaitingWrites`], the callers with the most are refused.
const WAITING_MAX: usize = 20_000;

/// etcd's default request timeout.
const WAIT_MAX: Duration = Duration::from_secs(7);

/// A write is heavy from this size, or if its caller has used up its share.
const HEAVY_BYTES_MIN: usize = 256 << 10;

/// A heavy write waits for the database's writer in at most this many pauses.
const DATABASE_PAUSES_MAX: usize = 50;
const DATABASE_PAUSE: Duration = Duration::from_millis(2);

/// A canceled write is still in raft, so it keeps its turn for this long. Otherwise short deadlines would defeat the window.
const CANCELED_HOLD: Duration = Duration::from_millis(50);

/// A write's part of the window, from before its proposal until its outcome.
pub(crate) struct WriteTurn<'a> {
    fairness: &'a Fairness,
    /// `None` for a command that bypasses the queue, and after the outcome.
    turn: Option<Turn>,
    was_queued: bool,
    begun: Instant,
}

impl<'a> WriteTurn<'a> {
    /// Waits until `command` may be proposed.
    ///
    /// # Errors
    /// `TooManyRequests` beyond [`WAITING_MAX`]. `NotProposed` after [`WAIT_MAX`].
    pub(crate) async fn take(
        core: &Core,
        fairness: &'a Fairness,
        caller: CallerId,
        command: &Command,
    ) -> Result<Self, Error> {
        // Without a leader there is no work to share, and a wait here would only postpone the timeout.
        if !is_queued(command.op()) || !core.has_leader() {
            return Ok(Self { fairness, turn: None, was_queued: false, begun: Instant::now() });
        }
        let size =
            if command.encoded().len() > SMALL_BYTES_MAX { Size::Large } else { Size::Small };
        let mut turn = fairness.writes.join(caller, size, CALL_BYTES + command.memory_bytes());
        let was_queued = turn.must_wait();
        if was_queued {
            Box::pin(wait(fairness, &mut turn)).await?;
        }
        let is_heavy = was_queued || command.encoded().len() >= HEAVY_BYTES_MIN;
        if is_heavy && core.node.backend().is_behind() {
            Box::pin(yield_to_database(core)).await;
            // The window was not the bottleneck, so it must not grow.
            return Ok(Self {
                fairness,
                turn: Some(turn),
                was_queued: false,
                begun: Instant::now(),
            });
        }
        Ok(Self { fairness, turn: Some(turn), was_queued, begun: Instant::now() })
    }

    /// Ends the turn, and adjusts the window to the time that the write took.
    pub(crate) fn finish(mut self, outcome: &Outcome) {
        let Some(_turn) = self.turn.take() else { return };
        if outcome.is_err() {
            return;
        }
        let mut window = self.fairness.write_window.lock();
        if let Some(bytes) = window.record(self.begun, Instant::now(), self.was_queued) {
            self.fairness.writes.set_capacity(bytes);
        }
    }
}

impl Drop for WriteTurn<'_> {
    fn drop(&mut self) {
        if let Some(turn) = self.turn.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(async move {
                sleep(CANCELED_HOLD).await;
                drop(turn);
            });
        }
    }
}

/// All other commands are administration, and go first.
fn is_queued(op: &Op) -> bool {
    matches!(op, Op::Put(_) | Op::DeleteRange(_) | Op::Txn(_) | Op::V2(_))
        || matches!(op, Op::LeaseGrant(_) | Op::LeaseRevoke(_))
}

async fn wait(fairness: &Fairness, turn: &mut Turn) -> Result<(), Error> {
    if turn.overflows(Backlog { turns: WAITING_MAX, cost: Buffer::WaitingWrites.bytes() }) {
        return Err(Error::TooManyRequests);
    }
    tokio::select! {
        biased;
        () = fairness.wait(turn) => Ok(()),
        () = sleep(WAIT_MAX) => Err(Error::NotProposed),
    }
}

/// A full queue before the database would stop applying, and with it every caller's writes and linearizable reads.
async fn yield_to_database(core: &Core) {
    request_stages::passed(Stage::Checks);
    for _ in 0..DATABASE_PAUSES_MAX {
        sleep(DATABASE_PAUSE).await;
        if !core.node.backend().is_behind() {
            break;
        }
    }
    request_stages::queued();
}
