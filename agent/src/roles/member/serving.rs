//! Waits for the event that makes a running member stop serving.

use raft::StopReason;
use tokio::sync::mpsc;

use super::restoring::Confirmed;
use super::start::Running;
use crate::member::lifecycle::{LeaveRequest, Lifecycle, RecoveryRequest, State};
use crate::process::signals::Signals;

/// Why the member stopped serving.
pub enum ServeOutcome {
    /// The process received a stop signal.
    Signal(&'static str),
    /// The member hit a fatal error.
    Fatal(StopReason),
    /// The member has left the cluster; the requester still waits for the response.
    Left(LeaveRequest),
    /// An operator has confirmed a recovery from quorum loss.
    Recover(RecoveryRequest),
    /// An operator has confirmed a restore.
    Restore(Box<Confirmed>),
}

/// Waits until the member has to stop. Keeps serving after a failed leave request.
pub async fn serve(
    running: &Running,
    lifecycle: &Lifecycle,
    leave_requests: &mut mpsc::Receiver<LeaveRequest>,
    mut restores: impl Future<Output = Confirmed> + Unpin,
    signals: &mut Signals,
) -> ServeOutcome {
    let mut fatal = std::pin::pin!(running.fatal());
    loop {
        let order = tokio::select! {
            signal = signals.next() => return ServeOutcome::Signal(signal),
            reason = &mut fatal => return ServeOutcome::Fatal(reason),
            request = lifecycle.recovery_request() => return ServeOutcome::Recover(request),
            confirmed = &mut restores => return ServeOutcome::Restore(Box::new(confirmed)),
            Some(order) = leave_requests.recv() => order,
        };
        lifecycle.enter(State::Leaving, "");
        let outcome = tokio::select! {
            // Leaving can trigger fatal errors as a side effect, so its outcome takes precedence.
            biased;
            outcome = running.leave() => outcome,
            signal = signals.next() => return ServeOutcome::Signal(signal),
            reason = &mut fatal => return ServeOutcome::Fatal(reason),
        };
        match outcome {
            Ok(()) => return ServeOutcome::Left(order),
            Err(error) => {
                tracing::warn!(%error, "could not leave the cluster");
                lifecycle.stays();
                order.answer(Err(error));
            }
        }
    }
}
