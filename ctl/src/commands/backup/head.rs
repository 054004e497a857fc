//! The newest backup of a cluster, from which the next one starts.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::catalog::Catalog;
use super::entry::{Entry, now_ms};
use super::error::{Error, note};
use super::manifest::Manifest;
use super::store::Store;

/// A backup, with all that is needed to continue it while the store is away.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Head {
    /// Its name.
    pub entry: Entry,
    /// Its manifest.
    pub manifest: Manifest,
    /// When its chain began; `None` when nothing may be built on it.
    pub full_time_ms: Option<i64>,
}

impl Head {
    /// The newest backup with a readable manifest in the newest line of a cluster.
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
                note(format!("warning: the chain of {newest} is damaged; the next backup is full"));
            }
            // What comes next sorts behind the damaged ones too.
            let entry = Entry { sequence: newest.sequence, ..*entry };
            return Ok(Some(Self { entry, manifest, full_time_ms: root.map(|it| it.time_ms) }));
        }
        Ok(None)
    }

    /// Whether an incremental backup may follow. A chain from the far future ends too: the clock was wrong.
    pub fn is_younger_than(&self, age: Duration) -> bool {
        self.full_time_ms.is_some_and(|time| Duration::from_millis(now_ms().abs_diff(time)) < age)
    }
}
