//! What to do with the member: pure functions over the facts.

use std::collections::{BTreeMap, BTreeSet};

use health::{StopVerdict, VoterState, may_stop};
use juju::UnitName;

use super::defaults;
use crate::model::agent::{AgentStatus, Member, State};
use crate::model::data::DataLocation;
use crate::model::facts::{Facts, PeerRelation, ServiceState};
use crate::model::health::{Reason, other_voters};
use crate::model::plan::{BootstrapPlan, MemberPlan, OrphanedMembers, Plan, Run};
use crate::model::settings::{Connectivity, Role, Settings};
use crate::model::stored_state::Generation;

/// Seconds before a member without a unit is removed, if its liveness is unknown. Its unit may still be leaving by
/// itself.
pub const GONE_GRACE_S: u64 = 30;

/// Computes the plan for this hook. Must not be called in the `remove` hook.
pub(crate) fn decide(facts: &Facts, location: DataLocation) -> Plan {
    let member_plan = member_plan(facts, &location);
    let is_staying =
        matches!(member_plan, MemberPlan::Run(_) | MemberPlan::Wait(_) | MemberPlan::Blocked(_));
    Plan {
        bootstrap_plan: facts
            .peer
            .as_ref()
            .filter(|_| is_staying)
            .and_then(|peer| bootstrap_plan(facts, peer)),
        orphans: if is_staying { orphans(facts) } else { OrphanedMembers::default() },
        member_plan,
        location,
    }
}

fn member_plan(facts: &Facts, location: &DataLocation) -> MemberPlan {
    if let Some(why) = facts.leaving() {
        return match facts.stored.leaving {
            Some(_) => MemberPlan::StayStopped(why),
            None => MemberPlan::Leave(why),
        };
    }
    let Some(peer) = &facts.peer else {
        return MemberPlan::Wait("waiting for the peer relation".to_owned());
    };
    let (Some(token), Some(bootstrap_unit)) = (peer.app("token"), peer.bootstrap_unit()) else {
        return MemberPlan::Wait(
            "waiting for the Juju leader to choose the bootstrap unit".to_owned(),
        );
    };
    let claim = match location.clone() {
        DataLocation::Ready(claim) => *claim,
        DataLocation::Waiting(line) => return MemberPlan::Wait(line),
        DataLocation::Missing(line) => return MemberPlan::Blocked(line),
    };
    let (options, problem) = match (&facts.options, &facts.stored.options) {
        (Ok(options), _) => (options, None),
        (Err(line), Some(last)) => (last, Some(line.clone())),
        (Err(line), None) => return MemberPlan::Blocked(line.clone()),
    };
    let problem = problem.or(facts.extra_sans.clone().err()).or(facts.pause.clone().err());
    let Some(options) = &defaults::resolve(facts, location, options) else {
        return MemberPlan::Wait("waiting for the Juju leader to choose the quota".to_owned());
    };
    if facts.security.phase.is_none() {
        let line = facts.security.waiting.clone();
        return MemberPlan::Wait(line.unwrap_or_else(|| "waiting for a certificate".to_owned()));
    }
    let is_bootstrapping = peer.cluster_id().is_none() && bootstrap_unit == facts.unit;
    let role = if is_bootstrapping { Role::Bootstrap } else { Role::Join };
    let seeds = seeds(facts, peer);
    let reach = Connectivity::of(facts);
    match Settings::new(&facts.paths, options, &reach, &claim.data.path, token, &role, seeds) {
        Some(settings) => MemberPlan::Run(Box::new(Run {
            settings,
            claim,
            problem,
            is_to_rejoin: has_left(facts),
        })),
        None => MemberPlan::Wait("waiting for an address from Juju".to_owned()),
    }
}

fn has_left(facts: &Facts) -> bool {
    facts.agent.as_ref().is_some_and(|agent| agent.state == State::Left)
}

/// Peer URLs of the other units, from their databags and the application databag. A unit that has not joined yet keeps
/// the URLs it has seen, because the unit that published them may be gone before the join.
fn seeds(facts: &Facts, peer: &PeerRelation) -> BTreeSet<String> {
    let has_cluster = facts.agent.as_ref().is_some_and(|agent| agent.cluster_id.is_some());
    let departed = peer.departed.values().filter(|_| !has_cluster);
    let bags = peer.units.values().chain(departed).filter(|bag| peer.is_current(bag));
    let told = bags.filter_map(|bag| bag.get("peer-url")).filter(|url| !url.is_empty()).cloned();
    let cluster = peer.app("cluster").filter(|_| peer.is_current(&peer.app));
    let pairs = cluster.into_iter().flat_map(|texts| texts.split(','));
    let published = pairs.filter_map(|pair| pair.split_once('='));
    let others = published.filter(|(name, _)| *name != facts.paths.unit());
    let mut seeds: BTreeSet<String> = told.chain(others.map(|(_, url)| url.to_owned())).collect();
    if seeds.is_empty() || !has_cluster {
        seeds.extend(facts.stored.seeds.iter().cloned());
    }
    seeds
}

