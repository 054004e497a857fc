//! Lets several processes use one store without a lock, which buckets do not offer.
//!
//! A listing is not atomic, and retention deletes backups that a reader has just listed. So a reader believes damage
//! only if a later listing still shows it, and a writer checks after its write that retention cannot have missed it.

use std::time::Duration;

use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::Entry;
use crate::stores::error::Error;
use crate::stores::repository::store::Store;

/// How often an operation starts again from a new listing.
pub const RELISTS_MAX: usize = 8;

/// How long a writer gets to replace a backup whose parent expired while it was written.
const REPLACEMENT_PAUSE: Duration = Duration::from_millis(500);

/// Whether a backup that was just stored is safe from retention that began before it.
///
/// Retention deletes a chain only if it has listed a newer full backup. If there is none now, any retention that deletes
/// this chain lists the store later and sees `entry`. Otherwise the caller must take another backup.
pub async fn is_safe(store: &Store, entry: &Entry) -> Result<bool, Error> {
    Ok(entry.is_full() || store.catalog().await?.is_in_newest_chain(entry))
}

/// Of the backups that could not be restored according to `listed`, returns those that are really damaged. The others
/// were being written or deleted.
pub async fn confirm_damage(
    store: &Store,
    listed: &Catalog,
    mut suspects: Vec<Entry>,
) -> Result<Vec<Entry>, Error> {
    for _ in 0..RELISTS_MAX {
        if suspects.is_empty() {
            break;
        }
        let fresh = store.catalog().await?;
        suspects.retain(|entry| {
            let was_being_written = listed.root(entry).is_none() && fresh.root(entry).is_some();
            fresh.entries.contains(entry) && !was_being_written && !fresh.is_leftover(entry)
        });
        // Only a missing parent can be the work of retention.
        if suspects.iter().all(|entry| fresh.chain(entry).is_ok()) {
            break;
        }
        tokio::time::sleep(REPLACEMENT_PAUSE).await;
    }
    Ok(suspects)
}
