//! The connection that writes: every change also updates the digests.

use std::cell::RefCell;
use std::ops::{Deref, DerefMut};

use rusqlite::types::ValueRef;
use rusqlite::{Connection, params_from_iter};

use super::checksum;
use super::digest::{self, Digest, Digests};
use super::table::Table;
use crate::backend::error::damaged;

/// The connection that writes. Rows change only between [`Self::begin`] and [`Self::commit`], and only through
/// this type: any other write would later be reported as damage.
pub(crate) struct Tables {
    connection: Connection,
    /// Of the open transaction. `begin` reads them from the database, so a rollback needs no undoing here.
    digests: RefCell<Digests>,
}

impl Tables {
    pub fn new(connection: Connection) -> Self {
        Self { connection, digests: RefCell::default() }
    }

    /// Starts a transaction.
    pub fn begin(&self) -> rusqlite::Result<()> {
        self.execute_batch("BEGIN IMMEDIATE")?;
        self.digests.replace(Digests::stored(self)?);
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
        let sum = digest::replace(self, table, key, value)?;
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
        if self.prepare_cached(delete)?.execute(params_from_iter(values))? != selected {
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
        let (mut rows, mut count) = (statement.query(params_from_iter(values))?, 0);
        while let Some(row) = rows.next()? {
            let sum = checksum::pair(table, row, 0)?;
            if Digests::covers(table, row.get_ref(0)?) {
                self.update_digest(table.name, |digest| digest.remove_pair(sum));
            }
            count += 1;
        }
        Ok(count)
    }

    pub fn update_digest(&self, table: &str, update: impl FnOnce(&mut Digest)) {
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