/// The Juju leader chooses the bootstrap unit once. It chooses another only if the first is gone and no unit reports a
/// cluster, and then uses a new token so that the two clusters can never merge.
fn bootstrap_plan(facts: &Facts, peer: &PeerRelation) -> Option<BootstrapPlan> {
    let fresh =
        || BootstrapPlan { token: facts.fresh_token.clone(), bootstrap_unit: facts.unit.clone() };
    if !facts.is_juju_leader || peer.cluster_id().is_some() {
        return None;
    }
    let Some(bootstrap_unit) = peer.bootstrap_unit().filter(|_| peer.app("token").is_some()) else {
        return Some(fresh());
    };
    let is_gone = facts.expected_units().is_some_and(|units| !units.contains(&bootstrap_unit));
    (is_gone && !any_unit_has_cluster(facts, peer)).then(fresh)
}

/// True if any unit belongs to a cluster, or a departed unit last reported being a member.
fn any_unit_has_cluster(facts: &Facts, peer: &PeerRelation) -> bool {
    let own = facts.agent.as_ref().and_then(|agent| agent.cluster_id.as_ref());
    let others = peer.units.values().filter_map(|bag| bag.get("cluster-id"));
    let departed = peer.departed.values().filter_map(cluster_of_member);
    own.into_iter().chain(others).chain(departed).any(|id| !id.is_empty())
}

/// The cluster ID of a unit whose databag says that it is a member.
fn cluster_of_member(bag: &BTreeMap<String, String>) -> Option<&String> {
    let is_member = bag.get("state").is_some_and(|state| state == State::Member.as_str());
    bag.get("cluster-id").filter(|id| is_member && !id.is_empty())
}

/// The cluster ID, as reported by the bootstrap unit once it is a member, or by any member if that unit is gone. While
/// the bootstrap unit exists only its databag counts, because another unit may have come with a disk from another
/// cluster.
pub fn formed(facts: &Facts, peer: &PeerRelation, agent: Option<&AgentStatus>) -> Option<String> {
    let bootstrap_unit = peer.bootstrap_unit()?;
    let own = || {
        let agent = agent.filter(|agent| agent.state == State::Member)?;
        agent.cluster_id.clone()
    };
    if bootstrap_unit == facts.unit {
        return own();
    }
    let is_there = facts.expected_units().is_none_or(|units| units.contains(&bootstrap_unit));
    let mut others = peer.units.values().chain(peer.departed.values());
    if is_there {
        peer.units.get(&bootstrap_unit).and_then(cluster_of_member).cloned()
    } else {
        // The bootstrap unit's last databag may be readable for only one hook. After that, use the members' reports.
        own().or_else(|| others.find_map(cluster_of_member).cloned())
    }
}

/// Members of this application whose unit is gone. Only the Juju leader removes one, and only while its member has a
/// quorum. Every unit notes them, because without `goal-state` a single departed hook is the only evidence.
fn orphans(facts: &Facts) -> OrphanedMembers {
    let mut since_s = facts.stored.gone_since_s.clone();
    if let Some(unit) = facts.departing.as_ref().filter(|unit| facts.has_departed(unit)) {
        since_s.entry(unit.member_name()).or_insert(facts.now_s);
    }
    let Some(agent) = facts.agent.as_ref().filter(|agent| agent.is_ready) else {
        return OrphanedMembers { remove: None, since_s };
    };
    let expected = facts.expected_units();
    let is_gone = |unit: UnitName| match &expected {
        Some(expected) => unit.app() == facts.unit.app() && !expected.contains(&unit),
        None => facts.has_departed(&unit),
    };
    let is_orphan = |member: &&Member| {
        (UnitName::from_member_name(&member.name).is_some_and(is_gone)
            || is_dead_and_removed(facts, member))
            && Some(&member.id) != agent.member_id.as_ref()
    };
    let orphans: Vec<_> = agent.members.iter().filter(is_orphan).collect();
    let since = |name: &String| *since_s.get(name).unwrap_or(&facts.now_s);
    let is_due = |member: &&&Member| {
        member.is_alive == Some(false)
            || facts.now_s.saturating_sub(since(&member.name)) >= GONE_GRACE_S
    };
    OrphanedMembers {
        remove: orphans
            .iter()
            .find(is_due)
            .filter(|_| facts.is_juju_leader)
            .map(|member| member.name.clone()),
        since_s: orphans.iter().map(|member| (member.name.clone(), since(&member.name))).collect(),
    }
}

