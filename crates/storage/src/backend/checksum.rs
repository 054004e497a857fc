//! Every row ends with a sum of its other columns, which is compared whenever the row is read.
//!
//! Rows of the first release have none, and its tables not even the column, until [`super::migration`] has come
//! to them. So readers ask for `*`, and take the sum where there is one.

#[cfg(test)]
mod tests;

use rusqlite::Row;
use rusqlite::types::{Type, ValueRef};

use super::tables::Table;

/// Columns before the sum: of the view `rev`, and of all tables beside it.
const VERSION_COLUMNS: usize = 4;
const PAIR_COLUMNS: usize = 2;

/// The sum of a row with these values; signed, as SQLite then stores it in four bytes.
pub(super) fn of(values: &[ValueRef<'_>]) -> i32 {
    values.iter().fold(0, |sum, value| add(sum, *value)).cast_signed()
}

/// The same for main, sub and kind, and a record, in half as many steps.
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

/// Main, sub, kind and record of a row of `rev`; refuses one that is not as it was written.
pub(crate) fn version<'a>(row: &'a Row<'_>) -> rusqlite::Result<(i64, i64, i64, &'a [u8])> {
    let (version, record) = UncheckedVersion::of(row)?;
    let [main, sub, kind] = version.check(record)?;
    Ok((main, sub, kind, record))
}

/// The numbers of such a row, for whoever compares the sum later.
pub(super) struct UncheckedVersion {
    main: i64,
    sub: i64,
    pub kind: i64,
    sum: Option<i64>,
}

impl UncheckedVersion {
    /// With the bytes of the row.
    pub fn of<'a>(row: &'a Row<'_>) -> rusqlite::Result<(Self, &'a [u8])> {
        let number = |column| -> rusqlite::Result<i64> { Ok(row.get_ref(column)?.as_i64()?) };
        let (main, sub, kind) = (number(0)?, number(1)?, number(2)?);
        let sum = stored_sum(row, VERSION_COLUMNS)?;
        Ok((Self { main, sub, kind, sum }, row.get_ref(3)?.as_blob()?))
    }

    /// Main, sub and kind, when they and the record are as they were written.
    pub fn check(self, record: &[u8]) -> rusqlite::Result<[i64; 3]> {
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
