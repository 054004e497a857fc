//! A row count and a hash for each table, stored in the transaction that changes the table.
//!
//! Row checksums cannot show that a row is gone, and one flipped bit in a page header hides rows without any error
//! from SQLite. So every reader of a whole table compares what it read with the table's digest.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bytes::{Buf, BufMut};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row};
use store::Revision;

use super::checksum;
use super::names::{FORMAT_CURRENT, META_DIGESTS, META_PACKED};
use super::table::Table;
use crate::backend::error::damaged;
use crate::backend::sqlite::pread;

/// The older formats' table of key versions. Its digest covers only the revisions.
pub(crate) const VERSIONS: &str = "version";

/// First byte of the stored value. A value that starts differently counts as blank.
const FORMAT: u8 = 1;

const MISSING: &str = "the table digests are missing";

/// The number of rows of a table and the wrapping sum of their hashes, which does not depend on their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Digest {
    rows: u64,
    sum: u64,
}

impl Digest {
    pub fn rows(self) -> u64 {
        self.rows
    }

    pub fn add_pair(&mut self, checksum: i32) {
        self.add(checksum.cast_unsigned().into());
    }

    pub fn remove_pair(&mut self, checksum: i32) {
        self.remove(checksum.cast_unsigned().into());
    }

    pub fn add_version(&mut self, revision: Revision) {
        self.add(hash(revision));
    }

    fn add(&mut self, hash: u64) {
        (self.rows, self.sum) = (self.rows.wrapping_add(1), self.sum.wrapping_add(hash));
    }

    fn remove(&mut self, hash: u64) {
        (self.rows, self.sum) = (self.rows.wrapping_sub(1), self.sum.wrapping_sub(hash));
    }
}

/// Part of the stored format. Not linear, so that different sets of revisions have different sums.
fn hash(revision: Revision) -> u64 {
    const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
    let packed = revision.main.cast_unsigned() ^ revision.sub.cast_unsigned().rotate_left(40);
    let mixed = packed.wrapping_mul(MULTIPLIER);
    (mixed ^ mixed >> 32).wrapping_mul(MULTIPLIER)
}

/// Digests by table name. A table without an entry is empty. Entries for tables of a later release are kept.
#[derive(Clone, Debug, Default)]
pub(crate) struct Digests {
    tables: BTreeMap<String, Digest>,
}

impl Digests {
    /// Whether a row counts towards the digest of its table. `packed_revision` of the older formats is no data.
    pub fn covers(table: Table, key: ValueRef<'_>) -> bool {
        table.name != Table::META.name || (key != META_DIGESTS.into() && key != META_PACKED.into())
    }

    pub fn of_mut(&mut self, table: &str) -> &mut Digest {
        if !self.tables.contains_key(table) {
            self.tables.insert(table.to_owned(), Digest::default());
        }
        self.tables.get_mut(table).expect("inserted above")
    }

    pub fn of(&self, table: &str) -> Digest {
        self.tables.get(table).copied().unwrap_or_default()
    }

    /// Reads the stored digests and checks `meta` against them.
    pub fn stored(connection: &Connection) -> rusqlite::Result<Self> {
        Self::read(connection)?.flatten().ok_or_else(|| damaged(0, MISSING))
    }

    /// As [`Self::stored`], for any format. `None` if a release without digests wrote last.
    ///
    /// The older formats have a trigger that then blanks the digests. The trigger and the digest row are on different pages,
    /// and one without the other is damage.
    pub fn of_any_format(connection: &Connection) -> rusqlite::Result<Option<Self>> {
        let format: i64 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
        if format >= FORMAT_CURRENT {
            return Self::stored(connection).map(Some);
        }
        let row = Self::read(connection)?;
        let trigger = "SELECT 1 FROM sqlite_schema WHERE name = 'digests_outdated'";
        if connection.prepare(trigger)?.exists([])? != row.is_some() {
            return Err(damaged(0, MISSING));
        }
        Ok(row.flatten())
    }

    /// `None` without the row; `Some(None)` if it is blank.
    fn read(connection: &Connection) -> rusqlite::Result<Option<Option<Self>>> {
        let (mut found, mut row) = (Self::default(), None);
        Table::META.each(connection, &mut found, |meta| {
            if meta.get_ref(0)? == META_DIGESTS.into() {
                row = Some(Self::decode(meta.get_ref(1)?.as_blob()?)?);
            }
            Ok(())
        })?;
        row.iter().flatten().try_for_each(|stored| stored.check(Table::META.name, &found))?;
        Ok(row)
    }

    /// Writes the digests. Must be the last write of a transaction.
    pub(super) fn store(&self, connection: &Connection) -> rusqlite::Result<()> {
        let value = self.encode();
        replace(connection, Table::META, META_DIGESTS.into(), value[..].into()).map(drop)
    }