/// True for an unreachable member of this application whose unit is dying or gone. Its own hooks
/// cannot remove it, and its vote makes the removal of a live member unsafe.
pub fn is_dead_and_removed(facts: &Facts, member: &Member) -> bool {
    let is_removed = |unit: UnitName| {
        unit.app() == facts.unit.app() && unit != facts.unit && !facts.stays(&unit)
    };
    member.is_alive == Some(false)
        && UnitName::from_member_name(&member.name).is_some_and(is_removed)
}

/// Why a member that could not leave must keep running: it still counts as a voter, and the units
/// that stay have no quorum without it. `None` when it may stop.
pub fn obstacle_to_stop(facts: &Facts, agent: &AgentStatus) -> Option<String> {
    if !facts.others_stay() || agent.is_learner {
        return None;
    }
    let voters = || agent.members.iter().filter(|member| !member.is_learner);
    // A member that restarts without a quorum stays in state `starting`. So does one that was removed while it was down, if
    // it cannot reach the others; the Juju leader's member list tells the two apart.
    let is_voter = match agent.state {
        State::Starting => {
            voters().any(|member| Some(&member.id) == agent.member_id.as_ref())
                && facts
                    .peer
                    .as_ref()
                    .and_then(PeerRelation::member_units)
                    .is_none_or(|units| units.contains(&facts.unit))
        }
        state => matches!(state, State::Member | State::Leaving),
    };
    if !is_voter {
        return None;
    }
    let others = other_voters(agent, |voter| voter.is_alive == Some(true));
    // The member is removed, so it counts as serving: an impairment might have passed.
    let remedy = match may_stop(VoterState::Serving, &others) {
        StopVerdict::Safe | StopVerdict::OtherFault(..) => return None,
        StopVerdict::LosesQuorum(unit, VoterState::Impaired(impairment)) => {
            Reason::Impaired(unit, impairment).to_string()
        }
        StopVerdict::LosesQuorum(..) | StopVerdict::Interrupts => {
            "start the other units, or remove dead ones with juju remove-unit --force".to_owned()
        }
    };
    let serving = others.iter().filter(|(_, state)| *state == VoterState::Serving).count();
    Some(format!(
        "cannot leave without losing quorum: {serving} of {} voters would remain; {remedy}",
        voters().count()
    ))
}

/// The action that the service needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The service already runs the wanted generation.
    Nothing,
    /// The service is not running.
    Start,
    /// The service runs another generation, and no other member depends on it.
    Restart,
    /// The service runs another generation and counts toward the quorum: restart one member at a time.
    RollingRestart,
}

/// The action needed to run `wanted`. `is_bootstrap_new` means that the bootstrap settings changed, which affects only
/// a member without data.
pub fn step(facts: &Facts, wanted: &Generation, is_bootstrap_new: bool) -> Step {
    if facts.service != ServiceState::Up {
        return Step::Start;
    }
    let agent = facts.agent.as_ref();
    if facts.stored.running.as_ref() == Some(wanted) {
        let has_cluster = agent.is_some_and(|agent| agent.cluster_id.is_some());
        return if is_bootstrap_new && !has_cluster { Step::Restart } else { Step::Nothing };
    }
    match agent {
        Some(agent) if agent.state == State::Member && agent.members.len() > 1 => {
            Step::RollingRestart
        }
        _ => Step::Restart,
    }
}

/// True if a generation that does not become ready should be rolled back: the previous one was ready, only the change
/// can be the cause, and the change is not a new address, which cannot be undone. A member that already had no quorum
/// proves nothing about the change.
pub fn can_roll_back(facts: &Facts, wanted: &Generation) -> bool {
    let Some(last) = &facts.stored.running else { return false };
    let hosts = |env: &str| {
        let line = env.lines().find(|line| line.starts_with("ETCD_INITIAL_ADVERTISE_PEER_URLS="));
        let url = line.and_then(|line| line.split('"').nth(1)).unwrap_or_default();
        url.rsplit_once(':').map(|(host, _)| host.to_owned())
    };
    // An unresponsive agent may be the result of this same change, begun by a hook that was killed.
    let is_fit = facts.agent.as_ref().is_none_or(|agent| agent.is_ready);
    facts.stored.is_proven
        && is_fit
        && last != wanted
        && hosts(&last.member_env) == hosts(&wanted.member_env)
}
