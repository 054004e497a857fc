//! Tells the other units which cluster is the application's. Any unit announces the cluster that its member serves, so
//! it makes no difference whether an action, `quorate admin` or a killed action has replaced the cluster.

use std::time::Duration;

use juju::{Changes, Scope};

use crate::machine::restart;
use crate::machine::unit::Unit;
use crate::model::agent::{AgentStatus, is_ready};
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::restore::{RESTORE_KEY, Replacement, Restore};

/// How long the member of the new cluster may take to load its database.
const READY_MAX: Duration = Duration::from_secs(900);

/// Waits until the member serves the new cluster `cluster_id`, and announces that cluster. Returns false if the member
/// does not serve it. The caller must reconcile the unit afterwards.
///
/// # Errors
///
/// When a hook tool fails, or `quorate admin` cannot be run.
pub fn announce_when_serving(
    unit: &Unit,
    facts: &mut Facts,
    cluster_id: &str,
) -> Result<bool, Error> {
    let is_new = |status: &AgentStatus| status.cluster_id.as_deref() == Some(cluster_id);
    // The member restarts after its response, and reports the old cluster until then.
    unit.wait_for(unit.limits.ready_max, || match unit.agent().status() {
        Ok(Some(status)) if is_ready(Some(&status)) && !is_new(&status) => None,
        _ => Some(()),
    });
    let Some(status) = restart::wait_ready(unit, READY_MAX)? else { return Ok(false) };
    if !is_ready(Some(&status)) || !is_new(&status) {
        return Ok(false);
    }
    announce(unit, facts, &status)?;
    Ok(true)
}

/// The member's status, if the member serves a cluster that has replaced the application's.
pub(super) fn unannounced(facts: &Facts) -> Option<&AgentStatus> {
    let agent = facts.agent.as_ref()?;
    let current = facts.peer.as_ref()?.current_cluster_id()?;
    if !is_ready(Some(agent)) || agent.is_plain_learner() || *agent.cluster_id.as_ref()? == current
    {
        return None;
    }
    if agent.continues(&current) {
        return Some(agent);
    }
    // A member that restored without data knows no predecessor. Nor does the old side of a conflict that was kept.
    facts.no_other_unit_has_cluster().then_some(agent)
}

/// Writes the announcement of `agent`'s cluster to this unit's databag, in Juju and in `facts`.
pub(super) fn announce(unit: &Unit, facts: &mut Facts, agent: &AgentStatus) -> Result<(), Error> {
    let (Some(peer), Some(cluster_id)) = (&mut facts.peer, &agent.cluster_id) else {
        return Ok(());
    };
    let announcement = Restore {
        serial: Restore::newest(peer).map_or(0, |last| last.serial) + 1,
        at_s: facts.now_s,
        cluster_id: cluster_id.clone(),
        revision: agent.revision,
        replacement: Some(Replacement {
            unit: facts.unit.to_string(),
            replaced_cluster_id: peer.current_cluster_id().unwrap_or_default(),
        }),
    };
    let changes = Changes::from([(RESTORE_KEY.to_owned(), Some(announcement.to_json()))]);
    unit.tools.relation_set(&peer.id, Scope::Unit, &changes)?;
    peer.own.insert(RESTORE_KEY.to_owned(), announcement.to_json());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixture::member;

    /// The application has cluster `old`. This unit's member serves `new`, and the other unit reports `other`.
    fn facts(other: &str) -> Facts {
        let mut facts = member(0, &[1]);
        facts.agent.as_mut().unwrap().cluster_id = Some("new".into());
        let peer = facts.peer.as_mut().unwrap();
        peer.app.insert("cluster-id".into(), "old".into());
        for bag in peer.units.values_mut() {
            bag.extend([("state".into(), "member".into()), ("cluster-id".into(), other.into())]);
        }
        facts
    }

    #[test]
    fn successor_is_announced_once_it_serves() {
        let mut facts = facts("old");
        facts.agent.as_mut().unwrap().recovered_from = vec!["old".into()];
        assert!(unannounced(&facts).is_some());
        facts.agent.as_mut().unwrap().is_ready = false;
        assert!(unannounced(&facts).is_none());
    }

    #[test]
    fn another_cluster_is_announced_only_if_no_unit_has_the_applications() {
        assert!(unannounced(&facts("old")).is_none());
        assert!(unannounced(&facts("")).is_some());
        assert!(unannounced(&facts("new")).is_some());
    }
}
