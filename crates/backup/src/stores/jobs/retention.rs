//! Removing old backups.

use std::collections::HashSet;
use std::time::Duration;

use super::v2;
use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::{Entry, Timeline, now_ms};
use crate::stores::error::{Error, note};
use crate::stores::repository::store::Store;

/// The age after which a partially written file counts as abandoned.
pub(super) const ABANDONED_AFTER: Duration = Duration::from_secs(3600);

/// Keeps `keep` chains of a timeline, or all if 0. Deletes nothing until the newest chain's full backup has been
/// verified. Other timelines are never touched: backups of a cluster that restarted empty must not displace those of
/// its lost data. A store that refuses to delete causes only a warning.
pub async fn apply(store: &Store, line: Timeline, keep: usize) -> Result<(), Error> {
    store.sweep(ABANDONED_AFTER);
    let catalog = store.catalog().await?;
    let unscheduled = unscheduled_fulls(store, &catalog, line, keep).await?;
    let expired =
        deletable(store, &catalog, line, catalog.expired(line, keep, &unscheduled)).await?;
    if expired.is_empty() {
        return Ok(());
    }
    if !verify_kept_full(store, &catalog, line).await? {
        return Ok(());
    }
    remove(store, &expired).await
}

/// Deletes as few of a timeline's chains as free `wanted_bytes`, but never its newest chain: first those that a compaction
/// has forced, then the oldest. All safeguards of [`apply`] hold. Returns the size of the deleted backups.
pub(super) async fn shorten(
    store: &Store,
    catalog: &Catalog,
    line: Timeline,
    wanted_bytes: u64,
) -> Result<u64, Error> {
    let (mut expired, mut expired_bytes) = (Vec::new(), 0_u64);
    let mut fulls: Vec<&Entry> = catalog.fulls(line).collect();
    let Some(newest) = fulls.pop() else { return Ok(0) };
    let unscheduled = unscheduled_fulls(store, catalog, line, 1).await?;
    // Stable, so each group stays oldest first.
    fulls.sort_by_key(|full| !unscheduled.contains(&full.id));
    fulls.push(newest);
    for first_kept in 1..fulls.len() {
        if expired_bytes >= wanted_bytes {
            break;
        }
        let others = catalog.all_except(line, fulls[first_kept..].to_vec());
        expired = deletable(store, catalog, line, others).await?;
        expired_bytes = expired.iter().map(|entry| entry.bytes).sum();
    }
    if expired.is_empty() {
        return Ok(0);
    }
    if !verify_kept_full(store, catalog, line).await? {
        return Ok(0);
    }
    remove(store, &expired).await?;
    Ok(expired_bytes)
}

/// The IDs of the full backups that a compaction has forced. Reads no manifest unless there are more than `keep` chains.
async fn unscheduled_fulls(
    store: &Store,
    catalog: &Catalog,
    line: Timeline,
    keep: usize,
) -> Result<HashSet<u64>, Error> {
    let mut unscheduled = HashSet::new();
    if keep == 0 || catalog.chain_count(line) <= keep {
        return Ok(unscheduled);
    }
    let fulls: Vec<&Entry> = catalog.fulls(line).collect();
    for full in fulls {
        let manifest = match store.manifest(full).await {
            Err(Error::Damaged { .. }) => continue,
            manifest => manifest?,
        };
        if manifest.regular_full_ms.is_some() {
            unscheduled.insert(full.id);
        }
    }
    Ok(unscheduled)
}

/// The `expired` backups that nothing else protects, in the same order.
async fn deletable(
    store: &Store,
    catalog: &Catalog,
    line: Timeline,
    mut expired: Vec<Entry>,
) -> Result<Vec<Entry>, Error> {
    // Data without a manifest may belong to a writer that is about to finish.
    let in_progress: Vec<&Entry> = catalog.unfinished().filter(|entry| is_recent(entry)).collect();
    expired.retain(|entry| !in_progress.contains(&entry));
    if expired.is_empty() {
        return Ok(expired);
    }
    let last_v2_chain = last_chain_with_v2_data(store, catalog, line).await?;
    expired.retain(|entry| last_v2_chain.binary_search(entry).is_err());
    Ok(expired)
}

fn is_recent(entry: &Entry) -> bool {
    Duration::from_millis(now_ms().abs_diff(entry.time_ms)) < ABANDONED_AFTER
}

/// Reads back the full backup that takes the place of the deleted ones. Returns false if there is none, and fails if
/// it is damaged.
async fn verify_kept_full(store: &Store, catalog: &Catalog, line: Timeline) -> Result<bool, Error> {
    let Some(full) = catalog.root_of_newest(line) else { return Ok(false) };
    let Err(error) = store.verify(full).await else { return Ok(true) };
    let is_damaged = matches!(error, Error::Damaged { .. });
    if is_damaged && !store.catalog().await?.entries.contains(full) {
        // Another process has stored a newer full backup and applied retention.
        return Ok(false);
    }
    Err(error)
}

