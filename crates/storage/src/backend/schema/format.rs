//! Raises a database to the current format. Existing rows stay as they are.

use rusqlite::Connection;

use super::names::{FORMAT_CURRENT, FORMAT_WITH_LIMITS, FORMAT_WITH_V2};
use super::{limits, v2};

/// Creates the tables that the database's format lacks, in the open transaction.
pub(super) fn raise(connection: &Connection) -> rusqlite::Result<()> {
    let format: i64 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    if format < FORMAT_WITH_V2 {
        connection.execute_batch(v2::TABLES)?;
    }
    if format < FORMAT_WITH_LIMITS {
        connection.execute_batch(limits::TABLE)?;
    }
    if format < FORMAT_CURRENT {
        connection.pragma_update(None, "user_version", FORMAT_CURRENT)?;
    }
    Ok(())
}
