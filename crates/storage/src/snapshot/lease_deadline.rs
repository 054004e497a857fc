//! Lease deadlines in a snapshot: the lease's record a second time, with the deadline appended.

use rusqlite::Connection;

use super::format::{RECORD_LEASE, put_record};
use crate::backend::schema::digest::Digests;
use crate::backend::schema::lease_checkpoints;
use crate::backend::schema::table::Table;

/// Adds records for the leases from ID `from` until the chunk reaches `end`. Returns the ID to continue with,
/// `None` at the end of the table, and the number of records.
pub(super) fn put(
    connection: &Connection,
    from: i64,
    found: &mut Digests,
    chunk: &mut Vec<u8>,
    end: usize,
) -> rusqlite::Result<(Option<i64>, u64)> {
    // Without a clock the rows are only counted for the digest.
    let has_clock = lease_checkpoints::stored_clock(connection)?.is_some();
    let mut statement = connection.prepare_cached(
        "SELECT lease.ttl_s, deadline.* FROM lease_deadline AS deadline LEFT JOIN lease USING(id)
         WHERE deadline.id >= ?1 ORDER BY deadline.id",
    )?;
    let table = Table::LEASE_DEADLINE;
    let (mut rows, digest, mut records) = (statement.query([from])?, found.of_mut(table.name), 0);
    while let Some(row) = rows.next()? {
        let id: i64 = row.get(1)?;
        if chunk.len() >= end {
            return Ok((Some(id), records));
        }
        table.count(row, 1, digest)?;
        if has_clock {
            let fields = [id, row.get(0)?, row.get(2)?].map(i64::to_le_bytes);
            put_record(chunk, RECORD_LEASE, &[fields.as_flattened()]);
            records += 1;
        }
    }
    Ok((None, records))
}
