//! Lets a long reader see a fixed set of versions without keeping a transaction open.
//!
//! An open read transaction stops checkpoints: the write-ahead file grows, every page lookup slows down, and the
//! checkpoint afterwards blocks the writer. Versions never change and only compaction deletes them, so a reader that
//! postpones those deletions can use many short transactions instead. Both go in revision order, so the deletions
//! follow the slowest reader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use host::Instant;
use rusqlite::{Connection, OptionalExtension, params};
use store::Revision;

use super::history::in_order;
use super::{Backend, Shared, checksum};

/// Bytes of records that one transaction of [`FrozenVersions::each`] reads.
const STEP_BYTES: usize = 1 << 20;

/// Once readers have kept deletions waiting for this long in total, further readers get no hold until all deletions
/// are queued. Otherwise overlapping readers could starve compaction.
const POSTPONED_MAX: Duration = Duration::from_secs(30 * 60);

/// Readers and deletions.
#[derive(Default)]
pub(super) struct Holds {
    /// By the number of its hold: the last revision that a reader no longer needs.
    readers: BTreeMap<u64, Revision>,
    holds_taken: u64,
    removers: usize,
    /// Since when deletions have been waiting for a reader, and how long they have waited before that.
    postponed_since: Option<Instant>,
    postponed_before: Duration,
}

impl Holds {
    fn add_reader(&mut self, now: Instant) -> Option<u64> {
        let waiting = self.postponed_since.map(|since| now - since).unwrap_or_default();
        (self.postponed_before + waiting < POSTPONED_MAX).then(|| {
            self.holds_taken += 1;
            self.readers.insert(self.holds_taken, FrozenVersions::START);
            self.holds_taken
        })
    }

    /// The last revision that may be deleted; `None` if a reader still needs `oldest`.
    fn add_remover(&mut self, oldest: Revision, now: Instant) -> Option<Revision> {
        let through = self.readers.values().copied().min().unwrap_or(FrozenVersions::END);
        if through < oldest {
            self.postponed_since.get_or_insert(now);
            return None;
        }
        self.postponed_before +=
            self.postponed_since.take().map(|since| now - since).unwrap_or_default();
        self.removers += 1;
        Some(through)
    }

    fn forget_waiting(&mut self) {
        (self.postponed_since, self.postponed_before) = (None, Duration::ZERO);
    }
}

/// Postpones the deletion of the compacted rows that its reader has not passed yet.
pub struct RowHold {
    shared: Arc<Shared>,
    number: u64,
}

/// Allows one batch of deletions to be enqueued.
pub struct RemovalPermit<'a> {
    shared: &'a Shared,
    through: Revision,
}

impl Backend {
    /// Postpones further deletions, for [`Self::snapshot_holding`] or [`Self::export_holding`]. Flush in between, so
    /// that earlier deletions are committed. `None` if deletions have already waited too long for other readers.
    pub fn hold_rows(&self) -> Option<RowHold> {
        let shared = self.0.shared.clone();
        let number = shared.holds.lock().add_reader(Instant::now());
        if number.is_none() {
            tracing::warn!(
                "earlier snapshots have delayed compaction for too long, so SQLite's WAL grows during this one; \
                 take fewer backups at once"
            );
        }
        Some(RowHold { number: number?, shared })
    }

    /// Must be held while deletions are enqueued. `None` while a [`RowHold`] covers `oldest`, the first row to delete.
    pub fn permit_removal(&self, oldest: Revision) -> Option<RemovalPermit<'_>> {
        let shared = &*self.0.shared;
        let through = shared.holds.lock().add_remover(oldest, Instant::now())?;
        shared.removal_pace.lock().begin_pass();
        Some(RemovalPermit { shared, through })
    }

    /// Records that the caller has no more deletions to enqueue, so readers get holds again.
    pub fn removals_are_queued(&self) {
        self.0.shared.holds.lock().forget_waiting();
        self.0.shared.removal_pace.lock().end_pass();
    }
}

