//! The reasons for which Juju refuses to refresh an application to a local charm (cmd/juju/application/utils and
//! state/application.go).

use std::path::Path;

use crate::charm::Charm;
use crate::state::{State, app_of};

/// The properties of a storage that a refresh must not change.
const STORAGE_PROPERTIES: [&str; 4] = ["type", "shared", "read-only", "location"];

/// Juju's reason to refuse the refresh of `app` from `old` to `new` with these `--resource` flags, if any.
pub(crate) fn refusal(
    state: &State,
    app: &str,
    old: &Charm,
    new: &Charm,
    given: &[(&str, &Path)],
) -> Option<String> {
    resources(old, new, given)
        .or_else(|| storage(state, app, old, new))
        .or_else(|| relations(state, app, old, new))
        .or_else(|| new_endpoints(state, old, new))
        .or_else(|| options(state, app, old, new))
}

fn resources(old: &Charm, new: &Charm, given: &[(&str, &Path)]) -> Option<String> {
    for (name, file) in given {
        let Some(expected) = new.resources.get(*name) else {
            return Some(format!("unrecognized resource \"{name}\""));
        };
        if Path::new(expected).extension() != file.extension() {
            return Some(format!(
                "incorrect extension on resource upload {file:?}, expected that of {expected}"
            ));
        }
    }
    let is_missing = |name: &&String| {
        !old.resources.contains_key(*name) && given.iter().all(|(one, _)| one != name)
    };
    let name = new.resources.keys().find(is_missing)?;
    Some(format!("new resource \"{name}\" was missing, please provide it via --resource"))
}

fn storage(state: &State, app: &str, old: &Charm, new: &Charm) -> Option<String> {
    old.storage.iter().find_map(|(name, before)| {
        let Some(after) = new.storage.get(name) else {
            let mut instances = state.storages.values().filter(|storage| storage.name == *name);
            let is_used = instances
                .any(|storage| storage.unit.as_ref().is_some_and(|unit| app_of(unit) == app));
            return (before.least > 0 || is_used)
                .then(|| format!("required or in-use storage \"{name}\" removed"));
        };
        let is_changed =
            |key: &&str| old.metadata["storage"][name][key] != new.metadata["storage"][name][key];
        if let Some(key) = STORAGE_PROPERTIES.into_iter().find(is_changed) {
            return Some(format!("existing storage \"{name}\" {key} changed"));
        }
        let is_contracted = after.least > before.least
            || after.most.unwrap_or(u32::MAX) < before.most.unwrap_or(u32::MAX);
        is_contracted.then(|| format!("existing storage \"{name}\" range contracted"))
    })
}

fn relations(state: &State, app: &str, old: &Charm, new: &Charm) -> Option<String> {
    old.endpoints.iter().find_map(|(name, before)| {
        let ends = state.relations.values().filter_map(|relation| relation.end(app));
        let count = ends.filter(|end| end.endpoint == *name).count() as u64;
        let property = |charm: &Charm, key: &str| {
            let mut found = ["peers", "provides", "requires"]
                .iter()
                .map(|role| &charm.metadata[role][name][key]);
            found.find(|value| !value.is_null()).cloned()
        };
        let is_in_container =
            |charm| property(charm, "scope").is_some_and(|scope| scope == "container");
        let is_kept = new.endpoints.get(name) == Some(before)
            && (is_in_container(old) || !is_in_container(new))
            && property(new, "limit")
                .and_then(|limit| limit.as_u64())
                .is_none_or(|limit| count <= limit);
        (count > 0 && !is_kept).then(|| format!("would break relation \"{app}:{name}\""))
    })
}

fn new_endpoints(state: &State, old: &Charm, new: &Charm) -> Option<String> {
    let has_new = new.endpoints.keys().any(|name| !old.endpoints.contains_key(name));
    if !has_new || !state.juju.refuses_new_endpoints() {
        return None;
    }
    let names: Vec<&str> = new.endpoints.keys().map(String::as_str).collect();
    Some(format!("one or more of the provided endpoints \"{}\" do not exist", names.join(", ")))
}

fn options(state: &State, app: &str, old: &Charm, new: &Charm) -> Option<String> {
    state.apps[app].config.keys().find_map(|name| {
        let ((before, _), (after, _)) = old.options.get(name).zip(new.options.get(name))?;
        (before != after).then(|| format!("option \"{name}\" expected {after}, got {before}"))
    })
}
