//! The tables of a key and a value, and the connection that writes: every change also updates the digests.

use std::cell::RefCell;
use std::ops::{Deref, DerefMut};

use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{Connection, Row, params_from_iter};

use super::checksum;
use super::digest::{Baseline, Digest, Digests};
use super::history::damaged;

/// A table whose rows are a key, a value and their checksum.
#[derive(Clone, Copy)]
pub(crate) struct Table {
    pub name: &'static str,
    /// The first column.
    pub key: &'static str,
    /// 2 when the value is part of the primary key.
    key_columns: usize,
    select_all: &'static str,
    select: &'static str,
    replace: &'static str,
    delete: &'static str,
}

macro_rules! table {
    ($name:literal, $key:literal) => {
        table!($name, $key, 1, "")
    };
    ($name:literal, $key:literal, $key_columns:literal, $and:literal) => {
        Table {
            name: $name,
            key: $key,
            key_columns: $key_columns,
            select_all: concat!("SELECT * FROM ", $name, " ORDER BY ", $key),
            select: concat!("SELECT * FROM ", $name, " WHERE ", $key, " = ?", $and),
            replace: concat!("REPLACE INTO ", $name, " VALUES(?, ?, ?)"),
            delete: concat!("DELETE FROM ", $name, " WHERE ", $key, " = ?", $and),
        }
    };
}

impl Table {
    pub const META: Self = table!("meta", "name");
    pub const LEASE: Self = table!("lease", "id");
    pub const LEASE_DEADLINE: Self = table!("lease_deadline", "id");
    pub const ALARM: Self = table!("alarm", "member", 2, " AND kind = ?");
    pub const MEMBER: Self = table!("member", "id");
    pub const USER: Self = table!("auth_user", "name");
    pub const ROLE: Self = table!("auth_role", "name");
    pub const V2_NODE: Self = table!("v2_node", "path");
    pub const V2_EVENT: Self = table!("v2_event", "idx");

    /// A table listed here must be read in full by the load and by snapshots: both compare its digest.
    pub const ALL: &[Self] = &[
        Self::META,
        Self::LEASE,
        Self::LEASE_DEADLINE,
        Self::ALARM,
        Self::MEMBER,
        Self::USER,
        Self::ROLE,
        Self::V2_NODE,
        Self::V2_EVENT,
    ];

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

/// The connection that writes. Rows change only between [`Self::begin`] and [`Self::commit`], and only through
/// this type or [`super::rows`]: any other write would later be reported as damage.
pub(crate) struct Tables {
    connection: Connection,
    baseline: Baseline,
    /// Of the open transaction. `begin` reads them from the database, so a rollback needs no undoing here.
    digests: RefCell<Digests>,
}

impl Tables {
    pub fn new(connection: Connection, baseline: Baseline) -> Self {
        Self { connection, baseline, digests: RefCell::default() }
    }

    /// Starts a transaction.
    pub fn begin(&self) -> rusqlite::Result<()> {
        self.execute_batch("BEGIN IMMEDIATE")?;
        self.digests.replace(self.baseline.expected(self)?);
        if !self.digests.borrow().are_stored {
            // An earlier release wrote last, and may have applied renewals without clearing their checkpoints.
            self.remove(Table::META, &[super::schema::META_LEASE_CLOCK.into()])?;
        }
        Ok(())
    }

    /// Stores the digests and commits.
    pub fn commit(&self) -> rusqlite::Result<()> {
        self.digests.borrow().store(self)?;
        self.execute_batch("COMMIT")
    }

    /// Inserts a row, or replaces the row with the same key.
    pub fn put(
        &self,
        table: Table,
        key: ValueRef<'_>,
        value: ValueRef<'_>,
    ) -> rusqlite::Result<()> {
        self.subtract(table, table.select, &[key, value][..table.key_columns])?;
        let sum = replace(self, table, key, value)?;
        if Digests::covers(table, key) {
            self.update_digest(table.name, |digest| digest.add_pair(sum));
        }
        Ok(())
    }

    /// Deletes the row with this primary key, if there is one.
    pub fn remove(&self, table: Table, key: &[ValueRef<'_>]) -> rusqlite::Result<()> {
        self.remove_where(table, table.select, table.delete, key)
    }

    /// Deletes the rows that `select` finds; `delete` must have the same condition.
    pub fn remove_where(
        &self,
        table: Table,
        select: &str,
        delete: &str,
        values: &[ValueRef<'_>],
    ) -> rusqlite::Result<()> {
        let selected = self.subtract(table, select, values)?;
        if self.prepare_cached(delete)?.execute(parameters(values))? != selected {
            return Err(damaged(0, &format!("table {} is inconsistent", table.name)));
        }
        Ok(())
    }

    /// Subtracts the rows that `select` finds from the digest and returns their number.
    fn subtract(
        &self,
        table: Table,
        select: &str,
        values: &[ValueRef<'_>],
    ) -> rusqlite::Result<usize> {
        let mut statement = self.prepare_cached(select)?;
        let (mut rows, mut count) = (statement.query(parameters(values))?, 0);
        while let Some(row) = rows.next()? {
            let sum = checksum::pair(table, row, 0)?;
            if Digests::covers(table, row.get_ref(0)?) {
                self.update_digest(table.name, |digest| digest.remove_pair(sum));
            }
            count += 1;
        }
        Ok(count)
    }

    pub(super) fn update_digest(&self, table: &str, update: impl FnOnce(&mut Digest)) {
        update(self.digests.borrow_mut().of_mut(table));
    }

    /// Closes the connection and reports what dropping it would ignore.
    pub fn close(self) -> rusqlite::Result<()> {
        self.connection.close().map_err(|(_, error)| error)
    }
}

impl Deref for Tables {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl DerefMut for Tables {
    fn deref_mut(&mut self) -> &mut Connection {
        &mut self.connection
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
    let values = (ToSqlOutput::Borrowed(key), ToSqlOutput::Borrowed(value), sum);
    connection.prepare_cached(table.replace)?.execute(values).map(|_| sum)
}

fn parameters(values: &[ValueRef<'_>]) -> impl rusqlite::Params {
    params_from_iter(values.iter().copied().map(ToSqlOutput::Borrowed))
}
