//! While the member serves: what ends that.

use raft::StopReason;
use tokio::sync::mpsc;

use super::start::Running;
use crate::member::lifecycle::{LeaveRequest, Lifecycle, RecoveryRequest, State};
use crate::process::signals::Signals;

/// Why the member serves no longer.
pub enum End {
    /// Somebody stops the process.
    Signal(&'static str),
    /// It cannot go on.
    Fatal(StopReason),
    /// It has left the cluster; who wanted that waits for an answer.
    Left(LeaveRequest),
    /// An operator has confirmed a recovery from quorum loss.
    Recover(RecoveryRequest),
}

/// Waits for the end; leaving the cluster is tried as often as it is ordered.
pub async fn serve(
    running: &Running,
    lifecycle: &Lifecycle,
    leave_requests: &mut mpsc::Receiver<LeaveRequest>,
    signals: &mut Signals,
) -> End {
    let mut fatal = std::pin::pin!(running.fatal());
    loop {
        let order = tokio::select! {
            signal = signals.next() => return End::Signal(signal),
            reason = &mut fatal => return End::Fatal(reason),
            request = lifecycle.recovery_request() => return End::Recover(request),
            Some(order) = leave_requests.recv() => order,
        };
        lifecycle.enter(State::Leaving, "");
        let outcome = tokio::select! {
            // A member that has left may report all kinds of things: this one counts.
            biased;
            outcome = running.leave() => outcome,
            signal = signals.next() => return End::Signal(signal),
            reason = &mut fatal => return End::Fatal(reason),
        };
        match outcome {
            Ok(()) => return End::Left(order),
            Err(error) => {
                tracing::warn!(%error, "could not leave the cluster");
                lifecycle.stays();
                order.answer(Err(error));
            }
        }
    }
}
