//! Raises a database to the compressed format, which release 0.5 rejects. Existing rows stay as they are.

use rusqlite::Connection;

use super::names::FORMAT_COMPRESSED;
use super::tables::Tables;
use super::{compressed, limits};

/// Raises the format in a transaction of its own, if it is lower.
pub(crate) fn upgrade(tables: &Tables) -> rusqlite::Result<()> {
    if compressed::is_enabled(tables)? {
        return Ok(());
    }
    tables.begin()?;
    raise(tables)?;
    tables.commit()
}

pub(super) fn raise(connection: &Connection) -> rusqlite::Result<()> {
    // Each format has the tables of the formats before it.
    limits::upgrade(connection)?;
    connection.pragma_update(None, "user_version", FORMAT_COMPRESSED)
}