    /// Fails unless `found` has the same digest for `table`.
    pub fn check(&self, table: &str, found: &Self) -> rusqlite::Result<()> {
        let (expected, found) = (self.of(table), found.of(table));
        let reason = if found == expected {
            return Ok(());
        } else if found.rows == expected.rows {
            format!("the rows of table {table} do not match its digest")
        } else {
            format!("table {table} has {} rows, expected {}", found.rows, expected.rows)
        };
        Err(damaged(0, &reason))
    }

    /// Fails unless `found` has the same digests for [`Table::ALL`]. `meta` is checked by [`Self::stored`].
    pub fn check_all(&self, found: &Self) -> rusqlite::Result<()> {
        let tables = Table::ALL.iter().map(|table| table.name);
        tables.filter(|name| *name != Table::META.name).try_for_each(|name| self.check(name, found))
    }

    /// Fails if `found` already has too many rows. This stops an incremental scan that would loop on a damaged
    /// table.
    pub fn check_partial(&self, found: &Self) -> rusqlite::Result<()> {
        let mut exceeded = found.tables.iter().filter(|(name, it)| it.rows > self.of(name).rows);
        exceeded.try_for_each(|(name, _)| self.check(name, found))
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![FORMAT];
        for (name, digest) in self.tables.iter().filter(|(_, it)| **it != Digest::default()) {
            bytes.put_u8(u8::try_from(name.len()).expect("table names are short"));
            bytes.put_slice(name.as_bytes());
            bytes.put_u64_le(digest.rows);
            bytes.put_u64_le(digest.sum);
        }
        bytes
    }

    fn decode(value: &[u8]) -> rusqlite::Result<Option<Self>> {
        let Some(mut rest) = value.strip_prefix(&[FORMAT]) else { return Ok(None) };
        let mut tables = BTreeMap::new();
        while !rest.is_empty() {
            let entry = take_entry(&mut rest);
            tables.extend([entry.ok_or_else(|| damaged(1, "the table digests are malformed"))?]);
        }
        Ok(Some(Self { tables }))
    }
}

impl Table {
    /// Visits every row in key order after checking its checksum, and adds the row to `found`.
    pub fn each(
        self,
        connection: &Connection,
        found: &mut Digests,
        mut visit: impl FnMut(&Row<'_>) -> rusqlite::Result<()>,
    ) -> rusqlite::Result<()> {
        let mut statement = connection.prepare_cached(self.select_all)?;
        let (mut rows, digest) = (statement.query([])?, found.of_mut(self.name));
        while let Some(row) = rows.next()? {
            self.count(row, 0, digest)?;
            visit(row)?;
        }
        Ok(())
    }

    /// Checks the checksum of a row whose key is in column `first`, and adds the row to `digest`.
    pub fn count(self, row: &Row<'_>, first: usize, digest: &mut Digest) -> rusqlite::Result<()> {
        let sum = checksum::pair(self, row, first)?;
        if Digests::covers(self, row.get_ref(first)?) {
            digest.add_pair(sum);
        }
        Ok(())
    }
}

/// Writes a row without updating a digest, and returns its checksum.
pub(super) fn replace(
    connection: &Connection,
    table: Table,
    key: ValueRef<'_>,
    value: ValueRef<'_>,
) -> rusqlite::Result<i32> {
    let sum = checksum::of(&[key, value]);
    connection.prepare_cached(table.replace)?.execute((key, value, sum)).map(|_| sum)
}

fn take_entry(bytes: &mut &[u8]) -> Option<(String, Digest)> {
    let (length, rest) = bytes.split_first()?;
    let (name, mut rest) = rest.split_at_checked(usize::from(*length))?;
    let digest = Digest { rows: rest.try_get_u64_le().ok()?, sum: rest.try_get_u64_le().ok()? };
    *bytes = rest;
    Some((std::str::from_utf8(name).ok()?.to_owned(), digest))
}

/// Has SQLite account for every byte of every page. This finds hidden rows without digests, but costs about as much
/// as a load.
pub(crate) fn check_pages(connection: &Connection) -> rusqlite::Result<()> {
    check_with(connection, "PRAGMA quick_check(1)")
}

/// Has SQLite check the b-trees of one table. A scan does not read the keys in the inner pages of a table with a
/// rowid, which writes depend on.
pub(crate) fn check_structure(connection: &Connection, table: Table) -> rusqlite::Result<()> {
    check_with(connection, &format!("PRAGMA integrity_check({})", table.name))
}

fn check_with(connection: &Connection, pragma: &str) -> rusqlite::Result<()> {
    let check = || connection.query_row(pragma, [], |row| row.get(0));
    let verdict: String = pread::unless_a_read_fails(check)?;
    match verdict.lines().next_back() {
        Some("ok") => Ok(()),
        fault => Err(damaged(0, &format!("integrity check failed: {}", fault.unwrap_or_default()))),
    }
}
