//! A hook's decisions: pure functions over a snapshot of the facts.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Hook, RelationEvent, StorageEvent, UnitName};

use crate::agent::{AgentStatus, Member, State};
use crate::certificates::provider;
use crate::data_location::{DataDirClaim, DataLocation, data_location};
use crate::defaults;
use crate::facts::{Facts, PeerRelation, Service};
use crate::settings::{Connectivity, Role, Settings};
use crate::stored_state::{Generation, Leaving};

/// Seconds before a member without a unit is removed, if its liveness is unknown. Its unit may still be leaving by
/// itself.
pub const GONE_GRACE_S: u64 = 30;

/// The actions that a hook has decided on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// What the Juju leader publishes so that a later hook can bootstrap the cluster.
    pub bootstrap_plan: Option<BootstrapPlan>,
    /// What to do with this unit's member.
    pub member_plan: MemberPlan,
    /// Members whose unit is gone.
    pub orphans: OrphanedMembers,
}

/// The unit that bootstraps the cluster, and the cluster token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BootstrapPlan {
    /// The cluster token.
    pub token: String,
    /// The bootstrap unit.
    pub bootstrap_unit: UnitName,
}

/// What to do with this unit's member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberPlan {
    /// Leave the cluster and stop the service.
    Leave(Leaving),
    /// The member has left: keep the service stopped.
    StayStopped(Leaving),
    /// Wait for what the message names.
    Wait(String),
    /// Wait for the operator. A running member keeps running.
    Blocked(String),
    /// Run with these settings.
    Run(Box<Run>),
}

/// How to run the member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// The member's settings.
    pub settings: Settings,
    /// The member's data directory.
    pub claim: DataDirClaim,
    /// The error in the options, if any. The settings then come from the last good options.
    pub problem: Option<String>,
    /// True if the data belongs to a member that left although the unit is staying. The data is archived and the member
    /// rejoins.
    pub is_to_rejoin: bool,
}

/// Members without a unit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OrphanedMembers {
    /// Name of the member to remove in this hook.
    pub remove: Option<String>,
    /// When each member was first seen without a unit, in Unix seconds. Stored for the next hook.
    pub since_s: BTreeMap<String, u64>,
}

/// Computes the plan for this hook. Must not be called in the `remove` hook.
pub fn decide(facts: &Facts) -> Plan {
    let member_plan = member_plan(facts);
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
    }
}

fn member_plan(facts: &Facts) -> MemberPlan {
    if let Some(why) = leaving(facts) {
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
    let claim = match data_location(facts, token) {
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
    let Some(options) = &defaults::resolve(facts, options) else {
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

/// Why this unit is leaving or has left, if so. A unit that left with its storage rejoins when the storage returns; a
/// removed unit never does.
fn leaving(facts: &Facts) -> Option<Leaving> {
    if facts.hook == Hook::Stop || facts.is_dying() {
        return Some(Leaving::Removed);
    }
    match (&facts.hook, facts.stored.leaving) {
        (_, Some(Leaving::Removed)) => Some(Leaving::Removed),
        (Hook::Storage { name, event: StorageEvent::Attached }, _) if name == "data" => None,
        (_, Some(Leaving::Storage)) => Some(Leaving::Storage),
        (Hook::Storage { name, event: StorageEvent::Detaching }, None) if name == "data" => {
            is_on_storage(facts).then_some(Leaving::Storage)
        }
        _ => None,
    }
}

/// True if the member's data is, or would be, on the attached storage.
fn is_on_storage(facts: &Facts) -> bool {
    facts.stored.data_dir.as_ref().is_none_or(|data_dir| *data_dir != facts.paths.data())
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
    match is_there {
        true => peer.units.get(&bootstrap_unit).and_then(cluster_of_member).cloned(),
        // The bootstrap unit's last databag may be readable for only one hook. After that, use the members' reports.
        false => own().or_else(|| others.find_map(cluster_of_member).cloned()),
    }
}

/// Members of this application whose unit is gone. Reported only on the Juju leader, and only when its member has a
/// quorum and Juju has listed all units: a missing response does not prove that a unit is gone.
fn orphans(facts: &Facts) -> OrphanedMembers {
    let ready = facts.agent.as_ref().filter(|agent| agent.is_ready && facts.is_juju_leader);
    let (Some(agent), Some(expected)) = (ready, facts.expected_units()) else {
        return OrphanedMembers { remove: None, since_s: facts.stored.gone_since_s.clone() };
    };
    let is_orphan = |member: &&Member| {
        let unit = UnitName::from_member_name(&member.name);
        let is_gone = |unit: UnitName| unit.app() == facts.unit.app() && !expected.contains(&unit);
        (unit.is_some_and(is_gone) || is_dead_and_removed(facts, member))
            && Some(&member.id) != agent.member_id.as_ref()
    };
    let orphans: Vec<_> = agent.members.iter().filter(is_orphan).collect();
    let since = |name: &String| *facts.stored.gone_since_s.get(name).unwrap_or(&facts.now_s);
    let is_due = |member: &&&Member| {
        member.is_alive == Some(false)
            || facts.now_s.saturating_sub(since(&member.name)) >= GONE_GRACE_S
    };
    OrphanedMembers {
        remove: orphans.iter().find(is_due).map(|member| member.name.clone()),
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
    if !facts.others_stay() || agent.member_id.is_none() || agent.is_learner {
        return None;
    }
    let voters = || agent.members.iter().filter(|member| !member.is_learner);
    let others = voters().filter(|member| Some(&member.id) != agent.member_id.as_ref());
    let alive = others.filter(|member| member.is_alive == Some(true)).count();
    let is_voter = matches!(agent.state, State::Member | State::Leaving);
    (is_voter && alive <= voters().count() / 2).then(|| {
        format!(
            "cannot leave without losing quorum: {alive} of {} voters would remain; start the other \
             units, or remove dead ones with juju remove-unit --force",
            voters().count()
        )
    })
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
    if facts.service != Service::Up {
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

/// True for a unit that is leaving or has left.
pub fn is_leaving(facts: &Facts) -> bool {
    leaving(facts).is_some()
}

/// True when a hook must change nothing, on a unit that is not known to be leaving.
///
/// `certificates-relation-departed` exists only to tell a dying unit so. A `-relation-broken` hook
/// without `goal-state` cannot distinguish the end of the relation from the end of this unit; if the
/// unit stays, its next hook finds the relation gone.
pub fn is_skipped(facts: &Facts) -> bool {
    let is_ambiguous = is_broken(&facts.hook) && facts.goal.is_none();
    let is_notice = facts.hook == Hook::relation(provider::ENDPOINT, RelationEvent::Departed);
    (is_ambiguous || is_notice) && !is_leaving(facts)
}

/// True for a `-relation-broken` hook, in which the relation's databag is no longer writable.
pub fn is_broken(hook: &Hook) -> bool {
    matches!(hook, Hook::Relation { event: RelationEvent::Broken, .. })
}
