//! Records in the store which revisions restored clusters have used.
//!
//! Two restores of one backup would otherwise continue at the same revision, and a client could not tell their writes
//! apart. A restored cluster may be lost before its first backup, so the backups themselves do not show this.

use crate::stores::error::Error;
use crate::stores::repository::store::Store;

/// Its name starts with no digit, so it is not taken for a timeline.
const FOLDER: &str = "reserved";

/// Higher revisions are ignored: no cluster reaches them, and adding to them could overflow.
const REVISION_MAX: i64 = 1 << 62;

/// Returns `skip` plus the highest of `revision`, the store's backups and its reservations, and reserves the result.
pub async fn reserve(store: &Store, revision: i64, skip: i64) -> Result<i64, Error> {
    let backups = store.catalog().await?.entries.into_iter().map(|entry| entry.revision);
    let names = store.names_in(FOLDER).await?;
    let used = names.iter().filter_map(|name| name.parse().ok()).chain(backups);
    let known = used.filter(|revision| *revision < REVISION_MAX).fold(1, i64::max);
    let reserved = known.max(revision).saturating_add(skip);
    if reserved > known {
        store.put_name(FOLDER, &format!("{reserved:019}")).await?;
    }
    Ok(reserved)
}
