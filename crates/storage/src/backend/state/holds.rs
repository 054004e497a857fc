//! Lets a long reader see a fixed set of versions without keeping a transaction open.
//!
//! An open read transaction stops checkpoints: the write-ahead file grows, every page lookup slows down, and the
//! checkpoint afterwards blocks the writer. Versions never change and only compaction deletes them, so a reader that
//! postpones those deletions can use many short transactions instead. Both go in revision order, so the deletions
//! follow the slowest reader.

use std::sync::Arc;

use rusqlite::{Connection, OptionalExtension, params};
use store::Revision;

use super::hold_registry::{AFTER_ALL, BEFORE_ALL};
use super::shared::Shared;
use crate::backend::schema::checksum;
use crate::backend::schema::rows::in_order;

/// Bytes of records that one transaction of [`FrozenVersions::each`] reads.
const STEP_BYTES: usize = 1 << 20;

/// Postpones the deletion of the compacted rows that its reader has not passed yet.
pub struct RowHold {
    pub(in crate::backend) shared: Arc<Shared>,
    pub(in crate::backend) number: u64,
}

/// Allows one batch of deletions to be enqueued.
pub struct RemovalPermit<'a> {
    pub(in crate::backend) shared: &'a Shared,
    /// The newest row that every reader had passed when the permit was issued.
    pub(in crate::backend) through: Revision,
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
    pub const START: Revision = BEFORE_ALL;
    /// Sorts after every revision.
    pub const END: Revision = AFTER_ALL;

    /// `hold` must have been effective before the open transaction of `connection` began.
    pub fn new(connection: &Connection, hold: Option<RowHold>) -> rusqlite::Result<Self> {
        let last = "SELECT main FROM rev ORDER BY main DESC LIMIT 1";
        let last_main = connection.query_row(last, [], |row| row.get(0)).optional()?;
        Ok(Self { last_main: last_main.unwrap_or(i64::MIN), hold })
    }

    /// The main revision of the newest version; `i64::MIN` if there is none.
    pub fn last_main(&self) -> i64 {
        self.last_main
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
            let released = hold.shared.holds.lock().readers.insert(hold.number, through);
            assert!(released <= Some(through), "a reader cannot hold released versions again");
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
            if !visit((after, kind, &record))? {
                return Ok(Some(after));
            }
        }
        Ok(None)
    }

    /// Visits all versions in order, until `visit` returns false. Returns whether it reached the end.
    ///
    /// `visit` runs between the transactions, because it may wait for a slow client.
    pub fn each(
        &self,
        connection: &Connection,
        pass: Pass,
        mut visit: impl FnMut(Version<'_>) -> rusqlite::Result<bool>,
    ) -> rusqlite::Result<bool> {
        let (mut next, mut records, mut rows) = (Some(Self::START), Vec::new(), Vec::new());
        while let Some(after) = next {
            records.clear();
            next = self.step(connection, after, |(revision, kind, record)| {
                rows.push((revision, kind, records.len()..records.len() + record.len()));
                records.extend_from_slice(record);
                Ok(records.len() < STEP_BYTES)
            })?;
            for (revision, kind, place) in rows.drain(..) {
                if !visit((revision, kind, &records[place]))? {
                    return Ok(false);
                }
            }
            if pass == Pass::Last {
                self.release(next.unwrap_or(Self::END));
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
