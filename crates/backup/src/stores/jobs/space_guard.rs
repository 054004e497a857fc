//! Keeps a backup job within its [`SpaceBudget`]: deletes old chains, refuses backups, and tells the member.

use std::path::Path;
use std::time::{Duration, Instant};

use api::etcdserverpb::StatusRequest;
use client::details::{BackupSpaceReport, DetailsRequest};

use super::capture::Captured;
use super::session::Session;
use super::space_budget::{Addition, SpaceBudget, StoreUsage};
use super::{cluster, retention};
use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::{Entry, Timeline, now_ms};
use crate::stores::catalog::timelines::Summary;
use crate::stores::error::{Error, SpaceShortage, note};
use crate::stores::location::disk::{Disk, Headroom, is_same_disk};
use crate::stores::repository::store::Store;
use crate::support::size::size;

/// How long an early deletion is reported, unless the disk gains space.
const SHORTENING_SHOWN_FOR: Duration = Duration::from_secs(24 * 3600);

/// For this long after a restore, the operator may need the earlier timeline for a second attempt. Longer would leave
/// the new writes without backups.
const SECOND_RESTORE_WITHIN_MS: u64 = 3600 * 1000;

/// Watches the disk space of one job and its store. A bucket has no limit.
pub struct SpaceGuard {
    headroom: Headroom,
    /// `--keep`.
    keep: usize,
    database_bytes: u64,
    /// The ID of the cluster, once a member has responded.
    cluster: Option<u64>,
    /// The cluster's newest timeline. After a restore, the previous one until the first backup.
    line: Option<Timeline>,
    /// The store at its last listing.
    measured: Option<SpaceBudget>,
    /// When retention was last shortened, and the budget at that time.
    shortened: Option<(Instant, SpaceBudget)>,
}

impl SpaceGuard {
    /// `line` is the timeline that the job last wrote to, so that space can be freed while no member responds.
    pub fn new(store: &Store, keep: usize, line: Option<Timeline>) -> Self {
        Self {
            headroom: store.headroom(),
            keep,
            database_bytes: 0,
            cluster: None,
            line,
            measured: None,
            shortened: None,
        }
    }

    /// Asks the member for the size of its database. Without a response, the last known size applies.
    pub async fn observe(&mut self, session: &Session) {
        let Ok(status) = session.ask(&StatusRequest {}).await else { return };
        self.database_bytes = status.message.db_size_in_use.max(0).unsigned_abs();
        self.cluster = status.message.header.map(|header| header.cluster_id);
    }

    /// Whether the next backup should be a full one, so that the newest chain of `catalog` can be deleted later.
    pub fn needs_new_chain(&mut self, store: &Store, catalog: &Catalog) -> bool {
        let Some(budget) = self.measure(store, catalog) else { return false };
        if !self.may_delete() || !budget.is_chain_too_large() {
            return false;
        }
        self.shortened = Some((Instant::now(), budget));
        true
    }

    /// Whether so little of the reserve is left that [`Self::restore_reserve`] should not wait for the next backup.
    pub(super) fn is_urgent(&self, store: &Store) -> bool {
        self.unlisted_budget(store)
            .is_some_and(|budget| budget.disk.free_bytes < budget.growth_bytes())
    }

    /// Deletes old chains until the reserve is free, whatever has filled the disk.
    pub async fn restore_reserve(&mut self, store: &Store) -> Result<(), Error> {
        if self.has_plenty(store, 0) {
            return Ok(());
        }
        store.sweep(retention::ABANDONED_AFTER);
        let catalog = store.catalog().await?;
        let Some(budget) = self.measure(store, &catalog) else { return Ok(()) };
        self.free(store, &catalog, budget.excess_bytes()).await.map(drop)
    }

