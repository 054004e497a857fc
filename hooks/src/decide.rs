//! What a hook decides: pure functions over a snapshot of the facts.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Hook, RelationEvent, StorageEvent, UnitName};

use crate::agent::{AgentStatus, Member, State};
use crate::certificates::provider;
use crate::data_location::{Claim, DataLocation, data_location};
use crate::facts::{Facts, PeerRelation, Service};
use crate::settings::{Reach, Role, Settings};
use crate::stored_state::{Generation, Leaving};

/// How long a member without a unit is left alone when nobody can tell whether it is alive: its
/// unit may be in the middle of leaving by itself.
pub const GONE_GRACE_S: u64 = 30;

/// What to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// What the Juju leader writes so that the cluster can be founded, in a later hook.
    pub genesis: Option<Genesis>,
    /// What becomes of this unit's member.
    pub member_plan: MemberPlan,
    /// Members whose unit is gone.
    pub orphans: OrphanedMembers,
}

/// Who founds the cluster, and the text that keeps it apart from others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Genesis {
    /// The cluster token.
    pub token: String,
    /// The unit.
    pub founder: UnitName,
}

/// What becomes of this unit's member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberPlan {
    /// It gives up its place, and the service stops.
    Leave(Leaving),
    /// It has left: the service stays down.
    StayAway(Leaving),
    /// Not yet: the line says what for.
    Wait(String),
    /// Not before a person has acted; what runs goes on running.
    Blocked(String),
    /// It runs with these settings.
    Run(Box<Run>),
}

/// A member that is to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// Its settings.
    pub settings: Settings,
    /// Its data directory.
    pub claim: Claim,
    /// What is wrong with the options; the settings then come from the last good ones.
    pub problem: Option<String>,
    /// True when its directory is marked as left although the unit is here to stay: what is in it
    /// is put aside and the member joins again.
    pub is_to_rejoin: bool,
}

/// Members without a unit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OrphanedMembers {
    /// The one to remove in this hook, by name.
    pub remove: Option<String>,
    /// Since when each has been one, for the next hook.
    pub since_s: BTreeMap<String, u64>,
}

/// Decides. Must not be asked in the `remove` hook, when there is nothing left to decide.
pub fn decide(facts: &Facts) -> Plan {
    let member_plan = member_plan(facts);
    let is_staying =
        matches!(member_plan, MemberPlan::Run(_) | MemberPlan::Wait(_) | MemberPlan::Blocked(_));
    Plan {
        genesis: facts.peer.as_ref().filter(|_| is_staying).and_then(|peer| genesis(facts, peer)),
        orphans: if is_staying { orphans(facts) } else { OrphanedMembers::default() },
        member_plan,
    }
}

