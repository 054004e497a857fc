//! The controller's state: applications, units, machines, relations, storage and secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;

use crate::charm::{Charm, Role};
use crate::clock::Clock;
use crate::context::{ActionRun, Context, SecretChange};
use crate::error::{Error, Result};
use crate::journal::{Entry, Fault};
use crate::machine::Machine;
use crate::model::Outcome;
use crate::random::Random;
use crate::simulation::transient::Transients;
use crate::storage::Storage;
use crate::timers::Timers;
use crate::uniter::exec::Commands;
use crate::version::Version;

/// Keys and values of a databag, a config, a secret.
pub type Bag = BTreeMap<String, String>;

/// A status with its message.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Status {
    /// `active`, `waiting`, ... as Juju names them.
    pub status: String,
    /// One line, may be empty.
    pub message: String,
}

impl Status {
    pub(crate) fn new(status: &str, message: &str) -> Self {
        Self { status: status.into(), message: message.into() }
    }
}

/// The controller's database.
#[derive(Debug)]
pub(crate) struct State {
    pub juju: Version,
    pub random: Random,
    pub clock: Clock,
    /// How long a leader whose machine is down keeps its lease.
    pub dead_leader_lease: Duration,
    pub timers: Timers,
    pub transients: Transients,
    pub commands: Commands,
    /// The machines whose agent the operator has stopped.
    pub stopped_agents: BTreeSet<u32>,
    pub is_controller_down: bool,
    /// The actions that wait for their unit's agent, oldest first.
    pub queued_actions: Vec<QueuedAction>,
    /// The outcomes of the actions that were queued, by action ID.
    pub outcomes: BTreeMap<u32, Outcome>,
    pub model_uuid: String,
    /// Applications in a second model, which consume offers of this one.
    pub remote_apps: BTreeSet<String>,
    pub apps: BTreeMap<String, App>,
    pub units: BTreeMap<String, Unit>,
    pub machines: BTreeMap<u32, Machine>,
    pub relations: BTreeMap<u32, Relation>,
    pub storages: BTreeMap<String, Storage>,
    /// The directory for detached disks.
    pub disks: PathBuf,
    pub secrets: BTreeMap<String, Secret>,
    /// Committed removals of secrets that take effect when time next passes.
    pub secret_removals: Vec<SecretChange>,
    pub contexts: BTreeMap<String, Context>,
    pub journal: Vec<Entry>,
    pub log: Vec<String>,
    pub faults: Vec<Fault>,
    /// The error of each hook tool that always fails.
    pub broken_tools: Bag,
    /// Whether a commit drops the grants of the secrets that it creates.
    pub drops_grants: bool,
    pub proxies: Bag,
    pub counters: Counters,
    pub is_closed: bool,
}

/// An action that has not started yet.
#[derive(Debug)]
pub(crate) struct QueuedAction {
    pub unit: String,
    pub name: String,
    pub run: ActionRun,
}

/// Counters for IDs, which are never reused.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub machine: u32,
    pub relation: u32,
    pub storage: u32,
    pub secret: u32,
    pub context: u32,
    pub action: u32,
}

#[derive(Debug)]
pub(crate) struct App {
    /// None: a consumer, which runs no hooks.
    pub charm: Option<Charm>,
    /// Counts up with everything that triggers upgrade-charm: a refresh, or a new resource.
    pub charm_revision: u32,
    /// The revision in the charm's URL, which only a refresh changes.
    pub url_revision: u32,
    /// Options set by the operator.
    pub config: BTreeMap<String, Value>,
    /// Values that were reset without triggering config-changed.
    pub reset_unannounced: BTreeMap<String, Value>,
    pub resources: BTreeMap<String, PathBuf>,
    pub next_unit: u32,
    pub leader: Option<String>,
    /// When the lease of a leader whose machine is down ends.
    pub lease_ends_at: Option<Duration>,
    pub status: Option<Status>,
    pub workload_version: String,
    pub leader_settings: Bag,
    pub leader_settings_version: u64,
    pub is_dying: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lifecycle {
    Alive,
    Dying,
}

#[derive(Debug)]
pub(crate) struct Unit {
    pub app: String,
    pub machine: u32,
    pub life: Lifecycle,
    pub is_installed: bool,
    pub is_started: bool,
    pub is_stopped: bool,
    pub must_start: bool,
    pub must_update_status: bool,
    /// The simulated time of the unit's next update-status.
    pub update_status_at: Duration,
    /// The configuration hash at the last config-changed.
    pub config_seen: Option<String>,
    /// The configuration hash when the last hook started. A change during config-changed runs that hook again.
    pub config_at_start: Option<String>,
    /// config-changed is run once more for the same change.
    pub config_again: bool,
    pub charm_revision: u32,
    /// Whether the unit was the leader at its last leadership hook.
    pub is_leader_seen: Option<bool>,
    pub leader_settings_seen: u64,
    pub scopes: BTreeMap<u32, Scope>,
    pub error: Option<Failure>,
    pub status: Status,
    pub ports: BTreeSet<String>,
    pub state: Bag,
    /// The revision that this unit tracks, by secret.
    pub tracked: BTreeMap<String, u32>,
    /// The latest revision for which secret-changed ran, by secret.
    pub announced: BTreeMap<String, u32>,
    pub labels: BTreeMap<String, String>,
    pub keeps_storage: bool,
}

/// A failed hook that awaits a retry.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub call: crate::uniter::Call,
    pub tries: u32,
}

