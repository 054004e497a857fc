//! Verifies and caches, while the member serves, the values that its start has skipped.

use std::sync::Arc;

use tokio::time::{Instant, sleep};

use super::MachineState;
use crate::model::stop_reason::StopReason;

/// Returns when every value has been read. A failure stops the member, as it would have stopped its start.
pub(crate) async fn read_skipped_values(machine: Arc<MachineState>) {
    if !machine.store.has_skipped_values() {
        return;
    }
    tracing::info!("verifying the stored values in the background");
    let began = Instant::now();
    while machine.store.has_skipped_values() {
        let (store, step_began) = (machine.store.clone(), Instant::now());
        let step = host::task::spawn_blocking(move || {
            let error = store.read_skipped_values().err()?;
            // A read of a database that a snapshot has just replaced says nothing about the new one.
            if store.wait_for_replacement().is_ok() && store.has_skipped_values() {
                return Some(error);
            }
            None
        });
        match step.await {
            // Leave half of the disk's time to the raft log and to clients.
            Ok(None) => sleep(step_began.elapsed()).await,
            // The database has already reported damage, and only the first reason counts.
            Ok(Some(error)) => {
                host::task::blocking(|| machine.backend.require_whole_load());
                return machine.hooks.fatal(StopReason::Failed(error.to_string()));
            }
            Err(_) => return,
        }
    }
    tracing::info!(seconds = began.elapsed().as_secs(), "verified the stored values");
}
