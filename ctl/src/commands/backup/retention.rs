//! Removing old backups.

use std::time::Duration;

use super::entry::Line;
use super::error::{Error, note};
use super::store::Store;

/// A half-written file that is this old belongs to nobody.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);

/// Leaves `keep` chains of a line, or all for 0. Nothing goes before the full backup of the newest chain was read
/// back. Other lines are never touched: a cluster that came back empty must not push out what it has lost.
pub async fn apply(store: &Store, line: Line, keep: usize) -> Result<(), Error> {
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
