//! Which relations of an endpoint a hook can use.

use juju::{Environment, RelationId, Tools};

use crate::decide;

/// The relations at `endpoint`, without the one whose `-relation-broken` hook is running.
pub(crate) fn listed(
    tools: &Tools,
    environment: &Environment,
    endpoint: &str,
) -> Result<Vec<RelationId>, juju::Error> {
    let broken = environment.relation.as_ref().filter(|_| decide::is_broken(&environment.hook));
    let mut ids = tools.relation_ids(endpoint)?;
    ids.retain(|id| broken.is_none_or(|broken| broken.id != *id));
    Ok(ids)
}

/// `None` for the result of reading a listed relation that was removed by force.
pub(crate) fn unless_gone<T>(read: Result<T, juju::Error>) -> Result<Option<T>, juju::Error> {
    match read {
        Err(error) if error.is_relation_gone() => Ok(None),
        read => read.map(Some),
    }
}
