//! Lists, reads and writes relations.

use std::collections::BTreeMap;

use juju::{Hook, RelationEvent, RelationId, Scope};

use super::unit::Unit;
use crate::model::auth::is_reserved;
use crate::model::databag::{self, COS_AGENT, Endpoint, Entries};
use crate::model::error::Error;

/// The relations at `endpoint`, without the one whose `-relation-broken` hook is running.
pub(crate) fn listed(unit: &Unit, endpoint: &str) -> Result<Vec<RelationId>, juju::Error> {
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
