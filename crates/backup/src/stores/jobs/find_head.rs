//! Finds the backup in a store that the next one continues.

use super::races::RELISTS_MAX;
use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::head::Head;
use crate::stores::error::{Error, note};
use crate::stores::repository::store::Store;

impl Head {
    /// The backup of `cluster` that the next one continues, and the listing in which it was found.
    pub async fn find(store: &Store, cluster: u64) -> Result<(Option<Self>, Catalog), Error> {
        let mut catalog = store.catalog().await?;
        for relists_left in (0..RELISTS_MAX).rev() {
            let Some(newest) = catalog.newest_of(cluster).copied() else { break };
            let head = Self::within(store, &catalog, &newest).await?;
            if head.as_ref().is_none_or(|head| head.full_time_ms.is_none()) {
                let fresh = store.catalog().await?;
                let is_settled = catalog.agrees_with(&fresh, &newest)
                    && catalog.newest_full(newest.line) == fresh.newest_full(newest.line);
                if !is_settled && relists_left > 0 {
                    catalog = fresh;
                    continue;
                } else if !catalog.may_have_expired(&newest) {
                    note(format!(
                        "warning: the chain of {newest} is damaged; the next backup will be a full backup"
                    ));
                }
            }
            return Ok((head, catalog));
        }
        Ok((None, catalog))
    }

    /// The end of the newest full backup's chain, even if a concurrent writer has taken an older chain further:
    /// retention may be deleting that one. If `newest` is damaged, the newest backup with a readable manifest.
    async fn within(
        store: &Store,
        catalog: &Catalog,
        newest: &Entry,
    ) -> Result<Option<Self>, Error> {
        let line = || catalog.of(newest.line).rev();
        let is_newest_whole = catalog.root(newest).is_some();
        let end = if is_newest_whole {
            line().find(|entry| catalog.is_in_newest_chain(entry))
        } else {
            None
        };
        // The next backup must also sort after the damaged ones.
        let sequence = line().map(|entry| entry.sequence).max().unwrap_or(newest.sequence);
        for entry in end.into_iter().chain(line()) {
            let manifest = match store.manifest(entry).await {
                Err(Error::Damaged { .. }) => continue,
                manifest => manifest?,
            };
            let root = if Some(entry) == end { catalog.root(entry) } else { None };
            let entry = Entry { sequence, ..*entry };
            return Ok(Some(Self { entry, manifest, full_time_ms: root.map(|it| it.time_ms) }));
        }
        Ok(None)
    }
}
