//! Finds units that run different revisions of the charm.
//!
//! Juju 4.0 never upgrades a unit whose agent was down during a refresh, and no hook tool tells a unit which charm it
//! should run. So each unit publishes its revision in its peer databag, and compares it with those of the others. A lower
//! revision may be the wanted one, so all units report a difference. Only another refresh repairs it.

use juju::{Scope, UnitName, Version};

use crate::machine::files;
use crate::machine::relations::write_entries;
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::databag::Entries;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::status::ReleaseText;
use crate::model::stored_state::StoredState;

/// The key in a unit's peer databag. A unit that has only run the previous release's charm has none, which differs too.
const KEY: &str = "charm-revision";

/// The first Juju that can miss a unit. An earlier one upgrades it as soon as it is free.
const MISSES_UNITS_SINCE: Version = Version::new(4, 0, 0);

/// Seconds for which revisions may differ. They do in every refresh, until each unit's `upgrade-charm` hook has ended.
pub(super) const GRACE_S: u64 = 90;

/// Publishes this unit's revision. Returns the status message if a difference has lasted.
pub(crate) fn compare(
    unit: &Unit,
    facts: &Facts,
    agent: Option<&AgentStatus>,
    stored: &mut StoredState,
) -> Result<Option<String>, Error> {
    let since_s = stored.other_charm_since_s.take().unwrap_or(facts.now_s);
    let (Some(peer), None) = (&facts.peer, facts.leaving()) else { return Ok(None) };
    let url = files::read(&facts.paths.charm_url())?.unwrap_or_default();
    let own = revision_in(&url);
    write_entries(unit, &peer.id, Scope::Unit, &peer.own, &Entries::from([(KEY, own.to_owned())]))?;
    if unit.environment.juju_version < MISSES_UNITS_SINCE {
        return Ok(None);
    }
    let Some(other) = agent.and_then(|agent| differing_unit(facts, peer, agent, own)) else {
        return Ok(None);
    };
    // A refresh that reaches this unit is a new attempt, in which the others get their time again.
    let is_refreshed = peer.own.get(KEY).map_or("", String::as_str) != own;
    let since_s = if is_refreshed { facts.now_s } else { since_s };
    stored.other_charm_since_s = Some(since_s);
    if facts.now_s.saturating_sub(since_s) < GRACE_S {
        return Ok(None);
    }
    Ok(Some(ReleaseText::OtherCharmRevision { unit: other }.to_string()))
}

/// The number at the end of a URL such as `ch:amd64/quorate-12`. The rest depends on the version of Juju.
fn revision_in(url: &str) -> &str {
    url.trim().rsplit('-').next().unwrap_or_default()
}

/// A unit whose machine is off does not count, because another refresh would miss it again.
fn differing_unit<'a>(
    facts: &Facts,
    peer: &'a PeerRelation,
    agent: &AgentStatus,
    own: &str,
) -> Option<&'a UnitName> {
    for (unit, bag) in &peer.units {
        let name = unit.member_name();
        let is_alive =
            agent.members.iter().any(|one| one.name == name && one.is_alive == Some(true));
        if is_alive && facts.stays(unit) && bag.get(KEY).map_or("", String::as_str) != own {
            return Some(unit);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixture::member;

    #[test]
    fn revision_is_the_end_of_the_url() {
        assert_eq!(revision_in("ch:amd64/jammy/my-quorate-12\n"), "12");
        assert_eq!(revision_in("local:quorate-0\n"), "0");
    }

    #[test]
    fn live_unit_without_a_revision_differs() {
        let facts = member(0, &[1]);
        let (peer, mut agent) = (facts.peer.as_ref().unwrap(), facts.agent.clone().unwrap());
        assert_eq!(differing_unit(&facts, peer, &agent, "3").unwrap().to_string(), "etcd/1");
        agent.members.iter_mut().for_each(|member| member.is_alive = Some(false));
        assert_eq!(differing_unit(&facts, peer, &agent, "3"), None);
    }
}
