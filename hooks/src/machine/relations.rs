//! Lists, reads and writes relations.
//!
//! After a removal by force, Juju may run no `-relation-broken` hook, and lists the old ID until its agent restarts. Once
//! the same endpoints are related again, that stale ID reads and writes the databags of the new relation. So of the IDs
//! that lead to the same application and the same databags, only the newest counts.
//!
//! An application can also relate two of its endpoints to one of ours, and those two relations can have equal databags.
//! The newest ID therefore writes its number to [`ID_KEY`]. From the next hook on, only a stale ID reads another
//! relation's number there, also after that relation's `-relation-broken` hook.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use juju::{Bag, Changes, Hook, RelationEvent, RelationId, Scope};

use super::unit::Unit;
use crate::model::auth::is_reserved;
use crate::model::databag::{self, COS_AGENT, Endpoint, Entries};
use crate::model::error::Error;

/// Key in this unit's databag: the relation's number. Written only if an older ID may lead to the same relation.
const ID_KEY: &str = "relation-id";

type Databag = BTreeMap<String, String>;

/// The result of [`listed`] for each endpoint, kept for the whole hook. Juju buffers a hook's writes by ID, so after a
/// write, two IDs of one relation no longer read the same.
#[derive(Debug, Clone, Default)]
pub(crate) struct RelationCache(Arc<Mutex<BTreeMap<String, Vec<RelationId>>>>);

/// The relations at `endpoint` that exist, the oldest first: no stale ID, and not the relation whose `-relation-broken`
/// hook is running.
pub(crate) fn listed(unit: &Unit, endpoint: &str) -> Result<Vec<RelationId>, juju::Error> {
    let cache = || unit.relations.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(ids) = cache().get(endpoint) {
        return Ok(ids.clone());
    }
    let mut ids = without_stale(unit, unit.tools.relation_ids(endpoint)?);
    ids.retain(|id| broken(unit) != Some(id));
    cache().insert(endpoint.to_owned(), ids.clone());
    Ok(ids)
}

/// True while a relation at `endpoint` has not run its `-relation-broken` hook, even if it was removed by force.
pub(crate) fn is_related(unit: &Unit, endpoint: &str) -> Result<bool, juju::Error> {
    Ok(unit.tools.relation_ids(endpoint)?.iter().any(|id| broken(unit) != Some(id)))
}

/// An ID whose reads fail for another reason is kept, because only the caller knows which errors it can tolerate.
fn without_stale(unit: &Unit, mut ids: Vec<RelationId>) -> Vec<RelationId> {
    ids.sort_by_key(|id| Reverse(id.number()));
    let own = Bag::Unit(unit.environment.unit.clone());
    let mut kept: Vec<(RelationId, Option<Databag>)> = Vec::new();
    for id in ids {
        let bag = match unit.tools.relation_get(&id, &own) {
            Err(error) if error.is_relation_gone() => continue,
            read => read.ok(),
        };
        let number = bag.as_ref().and_then(|bag| bag.get(ID_KEY));
        if number.is_some_and(|number| *number != id.number().to_string()) {
            continue;
        }
        kept.push((id, bag));
    }
    let mut newest = if kept.len() > 1 {
        without_aliases(unit, kept)
    } else {
        kept.into_iter().map(|(id, _)| id).collect()
    };
    newest.reverse();
    newest
}

/// Keeps the first of the IDs that lead to the same application and equal databags, and marks its databag.
fn without_aliases(unit: &Unit, ids: Vec<(RelationId, Option<Databag>)>) -> Vec<RelationId> {
    let mut kept = Vec::new();
    let mut seen: BTreeMap<(String, Databag), Vec<RelationId>> = BTreeMap::new();
    for (id, bag) in ids {
        let (Ok(Some(app)), Some(bag)) = (unit.tools.relation_app(&id), bag) else {
            kept.push(id);
            continue;
        };
        let similar = seen.entry((app, bag)).or_default();
        if let Some(newer) = similar.iter().find(|newer| has_same_app_databag(unit, newer, &id)) {
            let mark = Changes::from([(ID_KEY.to_owned(), Some(newer.number().to_string()))]);
            if broken(unit) != Some(newer) {
                unit.tolerate(unit.tools.relation_set(newer, Scope::Unit, &mark));
            }
        } else {
            similar.push(id.clone());
            kept.push(id);
        }
    }
    kept
}

/// Compares this application's databags. True on a unit that is not the Juju leader, which can read neither.
fn has_same_app_databag(unit: &Unit, one: &RelationId, other: &RelationId) -> bool {
    let own = Bag::App(unit.environment.unit.app().to_owned());
    unit.tools.relation_get(one, &own).ok() == unit.tools.relation_get(other, &own).ok()
}

/// In a `-relation-broken` hook, the relation. Its databag is no longer writable.
pub(crate) fn broken(unit: &Unit) -> Option<&RelationId> {
    let is_broken =
        matches!(unit.environment.hook, Hook::Relation { event: RelationEvent::Broken, .. });
    if !is_broken {
        return None;
    }
    unit.environment.relation.as_ref().map(|relation| &relation.id)
}

/// Brings a databag that holds `bag` to `entries`.
pub(crate) fn write_entries(
    unit: &Unit,
    relation: &RelationId,
    scope: Scope,
    bag: &BTreeMap<String, String>,
    entries: &Entries,
) -> Result<(), Error> {
    Ok(unit.tools.relation_set(relation, scope, &databag::changes(bag, entries))?)
}

/// `None` for the result of reading a listed relation that was removed by force.
pub(crate) fn unless_gone<T>(read: Result<T, juju::Error>) -> Result<Option<T>, juju::Error> {
    match read {
        Err(error) if error.is_relation_gone() => Ok(None),
        read => read.map(Some),
    }
}

/// Client relations and their remote applications. The metrics collector counts as a client when client certificates
/// are required. Where names identify users, an application named like one of the charm's users gets a suffix.
pub(crate) fn client_relations(
    unit: &Unit,
    is_client_cert_required: bool,
    identifies_users: bool,
) -> Result<BTreeMap<RelationId, String>, Error> {
    let mut relations = BTreeMap::new();
    if is_client_cert_required {
        let ids = listed(unit, COS_AGENT)?;
        relations.extend(ids.into_iter().map(|id| (id, COS_AGENT.to_owned())));
    }
    for endpoint in Endpoint::ALL {
        for id in listed(unit, endpoint.name())? {
            if let Some(app) = unless_gone(unit.tools.relation_app(&id))? {
                let app = app.unwrap_or_else(|| "client".to_owned());
                let suffix = if identifies_users && is_reserved(&app) { ".client" } else { "" };
                relations.insert(id, app + suffix);
            }
        }
    }
    Ok(relations)
}
