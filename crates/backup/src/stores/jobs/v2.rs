//! The v2 data of a backup. It has no revisions, so each backup records the v2 position that it reaches.

use api::v2_backup::{V2Query, V2Request, V2Status};
use client::CallError;

use super::session::Session;
use crate::format::v2::V2Changes;
use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::v2_mark::V2Mark;
use crate::stores::error::Error;
use crate::stores::repository::store::Store;

/// The request for a whole snapshot.
pub(super) fn everything(session: &Session) -> V2Query {
    V2Query::with_login(session.v2_login.as_ref())
}

/// The request for the v2 changes after a backup.
pub(super) fn since(session: &Session, mark: Option<V2Mark>) -> V2Query {
    V2Query { since: mark.map(V2Mark::position), is_v2_only: true, ..everything(session) }
}

/// The cluster's v2 state compared with a backup; `None` for etcd.
pub(super) async fn status(
    session: &Session,
    mark: Option<V2Mark>,
) -> Result<Option<V2Status>, CallError> {
    Ok(session.ask(&V2Request::from(since(session, mark))).await?.message.status)
}

/// The changes after a backup, if `status` shows that there is nothing to download.
pub(super) fn without_download(status: V2Status, mark: Option<V2Mark>) -> Option<V2Changes> {
    let V2Status { position, is_withheld, .. } = status;
    let is_delta = !is_withheld && mark.is_some_and(|mark| mark.position() == position);
    let changes = V2Changes { position, is_withheld, is_delta, ..V2Changes::default() };
    (is_withheld || is_delta || position.index == 0).then_some(changes)
}

/// The mark of a stored backup; `None` if it has none or its manifest is damaged.
pub(super) async fn mark(store: &Store, entry: &Entry) -> Result<Option<V2Mark>, Error> {
    match store.manifest(entry).await {
        Err(Error::Damaged { .. }) => Ok(None),
        manifest => Ok(manifest?.v2),
    }
}

/// The position of the newest v2 data among the first revision of `candidates`, which are sorted newest first. A runner
/// that cannot reach the store numbers its backups from an old sequence, so they may sort before older ones.
pub(super) async fn newest(
    store: &Store,
    catalog: &Catalog,
    candidates: &[Entry],
) -> Result<usize, Error> {
    let first = &candidates[0];
    let mut rivals = catalog.chain_ends(first.line);
    rivals.retain(|it| it.revision == first.revision && *it < first && catalog.root(it).is_some());
    if rivals.is_empty() {
        return Ok(0);
    }
    let Some(own) = mark(store, first).await?.filter(|it| !it.withheld) else { return Ok(0) };
    let mut best = (own.index, 0);
    for rival in rivals {
        if let Some(position) = candidates.iter().position(|it| it == rival)
            && let Some(mark) = mark(store, rival).await?.filter(|it| it.index > best.0)
        {
            best = (mark.index, position);
        }
    }
    Ok(best.1)
}

#[cfg(test)]
mod tests {
    use super::super::retention::tests::put;
    use super::*;

    #[tokio::test]
    async fn newer_v2_data_wins_over_a_higher_sequence_of_the_same_revision() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        let best = async || {
            let catalog = store.catalog().await.unwrap();
            let candidates: Vec<Entry> = catalog.entries.iter().rev().copied().collect();
            candidates[newest(&store, &catalog, &candidates).await.unwrap()]
        };
        put(&store, 5, None, 40, false).await;
        let stored = put(&store, 500, None, 40, false).await;
        assert_eq!(best().await, stored);
        let full = put(&store, 6, None, 41, false).await;
        let spooled = put(&store, 7, Some(full.id), 42, false).await;
        assert_eq!(best().await, spooled);
        let withheld = put(&store, 501, None, 0, true).await;
        assert_eq!(best().await, withheld);
    }
}