/// One unit's view of one relation, as delivered by its hooks.
#[derive(Debug, Default)]
pub(crate) struct Scope {
    pub is_created: bool,
    pub is_broken: bool,
    /// The last databag version delivered in a hook, by remote unit.
    pub members: BTreeMap<String, u64>,
    /// The last databag version delivered in a hook, by application.
    pub apps: BTreeMap<String, u64>,
    /// The remote unit whose `-joined` hook just ran. Its `-changed` hook must run next.
    pub must_change: Option<String>,
    /// Departed units that the agent discovered on restart, in Juju versions that send no notification, or when their
    /// relation was removed by force.
    pub found_gone: BTreeSet<String>,
    /// The members' databags as the agent first read them. Only a relation hook for that member discards its entry.
    pub cache: BTreeMap<String, Bag>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct End {
    pub app: String,
    pub endpoint: String,
    pub role: Role,
}

#[derive(Debug)]
pub(crate) struct Relation {
    /// One end for peers, two otherwise.
    pub ends: Vec<End>,
    /// Bags of units and applications; those of departed units stay.
    pub bags: BTreeMap<String, Versioned>,
    pub in_scope: BTreeSet<String>,
    /// The controller has dropped it by force; unit agents still list it.
    pub is_gone: bool,
    pub is_dying: bool,
}

/// A databag with a change counter.
#[derive(Debug, Default)]
pub(crate) struct Versioned {
    pub values: Bag,
    pub version: u64,
}

impl Versioned {
    /// Applies writes, an empty value deletes. The version counts only real changes.
    pub(crate) fn apply(&mut self, writes: &Bag) -> bool {
        let mut next = self.values.clone();
        overlay(&mut next, writes);
        let is_changed = next != self.values;
        if is_changed {
            self.values = next;
            self.version += 1;
        }
        is_changed
    }
}

/// Applies `writes` to `values`. An empty value deletes the key.
pub(crate) fn overlay(values: &mut Bag, writes: &Bag) {
    for (key, value) in writes {
        if value.is_empty() {
            values.remove(key);
        } else {
            values.insert(key.clone(), value.clone());
        }
    }
}

#[derive(Debug)]
pub(crate) struct Secret {
    /// Unit or application; empty for a user secret, which the model owns.
    pub owner: String,
    pub label: String,
    pub description: String,
    pub rotate: String,
    pub revisions: BTreeMap<u32, Bag>,
    /// Grants by relation, each optionally restricted to one unit.
    pub grants: BTreeSet<(u32, Option<String>)>,
    /// The applications that a user secret is granted to.
    pub granted_apps: BTreeSet<String>,
    /// The revisions for which `secret-remove` has run.
    pub obsolete: BTreeSet<u32>,
}

impl Secret {
    pub(crate) fn latest(&self) -> u32 {
        self.revisions.keys().next_back().copied().unwrap_or(0)
    }
}

/// The application of a unit name.
pub(crate) fn app_of(unit: &str) -> &str {
    unit.split_once('/').map_or(unit, |(app, _)| app)
}

/// A unit name as file name: `etcd-0`.
pub(crate) fn dashed(unit: &str) -> String {
    unit.replace('/', "-")
}

impl Relation {
    pub(crate) fn is_peer(&self) -> bool {
        self.ends.len() == 1
    }

    /// The relation's end that belongs to `app`.
    pub(crate) fn end(&self, app: &str) -> Option<&End> {
        self.ends.iter().find(|end| end.app == app)
    }

    /// The application on the other side. For a peer relation, `app` itself.
    pub(crate) fn remote_app<'a>(&'a self, app: &'a str) -> &'a str {
        self.ends.iter().find(|end| end.app != app).map_or(app, |end| end.app.as_str())
    }

    /// The remote units that are in scope, excluding `unit`.
    pub(crate) fn remote_units(&self, unit: &str) -> Vec<String> {
        let remote = self.remote_app(app_of(unit));
        self.in_scope
            .iter()
            .filter(|other| *other != unit && app_of(other) == remote)
            .cloned()
            .collect()
    }

    pub(crate) fn version_of(&self, entity: &str) -> u64 {
        self.bags.get(entity).map_or(0, |bag| bag.version)
    }
}

impl State {
    pub(crate) fn app(&self, name: &str) -> Result<&App> {
        self.apps.get(name).ok_or_else(|| not_found("application", name, self.apps.keys()))
    }

    pub(crate) fn app_mut(&mut self, name: &str) -> Result<&mut App> {
        self.app(name)?;
        Ok(self.apps.get_mut(name).expect("found a moment ago, under the same lock"))
    }

    pub(crate) fn unit(&self, name: &str) -> Result<&Unit> {
        self.units.get(name).ok_or_else(|| not_found("unit", name, self.units.keys()))
    }

