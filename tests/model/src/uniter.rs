//! Which hook a unit runs next: the resolvers of Juju's `uniter` package, in their order.

pub(crate) mod exec;

use exec::Command;

use crate::random::Random;
use crate::run::Runner;
use crate::state::{Lifecycle, Relation, Scope, State, Unit, app_of};
use crate::storage::{self, Stage, Storage};

/// A hook that is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Call {
    /// Its file name below hooks/ or actions/.
    pub hook: String,
    pub kind: Kind,
}

/// A hook's kind and subject, which determine the state update after it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Install,
    Start,
    ConfigChanged,
    Upgrade,
    Stop,
    Remove,
    UpdateStatus,
    LeaderElected,
    LeaderSettingsChanged,
    StorageAttached(String),
    StorageDetaching(String),
    SecretChanged(String),
    /// A revision that no unit tracks any more.
    SecretRemove(String, u32),
    Created(u32),
    Joined(u32, String),
    Changed(u32, String),
    AppChanged(u32, String),
    Departed(u32, String),
    Broken(u32),
    Action(String),
    /// A command of `juju-exec`.
    Exec(Command),
}

impl std::fmt::Display for Call {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let prefix = if matches!(self.kind, Kind::Action(_)) { "action:" } else { "" };
        write!(f, "{prefix}{}", self.hook)
    }
}

impl Kind {
    /// The hook's relation, if any.
    pub(crate) fn relation(&self) -> Option<u32> {
        match self {
            Self::Created(id) | Self::Broken(id) => Some(*id),
            Self::Joined(id, _)
            | Self::Changed(id, _)
            | Self::AppChanged(id, _)
            | Self::Departed(id, _) => Some(*id),
            _ => None,
        }
    }

    /// The hook's remote unit, if any.
    pub(crate) fn remote_unit(&self) -> Option<&str> {
        match self {
            Self::Joined(_, unit) | Self::Changed(_, unit) | Self::Departed(_, unit) => Some(unit),
            _ => None,
        }
    }

    /// The hook's storage, if any.
    pub(crate) fn storage(&self) -> Option<&str> {
        match self {
            Self::StorageAttached(id) | Self::StorageDetaching(id) => Some(id),
            _ => None,
        }
    }
}

fn plain(hook: &str, kind: Kind) -> Call {
    Call { hook: hook.into(), kind }
}

/// The unit's next hook, or `None` if it is idle. Where Juju guarantees no order, `random` decides.
pub(crate) fn next(state: &State, random: &mut Random, name: &str) -> Option<Call> {
    let unit = state.units.get(name)?;
    state.apps.get(&unit.app)?.charm.as_ref()?;
    if let Some(action) = queued_action(state, name, unit) {
        return Some(action);
    }
    // Commands run before pending hooks, also on a unit that is dying or in error.
    if let Some(command) = state.commands.next(name) {
        return Some(command);
    }
    if let Some(failure) = &unit.error {
        return Some(failure.call.clone());
    }
    if unit.life == Lifecycle::Dying {
        return dying(state, random, name, unit);
    }
    // Install waits for the storages.
    let is_pending = |storage: &Storage| storage.stage == Stage::Pending;
    if !unit.is_installed && !storages(state, name, is_pending).is_empty() {
        return None;
    }
    before_install(state, random, name, unit)
        .or_else(|| created(state, random, unit))
        .or_else(|| leadership(state, name, unit))
        .or_else(|| secrets(state, name, unit))
        .or_else(|| obsolete_revision(state, name))
        .or_else(|| alive(state, name, unit))
        .or_else(|| relations(state, random, name, unit))
        .or_else(|| unit.must_update_status.then(|| plain("update-status", Kind::UpdateStatus)))
}

fn queued_action(state: &State, name: &str, unit: &Unit) -> Option<Call> {
    if unit.error.is_some() && !state.juju.runs_actions_in_error() {
        return None;
    }
    let action = state.queued_actions.iter().find(|action| action.unit == name)?;
    Some(plain(&action.name, Kind::Action(action.name.clone())))
}

