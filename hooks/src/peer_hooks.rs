//! What brings other units a hook when something changes that no hook of theirs tells: keys of this
//! unit's bag of the peer relation that change with it, and only then.
//!
//! | key | changes |
//! |---|---|
//! | `status` | when this unit's hooks end in another status than before: the Juju leader makes the application's of it |
//! | `began` | when this unit's member is back after a restart: others may have missed it |
//! | `look` | counts up while something passes that no hook will tell of, and goes when it has passed |
//!
//! Nobody tells a unit of its own changes: one whose member is still joining when its hook ends, or that
//! still sees a removed member, counts `look` up, which brings the others a hook; they answer by counting
//! further, and that brings the first one its next hook. They take turns, and [`REQUESTS_MAX`] is the end of it.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Status, UnitName};

use crate::agent::AgentStatus;
use crate::databag::Entries;
use crate::decide::MemberPlan;
use crate::facts::{Facts, PeerRelation};
use crate::health::{Health, judge};
use crate::report::{Outcome, StatusMessage, status_of};
use crate::restart::is_ready;

/// How far units count together. Update-status is due when a joiner has used up its half of them.
const REQUESTS_MAX: u32 = 20;

/// Word for a unit that is active while the cluster misses a member.
const DEGRADED: &str = "degraded";

/// These keys of this unit's databag.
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
        let is_passing = matches!(member_plan, MemberPlan::Run(_))
            && (is_unsettled(facts, outcome, shown) || is_hook_requested(peer));
        entries.insert("look", hook_request(peer, is_passing));
    }
    entries
}

/// The status in a word. Not its line: one that is another in every hook would bring hooks without end.
fn status_text(status: Status, agent: Option<&AgentStatus>) -> &'static str {
    match status {
        Status::Active if agent.is_some_and(|agent| judge(agent, None).0 != Health::Healthy) => {
            DEGRADED
        }
        Status::Active => "active",
        Status::Blocked => "blocked",
        Status::Waiting => "waiting",
        Status::Maintenance => "maintenance",
    }
}

/// The status that a unit's hooks ended in, by its bag; `None` for one of a charm that does not tell.
pub fn reported_status(bag: &BTreeMap<String, String>) -> Option<Status> {
    match bag.get("status")?.as_str() {
        DEGRADED => Some(Status::Active),
        word => status_of(word),
    }
}

/// Members of this application whose unit is gone or going. Juju 4.0 lists a unit for as long as it goes,
/// and longer.
pub fn leaving_members(facts: &Facts, agent: &AgentStatus) -> BTreeSet<String> {
    let Some(expected) = facts.expected_units() else { return BTreeSet::new() };
    let is_leaver = |name: &&String| {
        let unit = UnitName::from_member_name(name);
        let is_staying = |unit: &UnitName| expected.contains(unit) && facts.stays(unit);
        unit.is_some_and(|unit| unit.app() == facts.unit.app() && !is_staying(&unit))
    };
    agent.members.iter().map(|member| &member.name).filter(is_leaver).cloned().collect()
}

/// Ids of the members among the other units that are here to stay, from their databags.
pub fn reported_members(facts: &Facts) -> BTreeSet<String> {
    let Some(peer) = &facts.peer else { return BTreeSet::new() };
    let is_member =
        |bag: &&BTreeMap<String, String>| bag.get("state").is_some_and(|state| state == "member");
    let staying = peer.units.iter().filter(|(unit, _)| facts.stays(unit)).map(|(_, bag)| bag);
    let current = staying.filter(|bag| peer.is_current(bag));
    let ids = current.filter(is_member).filter_map(|bag| bag.get("member-id"));
    ids.filter(|id| !id.is_empty()).cloned().collect()
}

/// True when this unit's hook ends in the middle of something: its own member has not got there yet, or
/// another one is on its way out.
fn is_unsettled(facts: &Facts, outcome: &Outcome, shown: &StatusMessage) -> bool {
    let agent = outcome.agent.as_ref();
    match agent.filter(|agent| is_ready(Some(agent)) && !agent.is_learner) {
        Some(agent) => outcome.pending.is_some() || !leaving_members(facts, agent).is_empty(),
        None => is_passing(shown.0) && !reported_members(facts).is_empty(),
    }
}

/// True when another unit waits for its next hook.
fn is_hook_requested(peer: &PeerRelation) -> bool {
    peer.units
        .values()
        .any(|bag| request_number(bag) > 0 && reported_status(bag).is_some_and(is_passing))
}

fn is_passing(status: Status) -> bool {
    matches!(status, Status::Waiting | Status::Maintenance)
}

/// How far a unit has counted.
fn request_number(bag: &BTreeMap<String, String>) -> u32 {
    bag.get("look").and_then(|look| look.parse().ok()).unwrap_or(0)
}

/// This unit's `look`: one more when it is its turn, nothing when everything has passed.
fn hook_request(peer: &PeerRelation, is_passing: bool) -> String {
    if !is_passing {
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
    use crate::agent::Member;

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
    fn units_take_turns_in_bringing_hooks_and_come_to_an_end() {
        let (mut one, mut other) = (String::new(), String::new());
        let mut hooks = 0;
        loop {
            let next = hook_request(&peer(&one, &other), true);
            if next == one {
                break;
            }
            assert_eq!(hook_request(&peer(&next, &other), true), next, "nobody has looked since");
            (one, other) = (other, next);
            hooks += 1;
        }
        assert_eq!((hooks, other.as_str()), (REQUESTS_MAX, "20"));
        assert_eq!(hook_request(&peer(&one, &other), false), "", "it has passed");
    }

    #[test]
    fn a_status_is_told_in_a_word_that_is_read_as_the_status() {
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
