//! Keys in this unit's peer databag that trigger hooks on other units for events that Juju does not report. Each key
//! changes only with its event.
//!
//! | key | changes |
//! |---|---|
//! | `status` | when this unit's hook ends in a new status, from which the Juju leader derives the application status |
//! | `began` | when this unit's member is back after a restart, which other units may have seen as an outage |
//! | `look` | counts up during a transition that triggers no hook, and is removed afterwards |
//!
//! Juju runs no hook on a unit for its own changes. So a unit whose member is still joining at the end of a hook, or
//! that still sees a removed member, increments `look`. That triggers a hook on the other units, which increment it
//! further and so trigger the first unit's next hook. This alternation stops at [`REQUESTS_MAX`].

use std::collections::{BTreeMap, BTreeSet};

use health::Verdict;
use juju::{Status, UnitName};

use crate::model::agent::{AgentStatus, is_ready};
use crate::model::databag::{DEGRADED, Entries, reported_status};
use crate::model::facts::{Facts, PeerRelation};
use crate::model::health::judge;
use crate::model::plan::{MemberPlan, Outcome, StatusMessage};

/// Upper limit of the shared `look` counter. By the time a joining unit has used its half, update-status is due.
const REQUESTS_MAX: u32 = 20;

/// The values of `status`, `began` and `look` for this unit's databag.
pub fn entries(
    facts: &Facts,
    member_plan: &MemberPlan,
    outcome: &Outcome,
    shown: &StatusMessage,
) -> Entries {
    let agent = outcome.agent.as_ref();
    let mut entries = Entries::from([("status", status_text(shown.0, agent).to_owned())]);
    if let Some(agent) = agent.filter(|agent| is_ready(Some(agent)) && agent.began_s > 0) {
        entries.insert("began", agent.began_s.to_string());
    }
    if let Some(peer) = &facts.peer {
        let is_transient = matches!(member_plan, MemberPlan::Run(_))
            && (is_unsettled(facts, outcome, shown) || is_hook_requested(peer));
        entries.insert("look", hook_request(peer, is_transient));
    }
    entries
}

/// The status name without its message. A message that changed in every hook would trigger hooks forever.
fn status_text(status: Status, agent: Option<&AgentStatus>) -> &'static str {
    match status {
        Status::Active if agent.is_some_and(|agent| judge(agent, None).0 != Verdict::Healthy) => {
            DEGRADED
        }
        Status::Active => "active",
        Status::Blocked => "blocked",
        Status::Waiting => "waiting",
        Status::Maintenance => "maintenance",
    }
}

/// Members of this application whose unit is gone or dying. Juju 4.0 keeps listing a unit during and after its removal.
pub fn leaving_members(facts: &Facts, agent: &AgentStatus) -> BTreeSet<String> {
    let expected = facts.expected_units();
    let is_leaver = |name: &&String| {
        let unit = UnitName::from_member_name(name);
        let is_staying = |unit: &UnitName| {
            expected.as_ref().is_none_or(|units| units.contains(unit)) && facts.stays(unit)
        };
        unit.is_some_and(|unit| unit.app() == facts.unit.app() && !is_staying(&unit))
    };
    agent.members.iter().map(|member| &member.name).filter(is_leaver).cloned().collect()
}

/// Member IDs of the other units that are not being removed, from their databags.
pub fn reported_members(facts: &Facts) -> BTreeSet<String> {
    let Some(peer) = &facts.peer else { return BTreeSet::new() };
    let is_member =
        |bag: &&BTreeMap<String, String>| bag.get("state").is_some_and(|state| state == "member");
    let staying = peer.units.iter().filter(|(unit, _)| facts.stays(unit)).map(|(_, bag)| bag);
    let current = staying.filter(|bag| peer.is_current(bag));
    let ids = current.filter(is_member).filter_map(|bag| bag.get("member-id"));
    ids.filter(|id| !id.is_empty()).cloned().collect()
}

/// True if the hook ends during a transition: this unit's member has not reached its final state, or another member is
/// leaving.
fn is_unsettled(facts: &Facts, outcome: &Outcome, shown: &StatusMessage) -> bool {
    let agent = outcome.agent.as_ref();
    match agent.filter(|agent| is_ready(Some(agent)) && !agent.is_learner) {
        Some(agent) => outcome.pending.is_some() || !leaving_members(facts, agent).is_empty(),
        None => is_transient(shown.0) && !reported_members(facts).is_empty(),
    }
}

/// True when another unit waits for its next hook.
fn is_hook_requested(peer: &PeerRelation) -> bool {
    peer.units
        .values()
        .any(|bag| request_number(bag) > 0 && reported_status(bag).is_some_and(is_transient))
}

fn is_transient(status: Status) -> bool {
    matches!(status, Status::Waiting | Status::Maintenance)
}

/// The `look` counter in a unit's databag.
fn request_number(bag: &BTreeMap<String, String>) -> u32 {
    bag.get("look").and_then(|look| look.parse().ok()).unwrap_or(0)
}

/// This unit's next `look` value: incremented when it is this unit's turn, and empty once the transition is over.
fn hook_request(peer: &PeerRelation, is_transient: bool) -> String {
    if !is_transient {
        return String::new();
    }
    let others = peer.units.values().map(request_number).max().unwrap_or(0);
    let own = request_number(&peer.own);
    match own {
        _ if own <= others && others < REQUESTS_MAX => (others + 1).to_string(),
        0 => String::new(),
        _ => own.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::agent::Member;

    fn peer(own: &str, other: &str) -> PeerRelation {
        let bag = |look: &str| BTreeMap::from([("look".to_owned(), look.to_owned())]);
        PeerRelation {
            id: "cluster:0".parse().unwrap(),
            app: BTreeMap::new(),
            own: bag(own),
            units: [("etcd/1".parse().unwrap(), bag(other))].into(),
            departed: BTreeMap::new(),
        }
    }

    #[test]
    fn units_alternate_hook_requests_up_to_the_limit() {
        let (mut one, mut other) = (String::new(), String::new());
        let mut hooks = 0;
        loop {
            let next = hook_request(&peer(&one, &other), true);
            if next == one {
                break;
            }
            assert_eq!(
                hook_request(&peer(&next, &other), true),
                next,
                "no other unit has run a hook since"
            );
            (one, other) = (other, next);
            hooks += 1;
        }
        assert_eq!((hooks, other.as_str()), (REQUESTS_MAX, "20"));
        assert_eq!(hook_request(&peer(&one, &other), false), "", "the transition is over");
    }

    #[test]
    fn status_round_trips_through_the_databag() {
        let well = AgentStatus { is_ready: true, ..AgentStatus::default() };
        let silent = Member { is_alive: Some(false), ..Member::default() };
        let missing = AgentStatus { members: vec![silent], ..well.clone() };
        for (status, agent, expected) in [
            (Status::Active, &well, "active"),
            (Status::Active, &missing, "degraded"),
            (Status::Blocked, &well, "blocked"),
            (Status::Waiting, &missing, "waiting"),
            (Status::Maintenance, &well, "maintenance"),
        ] {
            let word = status_text(status, Some(agent));
            assert_eq!(word, expected);
            let bag = BTreeMap::from([("status".to_owned(), word.to_owned())]);
            assert_eq!(reported_status(&bag), Some(status));
        }
        assert_eq!(reported_status(&BTreeMap::new()), None);
    }
}