fn before_install(state: &State, random: &mut Random, name: &str, unit: &Unit) -> Option<Call> {
    let is_due = |storage: &Storage| matches!(storage.stage, Stage::Mounted | Stage::Dying);
    if let Some((id, storage)) = random.pick(&storages(state, name, is_due)) {
        let (event, kind) = match storage.stage {
            Stage::Dying => ("detaching", Kind::StorageDetaching((*id).clone())),
            _ => ("attached", Kind::StorageAttached((*id).clone())),
        };
        return Some(plain(&format!("{}-storage-{event}", storage.name), kind));
    }
    (!unit.is_installed).then(|| plain("install", Kind::Install))
}

/// Storages of a unit, by id.
fn storages<'a>(
    state: &'a State,
    unit: &str,
    is_wanted: impl Fn(&Storage) -> bool,
) -> Vec<(&'a String, &'a Storage)> {
    let is_own = |storage: &Storage| storage.unit.as_deref() == Some(unit) && is_wanted(storage);
    state.storages.iter().filter(|(_, storage)| is_own(storage)).collect()
}

fn created(state: &State, random: &mut Random, unit: &Unit) -> Option<Call> {
    let new: Vec<u32> =
        unit.scopes.iter().filter(|(_, scope)| !scope.is_created).map(|(id, _)| *id).collect();
    let id = *random.pick(&new)?;
    relation_call(state, unit, "created", Kind::Created(id))
}

fn relation_call(state: &State, unit: &Unit, suffix: &str, kind: Kind) -> Option<Call> {
    let relation = state.relations.get(&kind.relation()?)?;
    let endpoint = &relation.end(&unit.app)?.endpoint;
    Some(Call { hook: format!("{endpoint}-relation-{suffix}"), kind })
}

fn leadership(state: &State, name: &str, unit: &Unit) -> Option<Call> {
    if !state.juju.has_leaders() {
        return None;
    }
    let app = state.apps.get(&unit.app)?;
    if state.is_leader(name) {
        return (unit.is_leader_seen != Some(true))
            .then(|| plain("leader-elected", Kind::LeaderElected));
    }
    let is_news = unit.is_leader_seen != Some(false)
        || unit.leader_settings_seen != app.leader_settings_version;
    (state.juju.notifies_non_leaders() && is_news)
        .then(|| plain("leader-settings-changed", Kind::LeaderSettingsChanged))
}

/// Juju tells only the first application on an offer of a new revision. Here no unit in another model is told.
fn secrets(state: &State, name: &str, unit: &Unit) -> Option<Call> {
    let is_news = |id: &String, seen: u32| {
        state.secrets.get(id).is_some_and(|secret| {
            secret.latest() > seen && state.model_of(&secret.owner) == state.model_of(name)
        })
    };
    let known =
        |id: &String, tracked: u32| unit.announced.get(id).copied().unwrap_or(0).max(tracked);
    let (id, _) = unit.tracked.iter().find(|(id, tracked)| is_news(id, known(id, **tracked)))?;
    Some(plain("secret-changed", Kind::SecretChanged(id.clone())))
}

fn obsolete_revision(state: &State, name: &str) -> Option<Call> {
    let manages = |owner: &str| owner == name || owner == app_of(name) && state.is_leader(name);
    state.secrets.iter().filter(|(_, secret)| manages(&secret.owner)).find_map(|(id, secret)| {
        let is_tracked =
            |revision| state.units.values().any(|unit| unit.tracked.get(id) == Some(revision));
        let mut earlier = secret.revisions.keys().rev().skip(1);
        let revision = earlier
            .find(|revision| !secret.obsolete.contains(revision) && !is_tracked(*revision))?;
        Some(plain("secret-remove", Kind::SecretRemove(id.clone(), *revision)))
    })
}

