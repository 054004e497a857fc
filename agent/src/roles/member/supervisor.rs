//! Where a role that runs a member has a say in its life.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::joining::Joined;
use crate::member::lifecycle::Lifecycle;

/// Knows the surroundings of a member.
pub trait Supervisor: Send + Sync {
    /// Runs beside the member for as long as the process lives.
    fn attend(&self, lifecycle: Arc<Lifecycle>) -> BoxFuture<'static, ()>;

    /// Completes `raft`, and brings the data directory to where the node can start.
    fn join<'a>(
        &'a self,
        raft: &'a mut raft::Config,
        lifecycle: &'a Arc<Lifecycle>,
    ) -> BoxFuture<'a, anyhow::Result<Joined>>;

    /// Whether the process, which is being stopped, will not be started again.
    fn is_going_for_good(&self) -> BoxFuture<'_, bool>;
}
