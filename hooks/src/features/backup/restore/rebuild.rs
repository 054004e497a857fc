//! Recovers from quorum loss with this unit's member. The agent compares the survivors and creates the new cluster.
//! The charm announces that cluster like a restored one, so the other units archive their data and join it.
//!
//! Unlike a restore, a rebuild that is killed is never undone: the old members find the new cluster by themselves.

use json_types::recovery::Recovered;

use super::READY_MAX;
use crate::machine::restart;
use crate::machine::unit::Unit;
use crate::model::agent::is_ready;
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::restore::Restore;

/// Waits until the recovered member serves, and announces its cluster. Returns false if it does not serve, for example
/// because the old members came back with a quorum in the meantime. The caller must reconcile the unit afterwards.
///
/// # Errors
///
/// When a hook tool fails, or `quorate admin` cannot be run.
pub fn announce_rebuild(unit: &Unit, facts: &Facts, recovered: &Recovered) -> Result<bool, Error> {
    let Some(status) = restart::wait_ready(unit, READY_MAX)? else { return Ok(false) };
    if !is_ready(Some(&status)) {
        return Ok(false);
    }
    if status.cluster_id.as_ref() != Some(&recovered.cluster_id) {
        return Ok(false);
    }

    if let Some(peer) = &facts.peer {
        let announcement = Restore {
            revision: recovered.revision,
            ..Restore::next(peer, facts.now_s, recovered.cluster_id.clone())
        };
        announcement.announce(unit, peer)?;
    }
    Ok(true)
}