fn alive(state: &State, name: &str, unit: &Unit) -> Option<Call> {
    if unit.charm_revision != state.apps.get(&unit.app)?.charm_revision {
        return Some(plain("upgrade-charm", Kind::Upgrade));
    }
    if unit.config_seen.as_deref() != Some(&state.config_hash(name)) {
        return Some(plain("config-changed", Kind::ConfigChanged));
    }
    (!unit.is_started || unit.must_start).then(|| plain("start", Kind::Start))
}

fn relations(state: &State, random: &mut Random, name: &str, unit: &Unit) -> Option<Call> {
    let mut due = Vec::new();
    for (id, scope) in &unit.scopes {
        due.extend(relation(state, name, *id, scope));
    }
    let (suffix, kind) = random.pick(&due)?.clone();
    relation_call(state, unit, suffix, kind)
}

/// The pending hooks of one relation. A `-joined` hook is always followed directly by the matching `-changed` hook.
fn relation(state: &State, name: &str, id: u32, scope: &Scope) -> Vec<(&'static str, Kind)> {
    let Some(relation) = state.relations.get(&id).filter(|_| !scope.is_broken) else {
        return Vec::new();
    };
    if relation.is_gone && !relation.is_dying {
        let departed = |unit: &String| ("departed", Kind::Departed(id, unit.clone()));
        return scope.found_gone.iter().map(departed).collect();
    }
    if let Some(unit) = &scope.must_change {
        return vec![("changed", Kind::Changed(id, unit.clone()))];
    }
    let mut due = Vec::new();
    let others = if relation.is_dying { Vec::new() } else { relation.remote_units(name) };
    for other in &others {
        match scope.members.get(other) {
            None => due.push(("joined", Kind::Joined(id, other.clone()))),
            Some(seen) if *seen != relation.version_of(other) => {
                due.push(("changed", Kind::Changed(id, other.clone())))
            }
            Some(_) => {}
        }
    }
    let is_told = !relation.is_peer() || state.juju.notifies_peers_of_departures();
    for gone in scope.members.keys().filter(|unit| !others.contains(unit)) {
        if is_told || scope.found_gone.contains(gone) {
            due.push(("departed", Kind::Departed(id, gone.clone())));
        }
    }
    let app = relation.remote_app(app_of(name)).to_owned();
    if !relation.is_dying && scope.apps.get(&app).copied().unwrap_or(0) != relation.version_of(&app)
    {
        due.push(("changed", Kind::AppChanged(id, app)));
    }
    if relation.is_dying && due.is_empty() && !relation.is_peer() {
        due.push(("broken", Kind::Broken(id)));
    }
    due
}

/// The next hook of a unit that is being removed. Juju's order is `storage-detaching`,
/// `relation-departed`, `relation-broken` (never for a peer relation), `stop`, `remove`.
fn dying(state: &State, random: &mut Random, name: &str, unit: &Unit) -> Option<Call> {
    if !unit.is_installed {
        return None;
    }
    if let Some((id, storage)) = random.pick(&storages(state, name, Storage::is_attached)) {
        return Some(plain(
            &format!("{}-storage-detaching", storage.name),
            Kind::StorageDetaching((*id).clone()),
        ));
    }
    let mut due = Vec::new();
    for (id, scope) in &unit.scopes {
        due.extend(leaving(state, *id, scope));
    }
    let is_peer = |kind: &Kind| kind.relation().is_some_and(|id| state.relations[&id].is_peer());
    if state.juju.departs_peers_last() && due.iter().any(|(_, kind)| !is_peer(kind)) {
        due.retain(|(_, kind)| !is_peer(kind));
    }
    if let Some((suffix, kind)) = random.pick(&due).cloned() {
        return relation_call(state, unit, suffix, kind);
    }
    if unit.is_stopped {
        Some(plain("remove", Kind::Remove))
    } else {
        Some(plain("stop", Kind::Stop))
    }
}

