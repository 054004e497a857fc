//! Reads and writes the named values in the table `meta`.

use rusqlite::Connection;
use rusqlite::types::ValueRef;

use super::checksum;
use super::names::META_POSITION;
use super::table::Table;
use super::tables::Tables;
use crate::position::{LogPosition, POSITION_BYTES};

/// One value of `meta`. All of its few rows are checked: one whose name is damaged must not count as absent.
pub(crate) fn meta<T: rusqlite::types::FromSql>(
    connection: &Connection,
    name: &str,
) -> rusqlite::Result<Option<T>> {
    let mut statement = connection.prepare_cached("SELECT * FROM meta")?;
    let (mut rows, mut value) = (statement.query([])?, None);
    while let Some(row) = rows.next()? {
        checksum::pair(Table::META, row, 0)?;
        if row.get_ref(0)?.as_str()? == name {
            value = Some(row.get(1)?);
        }
    }
    Ok(value)
}

/// A value of `meta`. Its checksum covers the stored type, which rusqlite's `ToSql` does not reveal.
pub(crate) trait MetaValue {
    fn stored(&self) -> ValueRef<'_>;
}

impl MetaValue for i64 {
    fn stored(&self) -> ValueRef<'_> {
        ValueRef::Integer(*self)
    }
}

impl MetaValue for bool {
    fn stored(&self) -> ValueRef<'_> {
        ValueRef::Integer(i64::from(*self))
    }
}

impl MetaValue for &str {
    fn stored(&self) -> ValueRef<'_> {
        ValueRef::Text(self.as_bytes())
    }
}

impl MetaValue for &[u8] {
    fn stored(&self) -> ValueRef<'_> {
        ValueRef::Blob(self)
    }
}

impl<const BYTES: usize> MetaValue for [u8; BYTES] {
    fn stored(&self) -> ValueRef<'_> {
        ValueRef::Blob(self)
    }
}

/// Sets one value of `meta`.
pub(crate) fn set_meta(tables: &Tables, name: &str, value: impl MetaValue) -> rusqlite::Result<()> {
    tables.put(Table::META, name.into(), value.stored())
}

/// Forgets one value of `meta`.
pub(crate) fn remove_meta(tables: &Tables, name: &str) -> rusqlite::Result<()> {
    tables.remove(Table::META, &[name.into()])
}

/// The applied position; `None` in a database to which nothing was applied.
pub(crate) fn position(connection: &Connection) -> rusqlite::Result<Option<LogPosition>> {
    let bytes: Option<[u8; POSITION_BYTES]> = meta(connection, META_POSITION)?;
    Ok(bytes.map(|bytes| LogPosition::from_bytes(&bytes)))
}
