//! `secret-get`: which revision a unit reads, and which it tracks afterwards.

use serde_json::json;

use super::{bare, find, is_owner};
use crate::context::SecretChange;
use crate::state::{Bag, Secret, app_of};
use crate::tools::args::Args;
use crate::tools::{Job, Outcome, ToolError, failed, usage};

pub(super) fn get(job: &mut Job<'_>) -> Outcome {
    let args = job.args(&["peek", "refresh"], &["format", "output", "label"])?;
    if args.is_set("peek") && args.is_set("refresh") {
        return usage("specify one of --peek or --refresh but not both");
    }
    let mut rest = args.rest.clone();
    let id = named(job, &args, &mut rest)?;
    let values = match uncommitted(job, &id, &args) {
        Some(values) => values,
        None => committed(job, &id, &args)?,
    };
    match rest.first() {
        Some(key) => match values.get(key.split('#').next().unwrap_or(key)) {
            Some(value) => Ok(format!("{value}\n")),
            None => failed(format!("secret value for \"{key}\" not found")),
        },
        None => args.print(&json!(values), "yaml"),
    }
}

/// Resolves the secret ID from a URI or label. Leaves the requested key, if any, in `rest`.
fn named(job: &Job<'_>, args: &Args, rest: &mut Vec<String>) -> Result<String, ToolError> {
    let is_uri = |arg: &String| arg.starts_with("secret:") || find(job, &bare(arg)).is_some();
    if rest.first().is_some_and(is_uri) {
        let uri = rest.remove(0);
        // A URI without a model is looked up in the reader's own.
        let own = job.state.model_of(&job.context.unit);
        let model = uri.strip_prefix("secret://").and_then(|rest| rest.split('/').next());
        let id = bare(&uri);
        return match find(job, &id) {
            Some(secret) if job.state.model_of(&secret.owner) != model.unwrap_or(own) => {
                failed(format!("secret \"{id}\" not found"))
            }
            _ => Ok(id),
        };
    }
    let Some(label) = args.flag("label") else {
        return usage("require either a secret URI or label");
    };
    let known = job.state.units.get(&job.context.unit).and_then(|unit| unit.labels.get(label));
    let is_own = |secret: &Secret| secret.label == label && is_owner(job, secret);
    let own = || job.state.secrets.iter().find(|(_, secret)| is_own(secret)).map(|(id, _)| id);
    let new = || {
        job.context.pending.secrets.iter().find_map(|change| match change {
            SecretChange::Add(id, secret) if is_own(secret) => Some(id),
            _ => None,
        })
    };
    match known.or_else(own).or_else(new) {
        Some(id) => Ok(id.clone()),
        None => failed(format!("secret \"{label}\" not found")),
    }
}

/// Reads this hook's uncommitted content. A new secret is always visible; a new revision of an existing secret only
/// with `--peek` or `--refresh`.
fn uncommitted(job: &mut Job<'_>, id: &str, args: &Args) -> Option<Bag> {
    let written = job.context.pending.secrets.iter().rev().find_map(|change| match change {
        SecretChange::Add(own, secret) if own == id => secret.revisions.get(&1).cloned(),
        SecretChange::Set(own, _, _, values) if own == id && !values.is_empty() => {
            Some(values.clone())
        }
        _ => None,
    })?;
    if !job.state.secrets.contains_key(id) {
        return Some(written);
    }
    if args.is_set("refresh") && job.state.juju.owners_follow_secrets() {
        let follow = SecretChange::Follow(id.into(), job.context.unit.clone());
        job.context.pending.secrets.push(follow);
    }
    (args.is_set("peek") || args.is_set("refresh")).then_some(written)
}

/// Reads a committed revision. The first read makes the unit track the latest one. In older Juju versions, an owner
/// always reads the latest revision and tracks none.
fn committed(job: &mut Job<'_>, id: &str, args: &Args) -> Result<Bag, ToolError> {
    let found = job.state.secrets.get(id).filter(|secret| can_read(job, secret));
    let Some(secret) = found else { return failed(format!("secret \"{id}\" not found")) };
    let (latest, is_owner) = (secret.latest(), is_owner(job, secret));
    let follows = !is_owner || job.state.juju.owners_follow_secrets();
    let Some(unit) = job.state.units.get_mut(&job.context.unit) else { return Ok(Bag::new()) };
    let tracked = unit.tracked.get(id).copied().filter(|_| follows);
    let is_newest = args.is_set("peek") || args.is_set("refresh");
    let revision = tracked.filter(|_| !is_newest).unwrap_or(latest);
    if follows && (tracked.is_none() || args.is_set("refresh")) {
        unit.tracked.insert(id.into(), latest);
    }
    if let (false, Some(label)) = (is_owner, args.flag("label")) {
        unit.labels.insert(label.into(), id.into());
    }
    Ok(job.state.secrets[id].revisions.get(&revision).cloned().unwrap_or_default())
}

fn can_read(job: &Job<'_>, secret: &Secret) -> bool {
    let granted = |(relation, unit): &(u32, Option<String>)| {
        let is_related = job
            .state
            .relations
            .get(relation)
            .is_some_and(|relation| relation.end(app_of(&job.context.unit)).is_some());
        is_related && unit.as_ref().is_none_or(|unit| *unit == job.context.unit)
    };
    is_owner(job, secret)
        || secret.granted_apps.contains(app_of(&job.context.unit))
        || secret.grants.iter().any(granted)
}
