//! Runs `raft::join` and reports its progress in the process state.

use anyhow::Context;
use raft::JoinProgress;
use tokio::sync::watch;

use crate::member::lifecycle::{Lifecycle, State};

/// The outcome of joining.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Joined {
    /// The data directory belongs to a member: it can start.
    Ready,
    /// The data directory's member has left the cluster and is not configured to rejoin.
    Left,
}

/// Prepares the data directory so that the node can start. Cancel safe: the next start resumes the work.
///
/// # Errors
/// One line that describes what the operator must fix.
pub async fn join(config: &raft::Config, lifecycle: &Lifecycle) -> anyhow::Result<Joined> {
    let is_self_managing = config.join.is_some();
    let (progress, seen) = watch::channel(JoinProgress::Inspecting);
    let joining = async {
        let doing = if is_self_managing { "cannot join" } else { "cannot start" };
        let outcome = raft::join(config, &progress).await.context(doing);
        drop(progress);
        outcome
    };
    let (outcome, is_left) = tokio::join!(joining, follow(seen, lifecycle, is_self_managing));
    outcome?;
    Ok(if is_left { Joined::Left } else { Joined::Ready })
}

/// Reports progress until joining ends. Returns whether it ended because the member has left.
async fn follow(
    mut seen: watch::Receiver<JoinProgress>,
    lifecycle: &Lifecycle,
    is_self_managing: bool,
) -> bool {
    loop {
        let progress = seen.borrow_and_update().clone();
        let is_left = matches!(progress, JoinProgress::Left);
        match progress {
            JoinProgress::Inspecting if is_self_managing => lifecycle.enter(State::Joining, ""),
            // Most directories belong to a member, which starts at once.
            JoinProgress::Inspecting => {}
            JoinProgress::Waiting { reason } | JoinProgress::Requesting { reason } => {
                lifecycle.enter(State::Joining, reason);
            }
            JoinProgress::Granted { cluster, member } => {
                tracing::info!(cluster = format!("{cluster:x}"), %member, "join request granted");
                lifecycle.enter(State::Starting, "");
            }
            JoinProgress::Left => lifecycle.enter(State::Left, ""),
        }
        if seen.changed().await.is_err() {
            return is_left;
        }
    }
}
