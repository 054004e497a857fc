//! This unit's member: bootstrap or join, restarts for new settings, and leaving.
//!
//! A hook must never bootstrap a cluster before Juju has committed the choice of the bootstrap unit, start a member that has
//! left, or remove a member merely because a request failed.

mod conversion;
pub(crate) mod decide;
pub(crate) mod defaults;
mod execute;
pub(crate) mod join_password;
mod leave;
mod read;
pub(crate) mod removal;
mod removed_units;
mod rolling_restart;
mod rollout;
mod window;

pub(crate) use decide::decide;
pub(crate) use execute::{execute, ready_phase};
pub(crate) use leave::remove_orphan;
pub(crate) use read::read;
