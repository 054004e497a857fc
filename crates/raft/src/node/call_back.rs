//! The receiving end of a call-back. A peer that cannot reach this member's port sends a request over a connection
//! that this member opened, and this member opens another connection for that peer to use.

use std::sync::Arc;

use host::task::SpawnBoxed;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::server::serve_session;
use crate::membership::Controller;
use crate::peer::opening::Opener;

/// Capacity of the call-back queue. If it is full, the peer repeats its request.
pub(crate) const CALLS_QUEUED_MAX: usize = 64;

/// Maximum concurrent connections opened at peers' request. One peer needs about five.
const SERVED_MAX: usize = 256;

/// A peer wants a connection that it cannot open.
pub(crate) struct Call {
    pub(crate) by: u64,
    pub(crate) number: u64,
}

/// Opens the connections that peers ask for, and serves them, until the node stops.
pub(crate) async fn answer_calls(controller: Arc<Controller>, mut calls: mpsc::Receiver<Call>) {
    // Dropped with this task: no connection outlives the node.
    let mut served = JoinSet::new();
    while let Some(call) = calls.recv().await {
        while served.try_join_next().is_some() {}
        if served.len() < SERVED_MAX {
            served.spawn_boxed(answer_call(controller.clone(), call));
        }
    }
}

async fn answer_call(controller: Arc<Controller>, call: Call) {
    let opener = Opener::new(controller.shared.local.clone(), call.by);
    let served = match opener.call_back(call.number).await {
        Ok(opened) => serve_session(controller, call.by, call.number, opened.stream).await,
        Err(error) => Err(error),
    };
    if let Err(error) = served {
        tracing::debug!(by = call.by, %error, "call-back connection closed");
    }
}
