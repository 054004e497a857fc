//! Row checksums. Every row ends with a checksum of its other columns, which is verified whenever the row is read.
//!
//! Rows of release 0.1 have no checksum, and its tables lack the column, until [`super::migration`] has
//! processed them. Readers therefore select `*` and verify the checksum only if there is one.

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use rusqlite::Row;
use rusqlite::types::{Type, ValueRef};

use super::compressed;
use super::table::Table;

/// Number of columns before the checksum: in the view `rev`, and in all other tables.
const VERSION_COLUMNS: usize = 4;
const PAIR_COLUMNS: usize = 2;

/// The checksum of a row with these values. Signed, so that SQLite stores it in four bytes.
pub(super) fn of(values: &[ValueRef<'_>]) -> i32 {
    values.iter().fold(0, |sum, value| add(sum, *value)).cast_signed()
}

/// Like [`of`] for main, sub, kind and a record, with half as many CRC calls.
pub(super) fn of_version(numbers: [i64; 3], record: &[u8]) -> i32 {
    let sum = crc32c::crc32c(numbers.map(i64::to_le_bytes).as_flattened());
    crc32c::crc32c_append(sum, record).cast_signed()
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

/// Returns main, sub, kind and the decompressed record of a row of `rev`. Fails if the checksum does not match.
pub(crate) fn version<'a>(row: &'a Row<'_>) -> rusqlite::Result<(i64, i64, i64, Cow<'a, [u8]>)> {
    let (version, record) = UncheckedVersion::of(row)?;
    let [main, sub, kind] = version.check(record)?;
    Ok((main, sub, kind, compressed::plain(main, record)?))
}

/// The integer columns of a `rev` row whose checksum has not been verified yet.
pub(crate) struct UncheckedVersion {
    pub main: i64,
    pub sub: i64,
    pub kind: i64,
    pub sum: Option<i64>,
    /// How many bytes the record lacks. Above 0 only for a summary.
    pub skipped_bytes: usize,
}

impl UncheckedVersion {
    /// Reads the integer columns and the record of a row.
    pub fn of<'a>(row: &'a Row<'_>) -> rusqlite::Result<(Self, &'a [u8])> {
        let number = |column| -> rusqlite::Result<i64> { Ok(row.get_ref(column)?.as_i64()?) };
        let (main, sub, kind) = (number(0)?, number(1)?, number(2)?);
        let sum = stored_sum(row, VERSION_COLUMNS)?;
        Ok((Self { main, sub, kind, sum, skipped_bytes: 0 }, row.get_ref(3)?.as_blob()?))
    }

    /// Verifies the checksum and returns main, sub and kind.
    pub fn check(&self, record: &[u8]) -> rusqlite::Result<[i64; 3]> {
        let numbers = [self.main, self.sub, self.kind];
        if self.sum.is_some_and(|sum| sum != i64::from(of_version(numbers, record))) {
            return Err(mismatch(&format!("a row of revision {}", self.main)));
        }
        Ok(numbers)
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