    /// Deletes old chains if that makes the backup fit which has failed with `error`. Returns whether any were deleted.
    pub async fn make_space_after(&mut self, store: &Store, error: &Error) -> Result<bool, Error> {
        let (Error::DiskSpace(shortage), Some(directory)) = (error, store.directory()) else {
            return Ok(false);
        };
        if !is_same_disk(&shortage.directory, directory) {
            return Ok(false);
        }
        let catalog = store.catalog().await?;
        let Some(SpaceBudget { usage, .. }) = self.measure(store, &catalog) else {
            return Ok(false);
        };
        let old_chains_bytes = usage.store_bytes - usage.pinned_bytes - usage.newest_chain_bytes;
        if shortage.missing_bytes() > old_chains_bytes {
            return Ok(false);
        }
        Ok(self.free(store, &catalog, shortage.missing_bytes()).await? > 0)
    }

    /// Stores a backup, or fails with [`Error::DiskSpace`] if it would take the member's space.
    pub async fn put(&mut self, store: &Store, captured: &mut Captured) -> Result<(), Error> {
        let entry = captured.head.entry;
        if let Some(directory) = store.directory()
            && !self.has_plenty(store, entry.bytes)
        {
            let catalog = store.catalog().await?;
            if let Some(budget) = self.measure(store, &catalog) {
                admit(budget, directory, captured, self.addition(&catalog, &entry))?;
            }
        }
        captured.put(store).await
    }

    /// Fails if a backup may not stay on the disk of its temporary file, beside `spooled_bytes` of others.
    pub(super) fn admit_to_spool(
        &self,
        captured: &Captured,
        spooled_bytes: u64,
    ) -> Result<(), Error> {
        let usage = StoreUsage { store_bytes: spooled_bytes, ..StoreUsage::default() };
        let Some(budget) = self.budget(captured.directory(), usage) else { return Ok(()) };
        admit(budget, captured.directory(), captured, Addition::Growth)
    }

    /// Tells the member what its status should show. The next backup repeats a report that fails.
    pub async fn report(&self, session: &Session, is_stopped: bool, interval: Option<Duration>) {
        let backup_space = Some(BackupSpaceReport {
            is_stopped,
            is_retention_shortened: self.is_retention_shortened(),
            interval_s: cluster::interval_s(interval),
        });
        let _ = session.ask(&DetailsRequest { backup_space, ..DetailsRequest::default() }).await;
    }

    /// Drops the last listing, which a job that takes no backups does not renew.
    pub(super) fn forget_listing(&mut self) {
        self.measured = None;
    }

    fn is_retention_shortened(&self) -> bool {
        let Some(budget) = self.measured else { return false };
        if !self.may_delete() {
            return false;
        }
        if budget.is_too_small_for(self.keep) {
            return true;
        }
        // The chains that are left may be too young to show how large a chain gets.
        let Some((time, then)) = self.shortened else { return false };
        let gained_bytes = budget.capacity_bytes().saturating_sub(then.capacity_bytes());
        time.elapsed() < SHORTENING_SHOWN_FOR && gained_bytes < then.growth_bytes()
    }

    fn may_delete(&self) -> bool {
        self.keep > 0 && self.headroom != Headroom::NONE
    }

    fn addition(&self, catalog: &Catalog, entry: &Entry) -> Addition {
        if !entry.is_full() {
            return Addition::Growth;
        }
        let mut of_cluster =
            catalog.entries.iter().filter(|other| other.line.cluster == entry.line.cluster);
        if !of_cluster.any(|other| catalog.root(other).is_some()) {
            return Addition::First;
        }
        if self.may_delete() && self.line == Some(entry.line) {
            return Addition::Replacement;
        }
        Addition::Growth
    }

    /// Deletes the cluster's oldest chains, and returns their size. Every timeline keeps its newest chain.
    async fn free(
        &mut self,
        store: &Store,
        catalog: &Catalog,
        wanted_bytes: u64,
    ) -> Result<u64, Error> {
        let Some(current) = self.line else { return Ok(0) };
        if wanted_bytes == 0 || !self.may_delete() {
            return Ok(0);
        }
        // A restore archives the old data, which is itself a cause of the shortage.
        if self.is_just_restored(catalog, current) && !self.is_urgent(store) {
            return Ok(0);
        }
        let mut freed_bytes = 0;
        for line in own_timelines(store, catalog, current).await? {
            let missing_bytes = wanted_bytes.saturating_sub(freed_bytes);
            match retention::shorten(store, catalog, line, missing_bytes).await {
                Ok(bytes) => freed_bytes += bytes,
                // That timeline keeps all its chains, because no new full backup can repair it.
                Err(Error::Damaged { .. }) if line != current => {}
                Err(error) => return Err(error),
            }
        }
        if freed_bytes > 0 {
            let freed = size(freed_bytes);
            note(format!("warning: retention is shortened to free {freed} of disk space"));
            self.shortened = self.measured.map(|budget| (Instant::now(), budget));
        }
        Ok(freed_bytes)
    }

