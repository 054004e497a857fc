//! Whether the application can restart its members one at a time without losing quorum. Pure.

use juju::Status;

use super::{PAUSED, RELEASE, staying};
use crate::facts::Facts;
use crate::health::judge;
use crate::peer_hooks::reported_status;
use crate::restart::is_ready;

/// Every reason not to start a refresh now, each with its remedy.
pub fn obstacles(facts: &Facts) -> Vec<String> {
    let mut lines: Vec<String> = cluster_problem(facts).into_iter().collect();
    let members = facts.agent.as_ref().map(|agent| agent.members.as_slice()).unwrap_or_default();
    for (unit, is_dying) in facts.goal.iter().flatten().filter(|_| !members.is_empty()) {
        let is_voter = members.iter().any(|one| one.name == unit.member_name() && !one.is_learner);
        if *is_dying {
            lines.push(format!("{unit} is being removed: wait until it is gone"));
        } else if !is_voter {
            lines.push(format!("{unit} has not joined yet: wait until it is active"));
        }
    }
    let bags = staying(facts);
    let mut releases: Vec<_> = bags.values().filter_map(|bag| bag.get(RELEASE)).collect();
    releases.dedup();
    if releases.len() > 1 || bags.values().any(|bag| bag.contains_key(PAUSED)) {
        lines.push("the previous refresh has not finished: see juju status".to_owned());
    }
    if lines.is_empty() {
        let busy = bags.iter().filter(|(_, bag)| reported_status(bag) != Some(Status::Active));
        lines.extend(busy.map(|(unit, _)| format!("{unit} is not active: see juju status")));
    }
    lines
}

/// The cluster's worst problem as this unit's member sees it.
pub(super) fn cluster_problem(facts: &Facts) -> Option<String> {
    let Some(agent) = facts.agent.as_ref().filter(|agent| is_ready(Some(agent))) else {
        return Some("this unit's member is not serving: run action health".to_owned());
    };
    let (health, reasons) = judge(agent, facts.goal.as_ref());
    reasons.first().map(|reason| format!("the cluster is {health}: {reason}"))
}
