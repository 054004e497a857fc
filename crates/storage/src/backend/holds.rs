//! Lets a long reader see a fixed set of versions without keeping a transaction open.
//!
//! An open read transaction stops checkpoints: the write-ahead file grows, every page lookup slows down, and the
//! checkpoint afterwards blocks the writer. Versions never change and only compaction deletes them, so a reader that
//! postpones those deletions can use many short transactions instead.

use std::sync::Arc;

use rusqlite::{Connection, OptionalExtension, params};
use store::Revision;

use super::history::in_order;
use super::{Backend, Shared, checksum};

/// Bytes of records that one transaction of [`FrozenVersions::each`] reads.
const STEP_BYTES: usize = 1 << 20;

/// Why a reader holds rows.
#[derive(Clone, Copy, Debug)]
pub enum HoldPurpose {
    /// A snapshot file for a client.
    Backup,
    /// A snapshot for another member.
    Transfer,
}

/// Readers and deletions, which exclude each other.
#[derive(Default)]
pub(super) struct Holds {
    /// By [`HoldPurpose`].
    readers: [usize; 2],
    removers: usize,
    /// By [`HoldPurpose`]: a deletion was refused for such a reader. No other gets a hold until the postponed rows are
    /// queued, so that back-to-back readers cannot starve compaction.
    has_postponed: [bool; 2],
}

/// Postpones the deletion of compacted rows until it is dropped.
pub struct RowHold(Arc<Shared>, HoldPurpose);

/// Allows one batch of deletions to be enqueued.
pub struct RemovalPermit<'a>(&'a Shared);

impl Backend {
    /// Postpones further deletions, for [`Self::snapshot_holding`] or [`Self::export_holding`]. Flush in between, so
    /// that earlier deletions are committed. `None` if deletions have already been waiting for a reader with the
    /// same purpose.
    pub fn hold_rows(&self, purpose: HoldPurpose) -> Option<RowHold> {
        let mut holds = self.0.shared.holds.lock();
        if holds.has_postponed[purpose as usize] {
            tracing::info!(
                "compacted rows are waiting to be deleted, so SQLite's WAL grows during this snapshot"
            );
            return None;
        }
        holds.readers[purpose as usize] += 1;
        Some(RowHold(self.0.shared.clone(), purpose))
    }

    /// Must be held while deletions are enqueued. `None` while a [`RowHold`] exists.
    pub fn permit_removal(&self) -> Option<RemovalPermit<'_>> {
        let mut holds = self.0.shared.holds.lock();
        if holds.readers != [0; 2] {
            holds.has_postponed = [0, 1].map(|at| holds.has_postponed[at] || holds.readers[at] > 0);
            return None;
        }
        holds.removers += 1;
        Some(RemovalPermit(&self.0.shared))
    }

    /// Records that the caller has no more deletions to enqueue, so readers get holds again.
    pub fn removals_are_queued(&self) {
        self.0.shared.holds.lock().has_postponed = [false; 2];
    }
}

impl RowHold {
    /// Whether all earlier deletions are committed. Only then does the hold protect a view that is opened next.
    pub(crate) fn is_effective(&self) -> bool {
        let removers = self.0.holds.lock().removers;
        removers == 0 && self.0.queue.waiting().removals == 0
    }
}

impl Drop for RowHold {
    fn drop(&mut self) {
        self.0.holds.lock().readers[self.1 as usize] -= 1;
    }
}

impl Drop for RemovalPermit<'_> {
    fn drop(&mut self) {
        self.0.holds.lock().removers -= 1;
    }
}

/// A version as stored: revision, kind and record, with its checksum verified.
pub(crate) type Version<'a> = (Revision, i64, &'a [u8]);

/// The versions that a read transaction saw when it began.
pub(crate) struct FrozenVersions {
    last_main: i64,
    hold: Option<RowHold>,
}

impl FrozenVersions {
    /// Sorts before every revision.
    pub const START: Revision = Revision { main: i64::MIN, sub: 0 };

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

    /// Visits the versions after `after` in order, until `visit` returns false. Returns the revision at which it
    /// stopped, or `None` at the end.
    pub fn step(
        &self,
        connection: &Connection,
        mut after: Revision,
        mut visit: impl FnMut(Version<'_>) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<Option<Revision>> {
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
        mut visit: impl FnMut(Version<'_>) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<bool> {
        let (mut next, mut goes_on) = (Some(Self::START), true);
        while let Some(after) = next.filter(|_| goes_on) {
            let mut bytes = 0;
            next = self.step(connection, after, |version| {
                bytes += version.2.len();
                goes_on = visit(version)?;
                Ok(goes_on && bytes < STEP_BYTES)
            })?;
        }
        Ok(goes_on)
    }
}

#[cfg(test)]
mod tests;