fn member_plan(facts: &Facts) -> MemberPlan {
    if let Some(why) = leaving(facts) {
        return match facts.stored.leaving {
            Some(_) => MemberPlan::StayAway(why),
            None => MemberPlan::Leave(why),
        };
    }
    let Some(peer) = &facts.peer else {
        return MemberPlan::Wait("waiting for the peer relation".to_owned());
    };
    let (Some(token), Some(founder)) = (peer.app("token"), peer.founder()) else {
        return MemberPlan::Wait(
            "waiting for the Juju leader to name the founding unit".to_owned(),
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
    if facts.security.phase.is_none() {
        let line = facts.security.waiting.clone();
        return MemberPlan::Wait(line.unwrap_or_else(|| "waiting for a certificate".to_owned()));
    }
    let is_founding = peer.cluster_id().is_none() && founder == facts.unit;
    let role = if is_founding { Role::Founder } else { Role::Joiner };
    let seeds = seeds(facts, peer);
    let reach = Reach::of(facts);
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

/// Why this unit leaves or has left, if it does. Storage that comes back makes it a unit again; one
/// that is removed never is.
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

/// True when the member's data are on the storage, or would be.
fn is_on_storage(facts: &Facts) -> bool {
    facts.stored.data_dir.as_ref().is_none_or(|data_dir| *data_dir != facts.paths.data())
}

fn has_left(facts: &Facts) -> bool {
    facts.agent.as_ref().is_some_and(|agent| agent.state == State::Left)
}

/// Peer URLs of the others: from their databags, and from the application's. A unit without
/// a place in the cluster keeps those it has seen: whoever told it may be gone before it has asked.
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

/// The Juju leader names the founder once. It names another one only when the first is gone and
/// nobody says that there is a cluster; with another token, so that the two can never be one.
fn genesis(facts: &Facts, peer: &PeerRelation) -> Option<Genesis> {
    let fresh = || Genesis { token: facts.fresh_token.clone(), founder: facts.unit.clone() };
    if !facts.is_juju_leader || peer.cluster_id().is_some() {
        return None;
    }
    let Some(founder) = peer.founder().filter(|_| peer.app("token").is_some()) else {
        return Some(fresh());
    };
    let is_gone = facts.expected_units().is_some_and(|units| !units.contains(&founder));
    (is_gone && !has_anybody_a_cluster(facts, peer)).then(fresh)
}

/// True when some unit has a place in a cluster, or one that went was a member when it last said so.
fn has_anybody_a_cluster(facts: &Facts, peer: &PeerRelation) -> bool {
    let own = facts.agent.as_ref().and_then(|agent| agent.cluster_id.as_ref());
    let others = peer.units.values().filter_map(|bag| bag.get("cluster-id"));
    let departed = peer.departed.values().filter_map(cluster_of_member);
    own.into_iter().chain(others).chain(departed).any(|id| !id.is_empty())
}

/// The cluster of a unit whose bag says that it is a member.
fn cluster_of_member(bag: &BTreeMap<String, String>) -> Option<&String> {
    let is_member = bag.get("state").is_some_and(|state| state == State::Member.as_str());
    bag.get("cluster-id").filter(|id| is_member && !id.is_empty())
}

/// The cluster, as the founder reports it once it is a member; as any member does when the founder
/// is gone. Only the founder's databag counts while it is there: another unit may have come with the
/// disk of another cluster.
pub fn formed(facts: &Facts, peer: &PeerRelation, agent: Option<&AgentStatus>) -> Option<String> {
    let founder = peer.founder()?;
    let own = || {
        let agent = agent.filter(|agent| agent.state == State::Member)?;
        agent.cluster_id.clone()
    };
    if founder == facts.unit {
        return own();
    }
    let is_there = facts.expected_units().is_none_or(|units| units.contains(&founder));
    let mut others = peer.units.values().chain(peer.departed.values());
    match is_there {
        true => peer.units.get(&founder).and_then(cluster_of_member).cloned(),
        // The founder's last databag may be there for one hook only; then the cluster has to tell.
        false => own().or_else(|| others.find_map(cluster_of_member).cloned()),
    }
}

/// Members of this application whose unit is gone. Only the Juju leader has any, only when its agent
/// has a majority and Juju has told of all units: no answer is not absence.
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

/// What the service needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// It runs with what is wanted.
    Nothing,
    /// It does not run.
    Start,
    /// It runs with something else; nobody depends on it.
    Restart,
    /// It runs with something else and others count on it: one after another.
    RestartInTurn,
}

/// What the service needs to run `wanted`. `is_bootstrap_new` tells that what a member without data
/// reads has changed; only such a member cares.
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
            Step::RestartInTurn
        }
        _ => Step::Restart,
    }
}

/// True when a generation that does not become ready is taken back: the last one was ready, nothing
/// but the change can be the reason, and the change is not where the unit is, which cannot be taken
/// back. A member that was up and had no majority proves nothing about the change.
pub fn can_roll_back(facts: &Facts, wanted: &Generation) -> bool {
    let Some(last) = &facts.stored.running else { return false };
    let hosts = |env: &str| {
        let line = env.lines().find(|line| line.starts_with("ETCD_INITIAL_ADVERTISE_PEER_URLS="));
        let url = line.and_then(|line| line.split('"').nth(1)).unwrap_or_default();
        url.rsplit_once(':').map(|(host, _)| host.to_owned())
    };
    // One that does not answer may be this very change, begun by a hook that was killed.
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

/// True for the last hook of a relation: its databag takes nothing any more.
pub fn is_broken(hook: &Hook) -> bool {
    matches!(hook, Hook::Relation { event: RelationEvent::Broken, .. })
}