    pub(crate) fn unit_mut(&mut self, name: &str) -> Result<&mut Unit> {
        self.unit(name)?;
        Ok(self.units.get_mut(name).expect("found a moment ago, under the same lock"))
    }

    /// The UUID of the model that an application or unit is in.
    pub(crate) fn model_of(&self, entity: &str) -> &str {
        if self.remote_apps.contains(app_of(entity)) {
            "00000000-0000-4000-9000-000000000002"
        } else {
            &self.model_uuid
        }
    }

    pub(crate) fn is_leader(&self, unit: &str) -> bool {
        self.apps.get(app_of(unit)).is_some_and(|app| app.leader.as_deref() == Some(unit))
    }

    pub(crate) fn machine_of(&self, unit: &str) -> Option<&Machine> {
        self.machines.get(&self.units.get(unit)?.machine)
    }

    /// True if the unit's machine is up and its agent is not stopped.
    pub(crate) fn is_agent_running(&self, unit: &str) -> bool {
        let is_stopped = |unit: &Unit| self.stopped_agents.contains(&unit.machine);
        self.machine_of(unit).is_some_and(|machine| machine.is_up)
            && !self.units.get(unit).is_some_and(is_stopped)
    }

    /// True if the unit's agent runs and reaches the controller.
    pub(crate) fn has_agent(&self, unit: &str) -> bool {
        !self.is_controller_down && self.is_agent_running(unit)
    }

    /// Names of an application's units, by number.
    pub(crate) fn units_of(&self, app: &str) -> Vec<String> {
        let mut units: Vec<_> =
            self.units.keys().filter(|unit| app_of(unit) == app).cloned().collect();
        units.sort_by_key(|unit| number_of(unit));
        units
    }

    /// The configuration a unit's hooks see; options without value and default are absent.
    pub(crate) fn config_of(&self, app: &str) -> BTreeMap<String, Option<Value>> {
        let Some(app) = self.apps.get(app) else { return BTreeMap::new() };
        let options = app.charm.iter().flat_map(|charm| &charm.options);
        options
            .map(|(name, (_, default))| {
                (name.clone(), app.config.get(name).or(default.as_ref()).cloned())
            })
            .collect()
    }

    /// The inputs that trigger config-changed: the options as announced to the units, and the
    /// machine's address. Juju runs the hook when their hash differs from that of the last run.
    pub(crate) fn config_hash(&self, unit: &str) -> String {
        let address =
            self.machine_of(unit).map_or_else(String::new, |machine| machine.address.to_string());
        let mut config = self.config_of(app_of(unit));
        let untold = self.apps.get(app_of(unit)).into_iter().flat_map(|app| &app.reset_unannounced);
        config.extend(untold.map(|(option, value)| (option.clone(), Some(value.clone()))));
        let bindings = self.machine_of(unit).map(|machine| &machine.bindings);
        format!("{config:?} {address} {bindings:?}")
    }

    /// The keys Juju itself puts into a unit's databag.
    pub(crate) fn network_keys(&self, unit: &str) -> Bag {
        let Some(machine) = self.machine_of(unit) else { return Bag::new() };
        let address = machine.address.to_string();
        Bag::from([
            ("egress-subnets".into(), format!("{address}/32")),
            ("ingress-address".into(), address.clone()),
            ("private-address".into(), address),
        ])
    }

    /// The relation whose databags the ID `id` leads to: its own, or after a removal by force, the next relation of the
    /// same endpoints, if any. The agent names a relation to the controller by its endpoints, not by its number.
    pub(crate) fn resolve_relation(&self, id: u32) -> Option<u32> {
        let named = self.relations.get(&id)?;
        if !named.is_gone {
            return Some(id);
        }
        let is_successor = |other: &Relation| {
            !other.is_gone && named.ends.iter().all(|end| other.ends.contains(end))
        };
        self.relations.iter().find(|(_, other)| is_successor(other)).map(|(id, _)| *id)
    }

    /// Puts a unit in the relation's scope, which makes its databag visible to the other side.
    pub(crate) fn enter_scope(&mut self, unit: &str, relation: u32) {
        let keys = self.network_keys(unit);
        if let Some(relation) = self.relations.get_mut(&relation) {
            relation.bags.entry(unit.into()).or_default().apply(&keys);
            relation.in_scope.insert(unit.into());
        }
    }

    pub(crate) fn note(&mut self, line: impl Into<String>) {
        self.log.push(line.into());
    }
}

/// Builds a not-found error that lists the existing names.
fn not_found<'a>(what: &str, name: &str, all: impl Iterator<Item = &'a String>) -> Error {
    let all: Vec<&str> = all.map(String::as_str).collect();
    let known = if all.is_empty() { "none".into() } else { all.join(", ") };
    Error::new(format!("{what} \"{name}\" not found; there are: {known}"))
}

/// The number of a unit name, 0 when it has none.
pub(crate) fn number_of(unit: &str) -> u32 {
    unit.split_once('/').and_then(|(_, number)| number.parse().ok()).unwrap_or(0)
}