/// Removes `expired`, which has children before their parents. A backup that the store refuses to delete keeps its
/// ancestors. Older chains are still tried: a bucket's retention period ends for them first.
async fn remove(store: &Store, expired: &[Entry]) -> Result<(), Error> {
    let (mut needed, mut refusal, mut removed) = (HashSet::<u64>::new(), None, 0);
    for entry in expired {
        if needed.contains(&entry.id) {
            needed.extend(entry.parent);
        } else if let Some(error) = store.try_remove(entry).await? {
            needed.extend(entry.parent);
            refusal = Some(error);
        } else {
            removed += 1;
        }
    }
    if removed > 0 {
        note(format!("removed old backups: {removed}"));
    }
    if let Some(error) = refusal {
        note(format!(
            "warning: cannot delete {} old backups: {error}; for a write-once store, use --keep 0 and a \
             lifecycle rule",
            expired.len() - removed
        ));
    }
    Ok(())
}

/// While the member withholds the v2 data, the newest chain that has some, in order. Otherwise empty.
async fn last_chain_with_v2_data(
    store: &Store,
    catalog: &Catalog,
    line: Timeline,
) -> Result<Vec<Entry>, Error> {
    let Some(newest) = catalog.of(line).next_back() else { return Ok(Vec::new()) };
    let is_withheld = v2::mark(store, newest).await?.is_some_and(|mark| mark.withheld);
    if !is_withheld {
        return Ok(Vec::new());
    }
    for end in catalog.chain_ends(line) {
        if catalog.root(end).is_none() {
            continue;
        }
        let has_v2_data = v2::mark(store, end).await?.is_some_and(|mark| mark.index > 0);
        if has_v2_data {
            return catalog.chain(end);
        }
    }
    Ok(Vec::new())
}

#[cfg(test)]
pub(crate) mod tests {
    use sha2::{Digest, Sha256};

    use super::*;
    use crate::stores::catalog::manifest::{self, FORMAT, Manifest};
    use crate::stores::catalog::v2_mark::V2Mark;

    const LINE: Timeline = Timeline { number: 1, cluster: 7 };

    /// Stores a backup of a cluster that stays at one revision and has reached the v2 index `index`.
    pub async fn put(
        store: &Store,
        sequence: u64,
        parent: Option<u64>,
        index: u64,
        withheld: bool,
    ) -> Entry {
        let v2 = Some(V2Mark { index, time_ns: 0, withheld });
        put_with(store, sequence, parent, Manifest { v2, ..Manifest::default() }).await
    }

    async fn put_with(
        store: &Store,
        sequence: u64,
        parent: Option<u64>,
        manifest: Manifest,
    ) -> Entry {
        let data = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(data.path(), "data").unwrap();
        let sha256 = manifest::hex(Sha256::new().chain_update("data"));
        let manifest = Manifest { format: FORMAT, sha256, ..manifest };
        let (line, time_ms, encoding) = (LINE, 1_700_000_000_000, manifest.encoding);
        let mut entry =
            Entry { line, revision: 1, sequence, time_ms, bytes: 4, parent, id: 0, encoding };
        entry.id = manifest::id(&entry, &manifest.encode());
        store.put(&entry, &manifest, data.path()).await.unwrap();
        entry
    }

    #[tokio::test]
    async fn last_v2_data_is_kept_until_a_backup_has_v2_data_again() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        put(&store, 1, None, 3, false).await;
        let full = put(&store, 2, None, 4, false).await;
        let last = put(&store, 3, Some(full.id), 5, false).await;
        put(&store, 4, None, 0, true).await;
        let newest = put(&store, 5, None, 0, true).await;
        apply(&store, LINE, 1).await.unwrap();
        assert_eq!(store.catalog().await.unwrap().entries, [full, last, newest]);
        let whole = put(&store, 6, None, 9, false).await;
        apply(&store, LINE, 1).await.unwrap();
        assert_eq!(store.catalog().await.unwrap().entries, [whole]);
    }

    #[tokio::test]
    async fn shortening_takes_unscheduled_chains_before_regular_ones() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        let forced = || Manifest { regular_full_ms: Some(1), ..Manifest::default() };
        let regular = put(&store, 1, None, 0, false).await;
        put_with(&store, 2, None, forced()).await;
        let newest = put_with(&store, 3, None, forced()).await;
        shorten(&store, &store.catalog().await.unwrap(), LINE, 1).await.unwrap();
        assert_eq!(store.catalog().await.unwrap().entries, [regular, newest]);
    }

    #[tokio::test]
    async fn shortening_takes_the_oldest_chains_and_never_the_last_restorable_one() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        let free = async |bytes: u64| {
            let catalog = store.catalog().await.unwrap();
            shorten(&store, &catalog, LINE, bytes).await
        };
        put(&store, 1, None, 0, false).await;
        let older = put(&store, 2, None, 0, false).await;
        let full = put(&store, 3, None, 0, false).await;
        let last = put(&store, 4, Some(full.id), 0, false).await;
        assert_eq!(free(0).await.unwrap(), 0);
        assert_eq!(free(1).await.unwrap(), 4);

        let data = place.path().join(full.data_name());
        std::fs::write(&data, "junk").unwrap();
        assert!(matches!(free(u64::MAX).await, Err(Error::Damaged { .. })));
        assert_eq!(store.catalog().await.unwrap().entries, [older, full, last]);

        std::fs::write(&data, "data").unwrap();
        assert_eq!(free(u64::MAX).await.unwrap(), 4);
        assert_eq!(free(u64::MAX).await.unwrap(), 0);
        assert_eq!(store.catalog().await.unwrap().entries, [full, last]);
    }
}
