//! The `secret-*` hook tools: revisions, grants and tracked revisions.

mod content;
mod get;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::args::Args;
use super::{Job, Outcome, ToolError, failed, usage};
use crate::context::SecretChange;
use crate::state::{Secret, State, app_of};

const ADD_FLAGS: &[&str] = &["label", "description", "rotate", "expire", "owner", "file"];
const ROTATIONS: &[&str] =
    &["never", "hourly", "daily", "weekly", "monthly", "quarterly", "yearly"];

pub(super) fn run(job: &mut Job<'_>) -> Outcome {
    match job.request.tool.as_str() {
        "secret-add" => add(job),
        "secret-set" => set(job),
        "secret-get" => get::get(job),
        "secret-info-get" => info(job),
        "secret-ids" => ids(job),
        "secret-grant" => grant(job),
        "secret-revoke" => revoke(job),
        "secret-remove" => remove(job),
        _ => failed("bad request: unknown command"),
    }
}

/// Commits a change.
pub(crate) fn apply(state: &mut State, change: SecretChange) {
    match change {
        SecretChange::Add(id, secret) => {
            state.secrets.insert(id, secret);
        }
        SecretChange::Set(id, label, description, values) => {
            let Some(secret) = state.secrets.get_mut(&id) else { return };
            secret.label = label.unwrap_or_else(|| secret.label.clone());
            secret.description = description.unwrap_or_else(|| secret.description.clone());
            if !values.is_empty() && secret.revisions.values().next_back() != Some(&values) {
                secret.revisions.insert(secret.latest() + 1, values);
            }
        }
        SecretChange::Follow(id, unit) => {
            let latest = state.secrets.get(&id).map_or(0, Secret::latest);
            if let Some(unit) = state.units.get_mut(&unit) {
                unit.tracked.insert(id, latest);
            }
        }
        SecretChange::Grant(id, relation, unit) => {
            if let Some(secret) = state.secrets.get_mut(&id) {
                secret.grants.insert((relation, unit));
            }
        }
        SecretChange::Revoke(id, relation, unit) => {
            if let Some(secret) = state.secrets.get_mut(&id) {
                secret.grants.retain(|(to, only)| {
                    relation.is_some_and(|relation| relation != *to)
                        || unit.is_some() && unit != *only
                });
            }
        }
        SecretChange::Remove(id, revision) => {
            let Some(secret) = state.secrets.get_mut(&id) else { return };
            let is_by_prefix = state.juju.removes_revisions_by_prefix();
            secret.revisions.retain(|other, _| {
                revision.is_some_and(|revision| {
                    if is_by_prefix {
                        !other.to_string().starts_with(&revision.to_string())
                    } else {
                        *other != revision
                    }
                })
            });
            if secret.revisions.is_empty() {
                state.secrets.remove(&id);
            }
        }
    }
}

/// Runs the removal jobs that earlier commits scheduled.
pub(crate) fn run_removals(state: &mut State) {
    for removal in std::mem::take(&mut state.secret_removals) {
        apply(state, removal);
    }
}

fn add(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], ADD_FLAGS)?;
    let values = content::read(job, &args)?;
    if values.is_empty() {
        return usage("missing secret value or filename");
    }
    let rotate = args.flag("rotate").unwrap_or("never");
    if !ROTATIONS.contains(&rotate) {
        return usage(format!("rotate policy \"{rotate}\" not valid"));
    }
    let owner = match args.flag("owner").unwrap_or("application") {
        "application" if !job.state.is_leader(&job.context.unit) => {
            return failed("this unit is not the leader");
        }
        "application" => app_of(&job.context.unit).to_owned(),
        "unit" => job.context.unit.clone(),
        other => return usage(format!("secret owner \"{other}\" not valid")),
    };
    let id = new_id(job.state);
    let secret = Secret {
        owner,
        label: args.flag("label").unwrap_or_default().into(),
        description: args.flag("description").unwrap_or_default().into(),
        rotate: rotate.into(),
        revisions: BTreeMap::from([(1, values)]),
        grants: BTreeSet::new(),
        granted_apps: BTreeSet::new(),
        obsolete: BTreeSet::new(),
    };
    job.context.pending.secrets.push(SecretChange::Add(id.clone(), secret));
    Ok(format!("secret://{}/{id}\n", job.state.model_of(&job.context.unit)))
}

pub(crate) fn new_id(state: &mut State) -> String {
    state.counters.secret += 1;
    format!("{:020}", state.counters.secret).replace('0', "c")
}

/// The id out of `secret:<id>`, `secret://<model>/<id>` or `<id>`.
pub(crate) fn bare(uri: &str) -> String {
    let rest = uri.strip_prefix("secret:").unwrap_or(uri);
    rest.rsplit('/').next().unwrap_or(rest).to_owned()
}

/// Finds a secret that is committed or was added by this hook, unless this hook has removed it.
fn find<'a>(job: &'a Job<'_>, id: &str) -> Option<&'a Secret> {
    let mut found = job.state.secrets.get(id);
    for change in job.context.pending.secrets.iter().filter(|change| change.id() == id) {
        match change {
            SecretChange::Add(_, secret) => found = Some(secret),
            SecretChange::Remove(_, None) => found = None,
            _ => {}
        }
    }
    found
}

