//! Row checksums. Every row ends with a checksum of its other columns, which is verified whenever the row is read.
//!
//! Rows of release 0.1 have no checksum, and its tables lack the column. Readers therefore select `*` and verify the
//! checksum only if there is one.

#[cfg(test)]
mod tests;

use rusqlite::Row;
use rusqlite::types::{Type, ValueRef};

use super::table::Table;

/// Number of columns before the checksum.
const PAIR_COLUMNS: usize = 2;

/// The checksum of a row with these values. Signed, so that SQLite stores it in four bytes.
pub(super) fn of(values: &[ValueRef<'_>]) -> i32 {
    values.iter().fold(0, |sum, value| add(sum, *value)).cast_signed()
}

fn add(sum: u32, value: ValueRef<'_>) -> u32 {
    match value {
        ValueRef::Null => sum,
        ValueRef::Integer(number) => crc32c::crc32c_append(sum, &number.to_le_bytes()),
        ValueRef::Real(number) => crc32c::crc32c_append(sum, &number.to_le_bytes()),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => crc32c::crc32c_append(sum, bytes),
    }
}

/// The checksum of a row of `table` whose key is in column `first`. Fails when the row stores a different one.
pub(super) fn pair(table: Table, row: &Row<'_>, first: usize) -> rusqlite::Result<i32> {
    let sum = of(&[row.get_ref(first)?, row.get_ref(first + 1)?]);
    match stored_sum(row, first + PAIR_COLUMNS)? {
        Some(stored) if stored != i64::from(sum) => {
            Err(mismatch(&format!("a row of table {}", table.name)))
        }
        _ => Ok(sum),
    }
}

/// Verifies a row of the older formats' `rev`: main, sub, kind and the record as it is stored.
pub(crate) fn check_version(row: &Row<'_>) -> rusqlite::Result<()> {
    let values = [row.get_ref(0)?, row.get_ref(1)?, row.get_ref(2)?, row.get_ref(3)?];
    match stored_sum(row, values.len())? {
        Some(stored) if stored != i64::from(of(&values)) => {
            Err(mismatch(&format!("a row of revision {}", values[0].as_i64()?)))
        }
        _ => Ok(()),
    }
}

fn stored_sum(row: &Row<'_>, column: usize) -> rusqlite::Result<Option<i64>> {
    match row.get_ref(column) {
        Err(_) | Ok(ValueRef::Null) => Ok(None),
        Ok(ValueRef::Integer(sum)) => Ok(Some(sum)),
        Ok(_) => Err(mismatch("a row")),
    }
}

fn mismatch(what: &str) -> rusqlite::Error {
    let reason = format!("{what} does not match its checksum");
    rusqlite::Error::FromSqlConversionFailure(0, Type::Blob, reason.into())
}
