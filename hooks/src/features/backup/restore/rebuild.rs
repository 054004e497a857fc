//! Recovers from quorum loss with this unit's member. The agent compares the survivors and creates the new cluster.
//! The charm announces that cluster, and the old members find it and join it by themselves. So, unlike a restore, a
//! rebuild that is killed is never undone.

use json_types::recovery::Recovered;

use super::READY_MAX;
use crate::machine::restart;
use crate::machine::unit::Unit;
use crate::model::agent::is_ready;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::restore::{Rebuild, Restore};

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
            rebuild: Some(Rebuild {
                unit: facts.unit.to_string(),
                replaced_cluster_id: recovered.recovered_from.clone(),
            }),
            ..Restore::next(peer, facts.now_s, recovered.cluster_id.clone())
        };
        announcement.announce(unit, peer)?;
    }
    Ok(true)
}

/// Announces the replaced cluster again if this unit has rebuilt it, and now serves in it: the rebuilt cluster had no
/// writes, and has given way. Returns true if it did.
pub(super) fn withdraw_rebuild(
    unit: &Unit,
    facts: &Facts,
    peer: &PeerRelation,
) -> Result<bool, Error> {
    let Some(Restore { cluster_id, revision, rebuild: Some(rebuild), .. }) = Restore::newest(peer)
    else {
        return Ok(false);
    };
    let serving = facts.agent.as_ref().filter(|agent| is_ready(Some(agent)));
    let serves_replaced = serving
        .is_some_and(|agent| agent.cluster_id.as_ref() == Some(&rebuild.replaced_cluster_id));
    if !serves_replaced || rebuild.unit != facts.unit.to_string() {
        return Ok(false);
    }
    let announcement = Restore {
        revision,
        rebuild: Some(Rebuild { unit: rebuild.unit, replaced_cluster_id: cluster_id }),
        ..Restore::next(peer, facts.now_s, rebuild.replaced_cluster_id)
    };
    announcement.announce(unit, peer)?;
    Ok(true)
}
