//! Gathers the facts from Juju, the agent and the machine. Changes nothing except the cache of Juju's responses in the
//! stored state.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Bag, Environment, Hook, RelationEvent, RelationId, UnitName};

use crate::features;
use crate::machine::host::random_bytes;
use crate::machine::relations::live_relations;
use crate::machine::unit::Unit;
use crate::model::data::{Capacity, DataDir};
use crate::model::databag::CLUSTER;
use crate::model::error::{Error, FileError};
use crate::model::facts::{Addresses, Facts, Goal, PeerRelation};
use crate::model::options::source::Source;
use crate::model::options::{Options, Pause, extra_sans};
use crate::model::security::Security;
use crate::model::stored_state::StoredState;

/// Length of a cluster token; 36 possible characters each.
const TOKEN_CHARS: usize = 16;

/// The characters of a cluster token.
const TOKEN_ALPHABET: &[u8; 36] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/// Gathers the facts for one round. An unresponsive agent is not an error.
pub(super) fn gather(unit: &Unit, stored: &mut StoredState) -> Result<Facts, Error> {
    let Unit { environment, tools, paths, .. } = unit;
    let config = tools.config_get()?;
    let (source, now_s) = (Source::read(&config), unit.host.now().as_secs());
    let resource = features::release::read(unit, &source, now_s, stored);
    // Before the databags: a unit that became the leader after reading them would overwrite its predecessor's last writes,
    // such as the bootstrap unit.
    let is_juju_leader = tools.is_leader()?;
    let (peer, goal) = peer_and_goal(unit)?;
    let config = features::tls::defaults::resolve(&config, peer.as_ref(), stored);
    let storage = features::data::read(unit)?;
    let has_other_units = goal.is_none() && may_have_other_units(unit, is_juju_leader);
    let mut facts = Facts {
        hook: environment.hook.clone(),
        unit: environment.unit.clone(),
        model: environment.model.clone(),
        zone: environment.zone.clone(),
        departing: environment
            .relation
            .as_ref()
            .and_then(|relation| relation.departing_unit.clone()),
        now_s,
        fresh_token: token()?,
        is_juju_leader,
        addresses: Addresses::default(),
        options: Options::read(&config),
        extra_sans: extra_sans::read(&config, &environment.unit),
        pause: Pause::read(&config),
        config,
        capacity: Capacity::read(&storage, &paths.data()),
        source,
        peer,
        goal,
        has_other_units,
        agent: unit.agent().status()?,
        service: unit.service().state()?,
        stored: stored.clone(),
        storage,
        local: DataDir::read(paths.data())?,
        resource,
        security: Security::default(),
        paths: paths.clone(),
    };
    facts.addresses =
        features::member::read(unit, stored.running.is_some() && facts.leaving().is_none())?;
    Ok(facts)
}

/// Without `goal-state`, only the Juju leader can list the units. If this unit does not lead, another one does.
fn may_have_other_units(unit: &Unit, is_juju_leader: bool) -> bool {
    if !is_juju_leader {
        return true;
    }
    let Some(units) = unit.tolerate(unit.tools.unit_statuses()) else { return true };
    units.len() > 1
}

fn token() -> Result<String, FileError> {
    let character = |byte: u8| char::from(TOKEN_ALPHABET[usize::from(byte) % TOKEN_ALPHABET.len()]);
    Ok(random_bytes::<TOKEN_CHARS>()?.into_iter().map(character).collect())
}

/// Reads the peer relation with its current units, and Juju's `goal-state`.
fn peer_and_goal(unit: &Unit) -> Result<(Option<PeerRelation>, Option<Goal>), Error> {
    let tools = &unit.tools;
    let relation = live_relations(unit, CLUSTER)?.into_iter().next();
    let listed = relation.as_ref().map(|id| tools.relation_list(id)).transpose()?;
    // Read the goal after the unit list: a unit added in between is then only in the goal. In the opposite order it
    // would be mistaken for a removed unit.
    let goal = goal_state(unit);
    let (Some(id), Some(listed)) = (relation, listed) else { return Ok((None, goal)) };
    Ok((Some(peer(unit, id, listed, goal.as_ref())?), goal))
}

/// Juju 4.0 keeps listing removed units and runs no departed hook for them, so only units that are also in `goal-state`
/// count.
fn peer(
    unit: &Unit,
    id: RelationId,
    listed: Vec<UnitName>,
    goal: Option<&Goal>,
) -> Result<PeerRelation, Error> {
    let Unit { environment, tools, .. } = unit;
    let bag = |unit: &UnitName| tools.relation_get(&id, &Bag::Unit(unit.clone()));
    let is_there = |unit: &UnitName| goal.is_none_or(|goal| goal.contains_key(unit));
    let (there, gone): (Vec<_>, Vec<_>) = listed.into_iter().partition(is_there);
    let mut units = BTreeMap::new();
    for unit in there {
        let entries = bag(&unit)?;
        units.insert(unit, entries);
    }
    // Juju normally keeps a departed unit's databag, and a unit that never entered the relation has none.
    let last_databag = |other: UnitName| match bag(&other) {
        Err(error) if error.is_not_found() || error.is_relation_gone() => Ok(None),
        read => Ok(Some((other, read?))),
    };
    let app = tools.relation_get(&id, &Bag::App(environment.unit.app().to_owned()))?;
    let mut peer = PeerRelation {
        id: id.clone(),
        app,
        own: bag(&environment.unit)?,
        units,
        departed: BTreeMap::new(),
    };
    // Without `goal-state`, only the member list names units that have left the relation.
    let members = if goal.is_none() { peer.member_units().unwrap_or_default() } else { Vec::new() };
    let parted = parted_by_removal(&environment.unit, goal).chain(members);
    let parted = parted.filter(|one| *one != environment.unit && !peer.units.contains_key(one));
    let departed: BTreeSet<UnitName> =
        gone.into_iter().chain(departed_now(environment)).chain(parted).collect();
    peer.departed = departed
        .into_iter()
        .map(last_databag)
        .filter_map(Result::transpose)
        .collect::<Result<_, Error>>()?;
    Ok(peer)
}

/// Units that still exist but may have left this unit's view of the relation, because one of the two is dying.
fn parted_by_removal(own: &UnitName, goal: Option<&Goal>) -> impl Iterator<Item = UnitName> {
    let is_own_dying = goal.is_some_and(|goal| goal.get(own) == Some(&true));
    let others = goal.into_iter().flatten().filter(move |(unit, _)| *unit != own);
    others.filter(move |(_, is_dying)| is_own_dying || **is_dying).map(|(unit, _)| unit.clone())
}

/// The other unit that departs in this hook.
fn departed_now(environment: &Environment) -> Option<UnitName> {
    let departed = Hook::relation(CLUSTER, RelationEvent::Departed);
    if environment.hook != departed {
        return None;
    }
    let relation = environment.relation.as_ref()?;
    relation.remote_unit.clone().filter(|unit| *unit != environment.unit)
}

/// The units in Juju's `goal-state`. `None` if the call fails, which it can do permanently, or the result lacks this
/// unit. Only departed hooks then show that a unit is gone.
fn goal_state(unit: &Unit) -> Option<Goal> {
    unit.tolerate(unit.tools.goal_state()).filter(|goal| goal.contains_key(&unit.environment.unit))
}