    /// Whether the cluster has recently left an earlier timeline, by a restore, a recovery or a loss of its data.
    fn is_just_restored(&self, catalog: &Catalog, current: Timeline) -> bool {
        let awaits_first_backup = self.cluster.is_some_and(|cluster| cluster != current.cluster);
        if awaits_first_backup {
            // The first backup must not wait for ever.
            return self.measured.is_some_and(|budget| budget.has_space_for_full());
        }
        let has_earlier_timeline = catalog.entries.iter().any(|entry| entry.line < current);
        let Some(first) = catalog.of(current).find(|entry| entry.sequence == 1) else {
            return false;
        };
        has_earlier_timeline && now_ms().abs_diff(first.time_ms) < SECOND_RESTORE_WITHIN_MS
    }

    /// Whether `added_bytes` fit whatever the store holds, which saves a listing.
    fn has_plenty(&self, store: &Store, added_bytes: u64) -> bool {
        let Some(budget) = self.unlisted_budget(store) else { return true };
        budget.disk.free_bytes.saturating_sub(added_bytes) >= budget.reserve_bytes()
    }

    /// The budget of an empty store, which has the largest reserve.
    fn unlisted_budget(&self, store: &Store) -> Option<SpaceBudget> {
        self.budget(store.directory()?, StoreUsage::default())
    }

    fn measure(&mut self, store: &Store, catalog: &Catalog) -> Option<SpaceBudget> {
        if let Some(newest) = self.cluster.and_then(|cluster| catalog.newest_of(cluster)) {
            self.line = Some(newest.line);
        }
        self.measured = self.budget(store.directory()?, StoreUsage::of(catalog, self.line));
        self.measured
    }

    fn budget(&self, directory: &Path, usage: StoreUsage) -> Option<SpaceBudget> {
        let disk = Disk::of(directory)?;
        Some(SpaceBudget {
            disk,
            headroom: self.headroom,
            database_bytes: self.database_bytes,
            usage,
        })
    }
}

fn admit(
    mut budget: SpaceBudget,
    directory: &Path,
    captured: &Captured,
    addition: Addition,
) -> Result<(), Error> {
    let needed_bytes = captured.head.entry.bytes;
    if is_same_disk(captured.directory(), directory) {
        // The stored backup takes the place of its temporary file.
        budget.disk.free_bytes = budget.disk.free_bytes.saturating_add(needed_bytes);
    }
    let shortage = SpaceShortage {
        directory: directory.to_owned(),
        needed_bytes,
        free_bytes: budget.disk.free_bytes,
        reserved_bytes: budget.required_free_bytes(addition, needed_bytes),
    };
    if shortage.missing_bytes() > 0 {
        return Err(Error::DiskSpace(shortage));
    }
    Ok(())
}

/// The earlier timelines of the same deployment that have a chain to spare, oldest first, and then `current`.
async fn own_timelines(
    store: &Store,
    catalog: &Catalog,
    current: Timeline,
) -> Result<Vec<Timeline>, Error> {
    let Some(mut own) = Summary::all(catalog, |entry| entry.line == current).pop() else {
        return Ok(Vec::new());
    };
    own.read(store, catalog).await?;
    let mut lines = Vec::new();
    for mut earlier in Summary::all(catalog, |entry| entry.line < current) {
        if catalog.chain_count(earlier.last.line) < 2 {
            continue;
        }
        // A cluster that still writes to the store, such as the original of a restored copy, has its own retention.
        if earlier.last.time_ms > own.first.time_ms {
            continue;
        }
        earlier.read(store, catalog).await?;
        if earlier.is_related_to(&own) {
            lines.push(earlier.last.line);
        }
    }
    lines.push(current);
    Ok(lines)
}