/// The IDs of the secrets that the unit or its application owns, with this hook's changes.
fn owned_ids<'a>(job: &'a Job<'_>) -> BTreeSet<&'a str> {
    let ids = job
        .state
        .secrets
        .keys()
        .map(String::as_str)
        .chain(job.context.pending.secrets.iter().map(SecretChange::id));
    ids.filter(|id| find(job, id).is_some_and(|secret| is_owner(job, secret))).collect()
}

fn is_owner(job: &Job<'_>, secret: &Secret) -> bool {
    secret.owner == job.context.unit || secret.owner == app_of(&job.context.unit)
}

fn owned(job: &Job<'_>, args: &Args) -> Result<String, ToolError> {
    let by_label = |label: &str| {
        owned_ids(job)
            .into_iter()
            .find(|id| find(job, id).is_some_and(|secret| secret.label == label))
            .map(str::to_owned)
    };
    let id = match (args.rest.first().filter(|arg| !arg.contains('=')), args.flag("label")) {
        (Some(uri), _) => bare(uri),
        (None, Some(label)) => by_label(label)
            .ok_or_else(|| ToolError::Failed(format!("secret \"{label}\" not found")))?,
        (None, None) => return usage("missing secret URI"),
    };
    match find(job, &id) {
        Some(secret) if is_owner(job, secret) => Ok(id),
        _ => failed(format!("secret \"{id}\" not found")),
    }
}

fn set(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], ADD_FLAGS)?;
    let id = owned(job, &args)?;
    let values = content::read(job, &args)?;
    let text = |name: &str| args.flag(name).map(str::to_owned);
    job.context.pending.secrets.push(SecretChange::Set(
        id,
        text("label"),
        text("description"),
        values,
    ));
    Ok(String::new())
}

fn info(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], &["format", "output", "label"])?;
    let id = owned(job, &args)?;
    let Some(secret) = find(job, &id) else { return failed(format!("secret \"{id}\" not found")) };
    let owner = if secret.owner.contains('/') { "unit" } else { "application" };
    let (mut description, mut grants) = (&secret.description, secret.grants.clone());
    for change in job.context.pending.secrets.iter().filter(|change| change.id() == id) {
        match change {
            SecretChange::Set(_, _, Some(new), _) => description = new,
            SecretChange::Grant(_, relation, unit) => grants.extend([(*relation, unit.clone())]),
            _ => {}
        }
    }
    let mut shown = json!({"revision": secret.latest(), "label": secret.label, "owner": owner, "description": description, "rotation": secret.rotate});
    let access: Vec<_> = grants.iter().filter_map(|grant| access(job, grant)).collect();
    if !access.is_empty() {
        shown["access"] = access.into();
    }
    args.print(&json!({id.as_str(): shown}), "yaml")
}

/// A grant as `secret-info-get` shows it. It ends with its relation.
fn access(job: &Job<'_>, (relation, unit): &(u32, Option<String>)) -> Option<Value> {
    let app = job.state.relations.get(relation)?.remote_app(app_of(&job.context.unit));
    let target = match unit {
        Some(unit) => format!("unit-{}", unit.replace('/', "-")),
        None => format!("application-{app}"),
    };
    Some(json!({"target": target, "scope": format!("relation-{relation}"), "role": "view"}))
}

fn ids(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], &["format", "output"])?;
    args.at_most(0)?;
    let is_listed = |id: &&str| {
        job.context.is_leader
            || job.state.secrets.get(*id).is_none_or(|secret| secret.owner == job.context.unit)
    };
    args.print(&owned_ids(job).into_iter().filter(is_listed).collect(), "smart")
}

fn relation_number(args: &Args) -> Result<Option<u32>, ToolError> {
    let Some(text) = args.flag("relation") else { return Ok(None) };
    let number = text.rsplit(':').next().unwrap_or(text);
    number
        .parse()
        .map(Some)
        .map_err(|_| ToolError::Usage(format!("invalid relation id \"{text}\"")))
}

fn grant(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], &["relation", "unit"])?;
    let id = owned(job, &args)?;
    let Some(relation) = relation_number(&args)? else { return usage("missing relation id") };
    let app = app_of(&job.context.unit);
    let Some(remote) = job.state.relations.get(&relation).map(|found| found.remote_app(app)) else {
        return failed(format!("relation {relation} not found"));
    };
    if job.state.remote_apps.contains(app) && !job.state.remote_apps.contains(remote) {
        return failed("sharing consumer secrets across a cross model relation not supported");
    }
    job.context.pending.secrets.push(SecretChange::Grant(
        id,
        relation,
        args.flag("unit").map(str::to_owned),
    ));
    Ok(String::new())
}

fn revoke(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], &["relation", "app", "unit"])?;
    let id = owned(job, &args)?;
    let relation = relation_number(&args)?;
    job.context.pending.secrets.push(SecretChange::Revoke(
        id,
        relation,
        args.flag("unit").map(str::to_owned),
    ));
    Ok(String::new())
}

fn remove(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&[], &["revision"])?;
    let id = owned(job, &args)?;
    let revision = args
        .flag("revision")
        .map(str::parse)
        .transpose()
        .map_err(|_| ToolError::Usage("invalid revision".into()))?;
    if revision.is_none() {
        job.context.pending.secrets.retain(|change| change.id() != id);
    }
    if job.state.secrets.contains_key(&id) {
        job.context.pending.secrets.push(SecretChange::Remove(id, revision));
    }
    Ok(String::new())
}
