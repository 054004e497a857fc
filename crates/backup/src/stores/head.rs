//! The newest backup of a cluster, from which the next one starts.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::catalog::Catalog;
use super::entry::{Entry, now_ms};
use super::error::{Error, note};
use super::manifest::Manifest;
use super::store::Store;

/// A backup, with everything needed to continue its chain while the store is unavailable.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Head {
    /// The fields of the backup's name.
    pub entry: Entry,
    /// The backup's manifest.
    pub manifest: Manifest,
    /// The time of the chain's full backup; `None` if the chain must not be continued.
    pub full_time_ms: Option<i64>,
}

impl Head {
    /// The newest backup with a readable manifest in a cluster's newest timeline.
    pub async fn find(
        store: &Store,
        catalog: &Catalog,
        cluster: u64,
    ) -> Result<Option<Self>, Error> {
        let Some(newest) = catalog.newest_of(cluster) else { return Ok(None) };
        for entry in catalog.of(newest.line).rev() {
            let manifest = match store.manifest(entry).await {
                Err(Error::Damaged { .. }) => continue,
                manifest => manifest?,
            };
            let root = catalog.root(entry).filter(|_| entry == newest);
            if root.is_none() {
                note(format!(
                    "warning: the chain of {newest} is damaged; the next backup will be a full backup"
                ));
            }
            // The next backup must also sort after the damaged ones.
            let entry = Entry { sequence: newest.sequence, ..*entry };
            return Ok(Some(Self { entry, manifest, full_time_ms: root.map(|it| it.time_ms) }));
        }
        Ok(None)
    }

    /// Whether the chain is younger than `age`, so that an incremental backup may follow. A chain dated far in the
    /// future also counts as too old: the clock was wrong.
    pub fn is_younger_than(&self, age: Duration) -> bool {
        self.full_time_ms.is_some_and(|time| Duration::from_millis(now_ms().abs_diff(time)) < age)
    }
}
