//! Removing old backups.

use std::time::Duration;

use super::entry::Timeline;
use super::error::{Error, note};
use super::store::Store;

/// The age after which a partially written file counts as abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);

/// Keeps `keep` chains of a timeline, or all if 0. Deletes nothing until the newest chain's full backup has been
/// verified. Other timelines are never touched: backups of a cluster that restarted empty must not displace those of
/// its lost data.
pub async fn apply(store: &Store, line: Timeline, keep: usize) -> Result<(), Error> {
    store.sweep(ABANDONED_AFTER);
    let catalog = store.catalog().await?;
    let expired = catalog.expired(line, keep);
    let root = catalog.of(line).rev().find_map(|entry| catalog.root(entry));
    let Some(root) = root.filter(|_| !expired.is_empty()) else { return Ok(()) };
    store.verify(root).await?;
    for entry in &expired {
        store.remove(entry).await?;
    }
    note(format!("removed old backups: {}", expired.len()));
    Ok(())
}