fn leaving(state: &State, id: u32, scope: &Scope) -> Vec<(&'static str, Kind)> {
    let Some(relation) = state.relations.get(&id).filter(|_| !scope.is_broken) else {
        return Vec::new();
    };
    if let Some(unit) = &scope.must_change {
        return vec![("changed", Kind::Changed(id, unit.clone()))];
    }
    if scope.members.is_empty() {
        let is_broken_due = !relation.is_peer() && scope.is_created;
        return if is_broken_due { vec![("broken", Kind::Broken(id))] } else { Vec::new() };
    }
    scope.members.keys().map(|unit| ("departed", Kind::Departed(id, unit.clone()))).collect()
}

/// Records that a hook starts.
pub(crate) fn begin(state: &mut State, name: &str, kind: &Kind) {
    let hash = state.config_hash(name);
    if let Some(unit) = state.units.get_mut(name) {
        unit.config_at_start = Some(hash);
        if let Some(scope) = kind.relation().and_then(|id| unit.scopes.get_mut(&id))
            && let Some(member) = kind.remote_unit()
        {
            scope.cache.remove(member);
        }
    }
}

/// Records that a hook has run. `seen` is the version of the hook's databag when the hook started.
pub(crate) fn complete(state: &mut State, name: &str, call: &Call, seen: u64) {
    let settings = state.apps.get(app_of(name)).map_or(0, |app| app.leader_settings_version);
    let latest = match &call.kind {
        Kind::SecretChanged(id) => state.secrets.get(id).map_or(0, |secret| secret.latest()),
        _ => 0,
    };
    match &call.kind {
        Kind::StorageAttached(id) => {
            if let Some(storage) = state.storages.get_mut(id) {
                storage.stage = Stage::Attached;
            }
        }
        Kind::StorageDetaching(id) => storage::release(state, id),
        Kind::ConfigChanged => {
            let keys = state.network_keys(name);
            for bag in state.relations.values_mut().filter_map(|one| one.bags.get_mut(name)) {
                bag.apply(&keys);
            }
        }
        Kind::SecretRemove(id, revision) => {
            state.secrets.entry(id.clone()).and_modify(|secret| {
                secret.obsolete.insert(*revision);
            });
        }
        _ => {}
    }
    let Some(unit) = state.units.get_mut(name) else { return };
    match &call.kind {
        Kind::Install => unit.is_installed = true,
        Kind::Start => (unit.is_started, unit.must_start) = (true, false),
        Kind::ConfigChanged => {
            let is_over = !std::mem::take(&mut unit.config_again);
            unit.config_seen = if is_over { unit.config_at_start.take() } else { None };
        }
        Kind::Upgrade => (unit.config_seen, unit.must_start) = (None, true),
        Kind::Stop => unit.is_stopped = true,
        Kind::UpdateStatus => unit.must_update_status = false,
        Kind::LeaderElected => unit.is_leader_seen = Some(true),
        Kind::LeaderSettingsChanged => {
            (unit.is_leader_seen, unit.leader_settings_seen) = (Some(false), settings)
        }
        Kind::SecretChanged(id) => {
            unit.announced.insert(id.clone(), latest);
        }
        _ => {}
    }
    if let Some(scope) = call.kind.relation().and_then(|id| unit.scopes.get_mut(&id)) {
        relation_done(scope, &call.kind, seen);
    }
    if call.kind == Kind::Remove {
        remove_unit(state, name);
    }
}

fn relation_done(scope: &mut Scope, kind: &Kind, seen: u64) {
    match kind {
        Kind::Created(_) => scope.is_created = true,
        Kind::Joined(_, other) => {
            scope.members.insert(other.clone(), 0);
            scope.must_change = Some(other.clone());
        }
        Kind::Changed(_, other) => {
            scope.must_change = None;
            scope.members.insert(other.clone(), seen);
        }
        Kind::AppChanged(_, app) => {
            scope.apps.insert(app.clone(), seen);
        }
        Kind::Departed(_, other) => {
            scope.members.remove(other);
            scope.cache.remove(other);
            scope.found_gone.remove(other);
        }
        Kind::Broken(_) => scope.is_broken = true,
        _ => {}
    }
}

