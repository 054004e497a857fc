//! Lists, reads and writes relations.
//!
//! After a removal by force, Juju may run no `-relation-broken` hook, and lists the old ID until its agent restarts. Once
//! the same endpoints are related again, that stale ID reads and writes the databags of the new relation, and Juju 4 refuses
//! every hook that has read a databag through both IDs. So every ID that the charm uses comes from [`live_relations`].

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use juju::{Hook, RelationEvent, RelationId, Scope};

use super::unit::Unit;
use crate::model::auth::is_reserved;
use crate::model::databag::{self, CLUSTER, COS_AGENT, Endpoint, Entries};
use crate::model::error::Error;

/// The result of [`live_relations`] for each endpoint. It is kept for the whole hook, so that all features agree and the
/// controller is asked once about each ID.
#[derive(Debug, Clone, Default)]
pub(crate) struct RelationCache(Arc<Mutex<BTreeMap<String, Vec<RelationId>>>>);

/// The relations at `endpoint` that exist, the oldest first: no stale ID, and not the relation whose `-relation-broken`
/// hook is running.
pub(crate) fn live_relations(unit: &Unit, endpoint: &str) -> Result<Vec<RelationId>, juju::Error> {
    let cache = || unit.relations.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(ids) = cache().get(endpoint) {
        return Ok(ids.clone());
    }
    let mut ids = Vec::new();
    for id in unbroken_ids(unit, endpoint)? {
        // A peer relation cannot be removed.
        if endpoint == CLUSTER || unit.tools.relation_exists(&id)? {
            ids.push(id);
        }
    }
    ids.sort_by_key(RelationId::number);
    cache().insert(endpoint.to_owned(), ids.clone());
    Ok(ids)
}

/// True while a relation at `endpoint` has not run its `-relation-broken` hook, even if it was removed by force. Replacing a
/// certificate provider that way must not turn TLS off in between.
pub(crate) fn is_related(unit: &Unit, endpoint: &str) -> Result<bool, juju::Error> {
    Ok(!unbroken_ids(unit, endpoint)?.is_empty())
}

fn unbroken_ids(unit: &Unit, endpoint: &str) -> Result<Vec<RelationId>, juju::Error> {
    let mut ids = unit.tools.relation_ids(endpoint)?;
    ids.retain(|id| broken(unit) != Some(id));
    Ok(ids)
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

/// `None` for the result of reading a relation that was removed by force during this hook.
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
        let ids = live_relations(unit, COS_AGENT)?;
        relations.extend(ids.into_iter().map(|id| (id, COS_AGENT.to_owned())));
    }
    for endpoint in Endpoint::ALL {
        for id in live_relations(unit, endpoint.name())? {
            if let Some(app) = unless_gone(unit.tools.relation_app(&id))? {
                let app = app.unwrap_or_else(|| "client".to_owned());
                let suffix = if identifies_users && is_reserved(&app) { ".client" } else { "" };
                relations.insert(id, app + suffix);
            }
        }
    }
    Ok(relations)
}
