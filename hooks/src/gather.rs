//! Gathers the facts from Juju, the agent and the machine. Changes nothing except the cache of Juju's responses in the
//! stored state.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::time::{SystemTime, UNIX_EPOCH};

use juju::{
    AddressKind, Bag, Environment, Hook, Network, RelationEvent, RelationId, Tools, UnitName,
};

use crate::agent::Agent;
use crate::certificates::{Security, extra_sans};
use crate::data_dir::DataDir;
use crate::databag::Endpoint;
use crate::defaults::Capacity;
use crate::error::Error;
use crate::facts::{Addresses, Facts, Goal, PeerRelation};
use crate::files::FileError;
use crate::options::Options;
use crate::paths::Paths;
use crate::refresh::Pause;
use crate::resource;
use crate::service::Service;
use crate::source::Source;
use crate::storage::Storage;
use crate::stored_state::StoredState;

/// Length of a cluster token; 36 possible characters each.
const TOKEN_CHARS: usize = 16;

/// The characters of a cluster token.
const TOKEN_ALPHABET: &[u8; 36] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/// The peer endpoint.
const CLUSTER: &str = "cluster";

/// Gathers the facts for one hook. Certificates are reconciled afterwards.
///
/// # Errors
///
/// When a hook tool fails or the machine's state cannot be read. An unresponsive agent is not an error.
pub fn gather(
    environment: &Environment,
    tools: &Tools,
    paths: &Paths,
    service: &Service,
    stored: &mut StoredState,
) -> Result<Facts, Error> {
    let config = tools.config_get()?;
    let (source, now_s) = (Source::read(&config), now_s());
    let resource = resource::read(tools, &environment.hook, &source, now_s, stored);
    let relation = environment.relation.as_ref();
    let (peer, goal) = peer_and_goal(environment, tools)?;
    let storage = Storage::read(tools)?;
    Ok(Facts {
        hook: environment.hook.clone(),
        unit: environment.unit.clone(),
        model: environment.model.clone(),
        departing: relation.and_then(|relation| relation.departing_unit.clone()),
        now_s,
        fresh_token: token()?,
        is_juju_leader: tools.is_leader()?,
        addresses: addresses(tools),
        options: Options::read(&config),
        extra_sans: extra_sans::read(&config, &environment.unit),
        pause: Pause::read(&config),
        capacity: Capacity::read(&storage, &paths.data()),
        source,
        peer,
        goal,
        agent: Agent::new(paths).status()?,
        service: service.state()?,
        stored: stored.clone(),
        storage,
        local: DataDir::read(paths.data())?,
        resource,
        security: Security::default(),
        paths: paths.clone(),
    })
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

fn token() -> Result<String, FileError> {
    let path = std::path::Path::new("/dev/urandom");
    let mut bytes = [0; TOKEN_CHARS];
    let read = |mut file: fs::File| file.read_exact(&mut bytes);
    fs::File::open(path).and_then(read).map_err(FileError::of("read", path))?;
    let character = |byte: u8| char::from(TOKEN_ALPHABET[usize::from(byte) % TOKEN_ALPHABET.len()]);
    Ok(bytes.into_iter().map(character).collect())
}

fn addresses(tools: &Tools) -> Addresses {
    // Early in a unit's life, a binding without network configuration returns an error.
    let network = |binding: &str| tools.network_get(binding, None).unwrap_or_default();
    let unit = |kind| tools.unit_get(kind).ok().flatten();
    let private = || unit(AddressKind::Private);
    let bind = |network: &Network| network.bind_address().map(str::to_owned);
    let tell = |network: &Network| network.ingress_address().map(str::to_owned);
    let (peer, client) = (network(CLUSTER), network("client"));
    let db = network(Endpoint::Db.name());
    let reached = |network: &Network| tell(network).or_else(|| bind(network));
    Addresses {
        db_bind: bind(&db).filter(|db| Some(db) != bind(&client).as_ref()),
        db: reached(&db).filter(|db| Some(db) != reached(&client).as_ref()),
        peer_bind: bind(&peer),
        peer: reached(&peer).or_else(private),
        client_bind: bind(&client),
        client: reached(&client),
        public: unit(AddressKind::Public),
    }
}

/// Reads the peer relation with its current units, and Juju's `goal-state`.
fn peer_and_goal(
    environment: &Environment,
    tools: &Tools,
) -> Result<(Option<PeerRelation>, Option<Goal>), Error> {
    let relation = tools.relation_ids(CLUSTER)?.into_iter().next();
    let listed = relation.as_ref().map(|id| tools.relation_list(id)).transpose()?;
    // Read the goal after the unit list: a unit added in between is then only in the goal. In the opposite order it
    // would be mistaken for a removed unit.
    let goal = goal_state(tools, &environment.unit);
    let (Some(id), Some(listed)) = (relation, listed) else { return Ok((None, goal)) };
    Ok((Some(peer(environment, tools, id, listed, goal.as_ref())?), goal))
}

/// Juju 4.0 keeps listing removed units and runs no departed hook for them, so only units that are also in `goal-state`
/// count.
fn peer(
    environment: &Environment,
    tools: &Tools,
    id: RelationId,
    listed: Vec<UnitName>,
    goal: Option<&Goal>,
) -> Result<PeerRelation, Error> {
    let bag = |unit: &UnitName| tools.relation_get(&id, &Bag::Unit(unit.clone()));
    let is_there = |unit: &UnitName| goal.is_none_or(|goal| goal.contains_key(unit));
    let (there, gone): (Vec<_>, Vec<_>) = listed.into_iter().partition(is_there);
    let mut units = BTreeMap::new();
    for unit in there {
        let entries = bag(&unit)?;
        units.insert(unit, entries);
    }
    // Juju normally keeps a departed unit's databag. A missing one is ignored.
    let last_databag = |unit: UnitName| bag(&unit).ok().map(|entries| (unit, entries));
    let parted = parted_by_removal(&environment.unit, goal).filter(|one| !units.contains_key(one));
    let departed: BTreeSet<UnitName> =
        gone.into_iter().chain(departed_now(environment)).chain(parted).collect();
    let departed = departed.into_iter().filter_map(last_databag).collect();
    let app = tools.relation_get(&id, &Bag::App(environment.unit.app().to_owned()))?;
    let own = bag(&environment.unit)?;
    Ok(PeerRelation { id, app, own, units, departed })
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
    let relation = environment.relation.as_ref().filter(|_| environment.hook == departed)?;
    relation.remote_unit.clone().filter(|unit| *unit != environment.unit)
}

/// The units in Juju's `goal-state`. `None` if the call fails for any reason or the result lacks this unit; no unit is
/// considered missing then.
pub fn goal_state(tools: &Tools, own: &UnitName) -> Option<Goal> {
    let state = tools.goal_state().ok()?;
    let units = state.units.into_iter().map(|(unit, goal)| (unit, goal.is_dying()));
    Some(units.collect()).filter(|units: &Goal| units.contains_key(own))
}