/// Makes most units with a pending configuration change run config-changed twice.
pub(crate) fn repeat_config_changed(state: &mut State, app: &str) {
    for name in state.units_of(app) {
        let hash = state.config_hash(&name);
        let is_repeated = !state.random.next().is_multiple_of(4);
        if let Some(unit) = state.units.get_mut(&name)
            && unit.config_seen.as_ref().is_some_and(|seen| *seen != hash)
        {
            unit.config_again = is_repeated;
        }
    }
}

/// Restarts the unit agent, which compares the state delivered to its hooks with the controller's state.
pub(crate) fn restart_agent(state: &mut State, name: &str) {
    let State { units, relations, .. } = state;
    let Some(unit) = units.get_mut(name) else { return };
    // A dying unit has left its peer relation once the departed hooks have run, and no longer finds it (juju/juju#20713).
    let is_peer = |id: &u32| relations.get(id).is_some_and(Relation::is_peer);
    let is_failed = |id: &u32| {
        unit.error.as_ref().is_some_and(|failure| failure.call.kind.relation() == Some(*id))
    };
    unit.scopes.retain(|id, scope| {
        unit.life == Lifecycle::Alive || !is_peer(id) || !scope.members.is_empty() || is_failed(id)
    });
    let is_stale = |id: &u32| relations.get(id).is_some_and(|relation| relation.is_gone);
    unit.scopes.retain(|id, _| !is_stale(id) || is_failed(id));
    for (id, scope) in &mut unit.scopes {
        scope.cache.clear();
        let Some(relation) = relations.get(id) else { continue };
        let is_gone = |member: &&String| !relation.in_scope.contains(*member);
        scope.found_gone = scope.members.keys().filter(is_gone).cloned().collect();
    }
}

/// Removes a unit from the model and deletes the agent's own files. Its databags stay readable, and its machine keeps
/// whatever the charm left there.
pub(crate) fn remove_unit(state: &mut State, name: &str) {
    for relation in state.relations.values_mut() {
        relation.in_scope.remove(name);
    }
    let own: Vec<String> =
        storages(state, name, |_| true).into_iter().map(|(id, _)| id.clone()).collect();
    for id in own {
        storage::release(state, &id);
    }
    if let Some(machine) = state.machine_of(name)
        && let Some(agent) = Runner::charm_dir(&machine.root, name).parent()
    {
        // A unit that never ran a hook has no agent directory.
        let _ = std::fs::remove_dir_all(agent);
    }
    state.units.remove(name);
    state.note(format!("{name}: removed"));
}

/// Applies the state changes that need no hook: scopes, leases, and the removal of relations and applications.
pub(crate) fn tidy(state: &mut State) {
    let names: Vec<String> = state.units.keys().cloned().collect();
    for name in &names {
        tidy_unit(state, name);
    }
    let apps: Vec<String> = state.apps.keys().cloned().collect();
    for app in &apps {
        elect(state, app);
    }
    end_relations(state);
    let gone: Vec<String> = apps
        .into_iter()
        .filter(|app| state.apps[app].is_dying && state.units_of(app).is_empty())
        .collect();
    for app in gone {
        state.apps.remove(&app);
        state.relations.retain(|_, relation| relation.end(&app).is_none());
    }
}

