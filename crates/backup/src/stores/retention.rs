//! Removing old backups.

use std::time::Duration;

use super::entry::{Timeline, now_ms};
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
    let mut expired = catalog.expired(line, keep);
    // Data without a manifest may belong to a writer that is about to finish.
    let is_recent =
        |time_ms: i64| Duration::from_millis(now_ms().abs_diff(time_ms)) < ABANDONED_AFTER;
    let in_progress: Vec<_> = catalog.unfinished().filter(|it| is_recent(it.time_ms)).collect();
    expired.retain(|entry| !in_progress.contains(&entry));
    let root = catalog.of(line).rev().find_map(|entry| catalog.root(entry));
    let Some(root) = root.filter(|_| !expired.is_empty()) else { return Ok(()) };
    match store.verify(root).await {
        // Another process has stored a newer full backup and applied retention.
        Err(Error::Damaged { .. }) if !store.catalog().await?.entries.contains(root) => {
            return Ok(());
        }
        verified => verified?,
    };
    for entry in &expired {
        store.remove(entry).await?;
    }
    note(format!("removed old backups: {}", expired.len()));
    Ok(())
}
