//! Recovers from quorum loss with this unit's member. The agent compares the survivors and creates the new cluster.
//! The charm announces that cluster like a restored one, so the other units archive their data and join it.
//!
//! Unlike a restore, a rebuild that is killed is never undone: the old members find the new cluster by themselves.

use super::{READY_MAX, Restore};
use crate::agent::Agent;
use crate::error::Error;
use crate::recovery_plan::Recovered;
use crate::restart;
use crate::run::Unit;

/// Waits until the recovered member serves, and announces its cluster. Returns false if it does not serve, for example
/// because the old members came back with a quorum in the meantime. The caller must reconcile the unit afterwards.
///
/// # Errors
///
/// When a hook tool fails, or `quorate admin` cannot be run.
pub fn announce_rebuild(unit: &Unit, recovered: &Recovered) -> Result<bool, Error> {
    let agent = Agent::new(&unit.paths);
    let status = restart::wait_ready(&agent, &unit.service, READY_MAX, unit.limits.poll)?;
    let ready = status.filter(|status| restart::is_ready(Some(status)));
    if ready.and_then(|status| status.cluster_id).as_ref() != Some(&recovered.cluster_id) {
        return Ok(false);
    }
    let facts = unit.observe()?;
    if let Some(peer) = &facts.peer {
        let announcement = Restore {
            revision: recovered.revision,
            ..Restore::next(peer, facts.now_s, recovered.cluster_id.clone())
        };
        announcement.announce(unit, peer)?;
    }
    Ok(true)
}
