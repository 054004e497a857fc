//! Hooks through which a role such as `boot` controls a member's lifecycle.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::watch;

use super::joining::Joined;
use crate::member::lifecycle::Lifecycle;

/// Connects a member to its deployment platform.
pub trait Supervisor: Send + Sync {
    /// Runs beside the member for as long as the process lives.
    fn run_alongside(&self, lifecycle: Arc<Lifecycle>) -> BoxFuture<'static, ()>;

    /// The desired and the existing members, as the platform reports them.
    fn platform(&self) -> watch::Receiver<raft::Platform>;

    /// Completes the raft configuration, and prepares the data directory so that the node can start.
    fn join<'a>(
        &'a self,
        raft: &'a mut raft::Config,
        lifecycle: &'a Arc<Lifecycle>,
    ) -> BoxFuture<'a, anyhow::Result<Joined>>;

    /// If the process, which is being stopped, will not be started again: how long it may take to leave the cluster.
    fn time_to_leave(&self) -> BoxFuture<'_, Option<Duration>>;
}
