//! The context of a running hook: its cached reads and uncommitted writes.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::state::{Bag, Secret, State, app_of, overlay};
use crate::storage::{self, Directive};
use crate::uniter::Call;

/// The state of one running hook.
#[derive(Debug)]
pub(crate) struct Context {
    pub unit: String,
    pub call: Call,
    /// Relation data as first read in this hook.
    pub cache: BTreeMap<(u32, String), Bag>,
    pub pending: Pending,
    pub action: Option<ActionRun>,
    pub tool_calls: u32,
    /// Names of the hook tools called so far.
    pub tools: Vec<String>,
    pub pid: Option<u32>,
    /// Why the model killed the hook, if it did.
    pub killed: Option<String>,
    pub must_reboot: bool,
    /// Whether the unit was dying when the hook began.
    pub is_dying: bool,
}

/// Writes that are committed only if the hook succeeds.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// Databag writes, by relation and by unit or application. An empty value deletes the key.
    pub relations: BTreeMap<(u32, String), Bag>,
    pub opened: Vec<String>,
    pub closed: Vec<String>,
    pub state: Bag,
    pub storage: Vec<(String, u32)>,
    pub secrets: Vec<SecretChange>,
}

/// A change of a secret.
#[derive(Debug)]
pub(crate) enum SecretChange {
    Add(String, Secret),
    Set(String, Option<String>, Option<String>, Bag),
    /// The unit starts tracking the revision that this hook creates.
    Follow(String, String),
    Grant(String, u32, Option<String>),
    Revoke(String, Option<u32>, Option<String>),
    Remove(String, Option<u32>),
}

/// A running action.
#[derive(Debug, Default)]
pub(crate) struct ActionRun {
    pub id: u32,
    pub params: Map<String, Value>,
    pub results: Bag,
    pub failure: Option<String>,
    pub log: Vec<String>,
}

impl Context {
    pub(crate) fn new(unit: &str, call: Call, action: Option<ActionRun>) -> Self {
        Self {
            unit: unit.into(),
            call,
            cache: BTreeMap::new(),
            pending: Pending::default(),
            action,
            tool_calls: 0,
            tools: Vec::new(),
            pid: None,
            killed: None,
            must_reboot: false,
            is_dying: false,
        }
    }
}

/// Commits a hook's writes atomically, or returns why the commit was rejected (juju-surface 3.4).
pub(crate) fn flush(state: &mut State, context: Context) -> Result<(), String> {
    check(state, &context)?;
    let unit = context.unit;
    for ((relation, entity), writes) in &context.pending.relations {
        write_bag(state, &unit, *relation, entity, writes);
    }
    for (name, count) in &context.pending.storage {
        let directive = Directive::new(name, *count);
        storage::add(state, &unit, &directive).map_err(|error| error.to_string())?;
    }
    for change in context.pending.secrets {
        if matches!(change, SecretChange::Remove(..)) && state.juju.removes_secrets_later() {
            state.secret_removals.push(change);
        } else {
            crate::tools::secret::apply(state, change);
        }
    }
    if let Some(unit) = state.units.get_mut(&unit) {
        unit.ports.extend(context.pending.opened);
        unit.ports.retain(|port| !context.pending.closed.contains(port));
        overlay(&mut unit.state, &context.pending.state);
    }
    Ok(())
}

fn check(state: &State, context: &Context) -> Result<(), String> {
    let app = app_of(&context.unit);
    let writes_app = context.pending.relations.keys().any(|(_, entity)| entity == app);
    let writes_app_secret = context
        .pending
        .secrets
        .iter()
        .any(|change| crate::tools::secret::owner(state, change) == app);
    if (writes_app || writes_app_secret) && !state.is_leader(&context.unit) {
        return Err(format!(
            "committing requested changes failed: \"{}\" is not leader of \"{app}\"",
            context.unit
        ));
    }
    for change in &context.pending.secrets {
        if let SecretChange::Add(_, Secret { owner, .. }) = change
            && state.juju.refuses_secrets_of_dying_owners()
            && context.is_dying
            && (*owner == context.unit || state.apps.get(owner).is_some_and(|app| app.is_dying))
        {
            return Err(format!("cannot create secret for owner \"{owner}\" which is not alive"));
        }
    }
    let mut storage = context.pending.storage.iter();
    storage
        .try_for_each(|(name, count)| {
            storage::check_count_limit(state, &context.unit, name, *count)
        })
        .map_err(|error| error.to_string())
}

/// A unit's own writes do not trigger a `-changed` hook on that unit.
fn write_bag(state: &mut State, unit: &str, relation: u32, entity: &str, writes: &Bag) {
    let Some(found) = state.relations.get_mut(&relation) else { return };
    let bag = found.bags.entry(entity.into()).or_default();
    let had_seen_all = bag.version;
    if !bag.apply(writes) {
        return;
    }
    let version = bag.version;
    let is_own_app = found.is_peer() && entity == app_of(unit);
    if let (true, Some(unit)) = (is_own_app, state.units.get_mut(unit))
        && let Some(scope) = unit.scopes.get_mut(&relation)
        && scope.apps.get(entity).copied().unwrap_or(0) == had_seen_all
    {
        scope.apps.insert(entity.into(), version);
    }
}