fn tidy_unit(state: &mut State, name: &str) {
    let Some(unit) = state.units.get(name) else { return };
    let (is_installed, life) = (unit.is_installed, unit.life);
    let is_charmed = state.apps.get(&unit.app).is_some_and(|app| app.charm.is_some());
    let is_in_hook = state.contexts.values().any(|context| context.unit == name);
    if life == Lifecycle::Dying && (!is_installed || !is_charmed) && !is_in_hook {
        remove_unit(state, name);
        return;
    }
    if life == Lifecycle::Dying {
        leave_scopes(state, name);
    } else if is_installed || !is_charmed {
        enter_scopes(state, name);
    }
    if !state.juju.notifies_non_leaders()
        && !state.is_leader(name)
        && let Some(unit) = state.units.get_mut(name)
    {
        unit.is_leader_seen = Some(false);
    }
}

fn enter_scopes(state: &mut State, name: &str) {
    let app = app_of(name);
    let new: Vec<u32> = state
        .relations
        .iter()
        .filter(|(id, relation)| {
            !relation.is_dying
                && !relation.is_gone
                && relation.end(app).is_some()
                && !state.units[name].scopes.contains_key(id)
                && !joins_late(state, name, **id)
        })
        .map(|(id, _)| *id)
        .collect();
    for id in new {
        state.enter_scope(name, id);
        if let Some(unit) = state.units.get_mut(name) {
            unit.scopes.insert(id, Scope::default());
        }
    }
}

/// An agent joins no relation during a hook, or while a hook has failed. Only a stale ID of the same endpoints shows that
/// delay, so only then is it simulated. A due update-status also runs first.
fn joins_late(state: &State, name: &str, relation: u32) -> bool {
    let unit = &state.units[name];
    let is_charmed = state.apps.get(&unit.app).is_some_and(|app| app.charm.is_some());
    let is_in_hook = state.contexts.values().any(|context| context.unit == name);
    let is_busy = is_in_hook || unit.error.is_some() || unit.must_update_status;
    let has_alias = unit.scopes.keys().any(|id| state.resolve_relation(*id) == Some(relation));
    is_charmed && is_busy && has_alias
}

/// Other units see a departure once the dying unit has detached its storage and starts leaving its relations.
fn leave_scopes(state: &mut State, name: &str) {
    if storages(state, name, Storage::is_attached).is_empty() {
        for relation in state.relations.values_mut() {
            relation.in_scope.remove(name);
        }
    }
}

/// Elects a new leader if the lease holder was removed or its agent is down.
fn elect(state: &mut State, app: &str) {
    if !state.juju.has_leaders() || state.apps[app].charm.is_none() || state.is_controller_down {
        return;
    }
    let can_lead = |unit: &String| state.is_agent_running(unit);
    let able: Vec<String> = state.units_of(app).into_iter().filter(can_lead).collect();
    let State { apps, units, random, clock, dead_leader_lease, .. } = state;
    let Some(app) = apps.get_mut(app) else { return };
    if app.leader.as_ref().is_some_and(|leader| able.contains(leader)) {
        app.lease_ends_at = None;
        return;
    }
    if app.leader.as_ref().is_some_and(|leader| units.contains_key(leader)) {
        let lease_ends_at = *app.lease_ends_at.get_or_insert(clock.now() + *dead_leader_lease);
        if clock.now() < lease_ends_at {
            return;
        }
    }
    // A unit that is being removed can win too.
    (app.leader, app.lease_ends_at) = (random.pick(&able).cloned(), None);
}

fn end_relations(state: &mut State) {
    let over: Vec<u32> = state
        .relations
        .iter()
        .filter(|(id, relation)| {
            relation.is_dying
                && !state.units.iter().any(|(name, unit)| is_held(state, name, unit, **id))
        })
        .map(|(id, _)| *id)
        .collect();
    for id in over {
        state.relations.remove(&id);
        for unit in state.units.values_mut() {
            unit.scopes.remove(&id);
        }
    }
}

fn is_held(state: &State, name: &str, unit: &Unit, relation: u32) -> bool {
    let is_charmed = state.apps.get(app_of(name)).is_some_and(|app| app.charm.is_some());
    is_charmed && unit.scopes.get(&relation).is_some_and(|scope| !scope.is_broken)
}
