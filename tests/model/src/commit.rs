//! Commits the writes of a hook that has succeeded. Juju buffers them until the hook exits with 0.

use std::collections::BTreeSet;

use crate::context::{Context, SecretChange};
use crate::state::{Bag, State, app_of, overlay};
use crate::storage::{self, Directive};
use crate::tools::secret;

/// Commits a hook's writes, or returns why the commit was rejected.
pub(crate) fn flush(state: &mut State, mut context: Context) -> Result<(), String> {
    resend_read_databags(&mut context);
    let mut secrets = std::mem::take(&mut context.pending.secrets);
    for change in &mut secrets {
        if let SecretChange::Grant(_, relation, _) = change {
            *relation = state.resolve_relation(*relation).unwrap_or(*relation);
        }
    }
    if state.drops_grants {
        secrets.retain(|change| !matches!(change, SecretChange::Grant(id, ..) if !state.secrets.contains_key(id)));
    }
    if state.juju.commits_secrets_first() {
        secrets.sort_by_key(|change| match change {
            SecretChange::Remove(..) => 0,
            SecretChange::Add(..) => 1,
            _ => 2,
        });
        for change in secrets.drain(..) {
            check_secret(state, &context, &change)?;
            secret::apply(state, change);
        }
    }
    secrets.iter().try_for_each(|change| check_secret(state, &context, change))?;
    check_relations(state, &context)?;
    let Context { unit, pending, .. } = context;
    if pending.relations.keys().any(|(_, entity)| entity == app_of(&unit)) {
        check_leader(state, &unit)?;
    }
    for (name, count) in &pending.storage {
        storage::check_count_limit(state, &unit, name, *count)
            .map_err(|error| error.to_string())?;
    }
    for ((relation, entity), writes) in &pending.relations {
        let relation = state.resolve_relation(*relation).unwrap_or(*relation);
        write_bag(state, &unit, relation, entity, writes);
    }
    for (name, count) in &pending.storage {
        storage::add(state, &unit, &Directive::new(name, *count))
            .map_err(|error| error.to_string())?;
    }
    for change in secrets {
        if matches!(change, SecretChange::Remove(..)) && state.juju.removes_secrets_later() {
            state.secret_removals.push(change);
        } else {
            secret::apply(state, change);
        }
    }
    if let Some(unit) = state.units.get_mut(&unit) {
        unit.ports.extend(pending.opened);
        unit.ports.retain(|port| !pending.closed.contains(port));
        overlay(&mut unit.state, &pending.state);
    }
    Ok(())
}

/// The agent commits the whole of each unit databag of its own that the hook has read, changed or not.
fn resend_read_databags(context: &mut Context) {
    let Context { unit, cache, pending, .. } = context;
    for (key, read) in cache.iter().filter(|((_, entity), _)| entity == unit) {
        let writes = pending.relations.entry(key.clone()).or_default();
        *writes = read.clone().into_iter().chain(std::mem::take(writes)).collect();
    }
}

fn check_relations(state: &State, context: &Context) -> Result<(), String> {
    let named: BTreeSet<u32> = context.pending.relations.keys().map(|(id, _)| *id).collect();
    let found: Option<BTreeSet<u32>> = named.iter().map(|id| state.resolve_relation(*id)).collect();
    let Some(found) = found else { return Err(state.juju.gone_relation_error().into()) };
    if state.juju.counts_committed_relations() && found.len() != named.len() {
        return Err(format!("expected {} relations but found {}", named.len(), found.len()));
    }
    Ok(())
}

fn check_leader(state: &State, unit: &str) -> Result<(), String> {
    if state.is_leader(unit) {
        Ok(())
    } else {
        Err(format!(
            "committing requested changes failed: \"{unit}\" is not leader of \"{}\"",
            app_of(unit)
        ))
    }
}

fn check_secret(state: &State, context: &Context, change: &SecretChange) -> Result<(), String> {
    let (id, found) = (change.id(), state.secrets.get(change.id()));
    let secret = if let SecretChange::Add(_, secret) = change { Some(secret) } else { found };
    if secret.is_some_and(|secret| secret.owner == app_of(&context.unit)) {
        check_leader(state, &context.unit)?;
    }
    match change {
        SecretChange::Add(_, new) => {
            let owner = &new.owner;
            let is_dying =
                *owner == context.unit || state.apps.get(owner).is_some_and(|app| app.is_dying);
            if state.juju.refuses_secrets_of_dying_owners() && context.is_dying && is_dying {
                return Err(format!(
                    "cannot create secret for owner \"{owner}\" which is not alive"
                ));
            }
            let mut labels =
                state.secrets.values().filter(|one| one.owner == *owner).map(|one| &one.label);
            if !new.label.is_empty() && labels.any(|label| *label == new.label) {
                Err(format!("secret with label \"{}\" already exists", new.label))
            } else {
                Ok(())
            }
        }
        SecretChange::Grant(_, relation, _)
            if state.relations.get(relation).is_none_or(|one| one.is_dying || one.is_gone) =>
        {
            Err(format!(
                "cannot grant access to secret in scope of relation {relation} which is not alive"
            ))
        }
        SecretChange::Remove(_, revision)
            if state.juju.commits_secrets_first()
                && found.is_none_or(|secret| {
                    revision.is_some_and(|one| !secret.revisions.contains_key(&one))
                }) =>
        {
            Err(format!("removing secrets: secret \"{id}\" not found"))
        }
        _ => Ok(()),
    }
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