impl RowHold {
    /// Whether all earlier deletions are committed. Only then does the hold protect a view that is opened next.
    pub fn is_effective(&self) -> bool {
        let removers = self.shared.holds.lock().removers;
        removers == 0 && self.shared.queue.waiting().removals == 0
    }
}

impl RemovalPermit<'_> {
    /// Whether every reader has passed the row, so that it may be deleted.
    pub fn covers(&self, row: Revision) -> bool {
        row <= self.through
    }
}

impl Drop for RowHold {
    fn drop(&mut self) {
        self.shared.holds.lock().readers.remove(&self.number);
    }
}

impl Drop for RemovalPermit<'_> {
    fn drop(&mut self) {
        self.shared.holds.lock().removers -= 1;
    }
}

/// A version as stored: revision, kind and record, with its checksum verified.
pub(crate) type Version<'a> = (Revision, i64, &'a [u8]);

/// Whether a reader will go through the versions again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pass {
    First,
    /// Releases the versions as it goes.
    Last,
}

/// The versions that a read transaction saw when it began.
pub(crate) struct FrozenVersions {
    last_main: i64,
    hold: Option<RowHold>,
}

impl FrozenVersions {
    /// Sorts before every revision.
    pub const START: Revision = Revision { main: i64::MIN, sub: 0 };
    /// Sorts after every revision.
    pub const END: Revision = Revision { main: i64::MAX, sub: i64::MAX };

    /// `hold` must have been effective before the open transaction of `connection` began.
    pub fn new(connection: &Connection, hold: Option<RowHold>) -> rusqlite::Result<Self> {
        let last = "SELECT main FROM rev ORDER BY main DESC LIMIT 1";
        let last_main = connection.query_row(last, [], |row| row.get(0)).optional()?;
        Ok(Self { last_main: last_main.unwrap_or(i64::MIN), hold })
    }

    /// Ends the transaction if the versions are held. No other table may be read afterwards.
    pub fn end_transaction(&self, connection: &Connection) -> rusqlite::Result<()> {
        if self.hold.is_some() && !connection.is_autocommit() {
            connection.execute_batch("COMMIT")?;
        }
        Ok(())
    }

    /// Lets compaction delete the versions up to `through`. They must not be read again.
    pub fn release(&self, through: Revision) {
        if let Some(hold) = &self.hold {
            hold.shared.holds.lock().readers.insert(hold.number, through);
        }
    }

    /// Visits the versions after `after` in order, until `visit` returns false. Returns the revision at which it
    /// stopped, or `None` at the end.
    pub fn step(
        &self,
        connection: &Connection,
        mut after: Revision,
        mut visit: impl FnMut(Version<'_>) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<Option<Revision>> {
        let is_held = |hold: &RowHold| hold.shared.holds.lock().readers[&hold.number] <= after;
        assert!(self.hold.as_ref().is_none_or(is_held), "released versions are not read again");
        let mut statement = connection.prepare_cached(
            "SELECT * FROM rev WHERE (main, sub) > (?1, ?2) AND main <= ?3 ORDER BY main, sub",
        )?;
        let mut rows = statement.query(params![after.main, after.sub, self.last_main])?;
        while let Some(row) = rows.next()? {
            let (main, sub, kind, record) = checksum::version(row)?;
            after = in_order(after, Revision::new(main, sub))?;
            if !visit((after, kind, record))? {
                return Ok(Some(after));
            }
        }
        Ok(None)
    }

    /// Visits all versions in order, until `visit` returns false. Returns whether it reached the end.
    pub fn each(
        &self,
        connection: &Connection,
        pass: Pass,
        mut visit: impl FnMut(Version<'_>) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<bool> {
        let (mut next, mut goes_on) = (Some(Self::START), true);
        while let Some(after) = next
            && goes_on
        {
            let mut bytes = 0;
            next = self.step(connection, after, |version| {
                bytes += version.2.len();
                goes_on = visit(version)?;
                Ok(goes_on && bytes < STEP_BYTES)
            })?;
            if pass == Pass::Last {
                self.release(next.unwrap_or(Self::END));
            }
        }
        Ok(goes_on)
    }
}

#[cfg(test)]
mod tests;
