//! Versions of keys as rows, and how long records share pages.
//!
//! `version` is keyed by revision, so SQLite stores its rows in the inner pages too, and a search reads every row that
//! it compares, including the row's overflow pages. A new row therefore holds no more than fits its page. The
//! rest of a record is in the table `tail`, whose inner pages hold only IDs. The split also decides how well records
//! share pages. A larger page size would only move the waste to longer records, and make every commit write more.
//!
//! The view `rev` joins the two parts.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use rusqlite::{Connection, OptionalExtension, Statement, params};
use store::{Revision, RowKind};

use super::names::kind_number;
use super::tables::Tables;
use super::{checksum, compressed, digest, summaries};
use crate::backend::error::damaged;

/// The most bytes of a record that stay in its row. Together with the integer columns they need no overflow page.
const HEAD_BYTES: usize = 976;
/// Bytes of a row that one overflow page takes.
const OVERFLOW_BYTES: usize = 4092;
/// The longest rows of `tail` of which four and two fit a page.
const TAIL_QUARTER_BYTES: usize = 1009;
const TAIL_HALF_BYTES: usize = 2031;
/// Records whose tail takes one overflow page and at most half of another page. Longer records waste little in their
/// last page, however they are split.
const SPLIT_WITH_OVERFLOW: RangeInclusive<usize> =
    HEAD_BYTES + OVERFLOW_BYTES..=HEAD_BYTES + OVERFLOW_BYTES + 2000;

/// Rows per multi-row insert statement.
const ROWS_PER_INSERT: usize = 32;

pub(super) const VERSIONS: &str = "
    CREATE TABLE version(
        main INTEGER NOT NULL,
        sub INTEGER NOT NULL,
        kind INTEGER NOT NULL,
        record BLOB NOT NULL,
        sum INTEGER,
        PRIMARY KEY(main, sub)
    ) WITHOUT ROWID;
";

/// The lowest two bits of `kind` hold the row's kind. The higher bits hold the ID of the `tail` row with the rest of
/// the record, if there is one.
pub(super) const TAILS: &str = "
    CREATE TABLE tail(id INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
    CREATE TRIGGER version_removed AFTER DELETE ON version WHEN old.kind > 3 BEGIN
        DELETE FROM tail WHERE id = old.kind >> 2;
    END;
";

/// Each version with its whole record, for readers.
pub(super) const VIEW: &str = "
    CREATE VIEW rev AS SELECT main, sub, kind & 3 AS kind,
        CASE WHEN kind <= 3 THEN record
        ELSE CAST(record || (SELECT bytes FROM tail WHERE id = kind >> 2) AS BLOB) END AS record,
        sum FROM version;
";

/// A version of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BulkRow<R = Vec<u8>> {
    /// The revision of this version.
    pub revision: Revision,
    /// Whether the row is a write or a deletion.
    pub kind: RowKind,
    /// The encoded `mvccpb.KeyValue`.
    pub record: R,
}

/// Joins records with their tails as the view does, for a direct reader of `version`.
pub(crate) struct Tails<'a> {
    select: Statement<'a>,
    joined: Vec<u8>,
}

impl<'a> Tails<'a> {
    pub fn new(connection: &'a Connection) -> rusqlite::Result<Self> {
        let select = connection.prepare("SELECT bytes FROM tail WHERE id = ?1")?;
        Ok(Self { select, joined: Vec::new() })
    }

    /// Returns the row's kind and its whole record, given the columns `kind` and `record`.
    pub fn join<'b>(&'b mut self, kind: i64, head: &'b [u8]) -> rusqlite::Result<(i64, &'b [u8])> {
        if kind <= 3 {
            return Ok((kind, head));
        }
        let mut found = self.select.query([kind >> 2])?;
        let tail = found.next()?.ok_or_else(|| damaged(3, "the tail of a record is missing"))?;
        head.clone_into(&mut self.joined);
        self.joined.extend_from_slice(tail.get_ref(0)?.as_blob()?);
        Ok((kind & 3, &self.joined))
    }
}

/// How much of the end of a record goes to `tail`: as much as lets the tails share pages, or else all of it. Short rows
/// make `version` shallow, so that a scan or a compaction seeks less and rewrites fewer pages.
fn tail_bytes(record_bytes: usize) -> usize {
    match record_bytes.saturating_sub(HEAD_BYTES) {
        0 => 0,
        rest if rest <= TAIL_QUARTER_BYTES => record_bytes.min(TAIL_QUARTER_BYTES),
        rest if rest <= TAIL_HALF_BYTES => record_bytes.min(TAIL_HALF_BYTES),
        rest if SPLIT_WITH_OVERFLOW.contains(&record_bytes) => rest,
        _ => record_bytes,
    }
}

/// Writes a row. An existing row with the same revision is the same one, written before an interruption.
pub(crate) fn insert(
    tables: &Tables,
    revision: Revision,
    kind: i64,
    record: &[u8],
) -> rusqlite::Result<()> {
    let stored = compressed_if_long(record);
    let sum = sum(revision, kind, &stored);
    let (head, tail) = stored.split_at(stored.len() - tail_bytes(stored.len()));
    let tail_id = match tail {
        [] => 0,
        _ => tables.prepare_cached("INSERT INTO tail(bytes) VALUES(?1)")?.insert([tail])?,
    };
    let mut insert =
        tables.prepare_cached("INSERT OR IGNORE INTO version VALUES(?, ?, ?, ?, ?)")?;
    if insert.execute(params![revision.main, revision.sub, tail_id << 2 | kind, head, sum])? > 0 {
        tables.update_digest(digest::VERSIONS, |digest| digest.add_version(revision));
        if !tail.is_empty() {
            summaries::insert(tables, revision, tail_id, record)?;
        }
    } else if !tail.is_empty() {
        tables.prepare_cached("DELETE FROM tail WHERE id = ?1")?.execute([tail_id])?;
    }
    Ok(())
}

/// The record as the database stores it. One that fits its row would gain little.
pub(crate) fn compressed_if_long(record: &[u8]) -> Cow<'_, [u8]> {
    if record.len() > HEAD_BYTES { compressed::stored(record) } else { record.into() }
}

/// The checksum of the row as the view `rev` shows it.
fn sum(revision: Revision, kind: i64, record: &[u8]) -> i32 {
    checksum::of_version([revision.main, revision.sub, kind], record)
}

/// Writes many rows, as [`insert`] does with each.
pub(crate) fn insert_all(
    tables: &Tables,
    rows: &[BulkRow<impl AsRef<[u8]>>],
) -> rusqlite::Result<()> {
    let mut newest = if rows.len() < ROWS_PER_INSERT { None } else { Some(newest(tables)?) };
    let mut rest = rows;
    while let Some((together, others)) = rest.split_first_chunk::<ROWS_PER_INSERT>() {
        // A statement for many rows does not say which of them existed, so it gets only rows that cannot exist.
        let are_new = newest < Some(together[0].revision)
            && together.is_sorted_by(|one, next| one.revision < next.revision);
        if are_new && together.iter().all(|row| tail_bytes(row.record.as_ref().len()) == 0) {
            insert_together(tables, together)?;
            (newest, rest) = (Some(together[ROWS_PER_INSERT - 1].revision), others);
        } else {
            insert_one(tables, &rest[0])?;
            (newest, rest) = (newest.max(Some(rest[0].revision)), &rest[1..]);
        }
    }
    rest.iter().try_for_each(|row| insert_one(tables, row))
}

/// The revision of the last row; 0.0 when there is none.
fn newest(connection: &Connection) -> rusqlite::Result<Revision> {
    connection
        .prepare_cached("SELECT main, sub FROM version ORDER BY main DESC, sub DESC LIMIT 1")?
        .query_row([], |row| Ok(Revision::new(row.get(0)?, row.get(1)?)))
        .optional()
        .map(Option::unwrap_or_default)
}

fn insert_one(tables: &Tables, row: &BulkRow<impl AsRef<[u8]>>) -> rusqlite::Result<()> {
    insert(tables, row.revision, kind_number(row.kind), row.record.as_ref())
}

/// Inserts the rows with one statement, so that SQLite seeks their position only once.
fn insert_together(
    tables: &Tables,
    rows: &[BulkRow<impl AsRef<[u8]>>; ROWS_PER_INSERT],
) -> rusqlite::Result<()> {
    static SQL: LazyLock<String> = LazyLock::new(|| {
        let places = ["(?, ?, ?, ?, ?)"; ROWS_PER_INSERT].join(", ");
        format!("INSERT OR IGNORE INTO version VALUES {places}")
    });
    let mut statement = tables.prepare_cached(&SQL)?;
    for (number, row) in rows.iter().enumerate() {
        let (first, kind) = (5 * number + 1, kind_number(row.kind));
        statement.raw_bind_parameter(first, row.revision.main)?;
        statement.raw_bind_parameter(first + 1, row.revision.sub)?;
        statement.raw_bind_parameter(first + 2, kind)?;
        statement.raw_bind_parameter(first + 3, row.record.as_ref())?;
        statement.raw_bind_parameter(first + 4, sum(row.revision, kind, row.record.as_ref()))?;
    }
    if statement.raw_execute()? != ROWS_PER_INSERT {
        return Err(damaged(0, "the rows of table version are out of order"));
    }
    tables.update_digest(digest::VERSIONS, |digest| {
        rows.iter().for_each(|row| digest.add_version(row.revision));
    });
    Ok(())
}

/// Deletes a row. One that a damaged page hides stays in the digest, so the damage is still found later.
pub(crate) fn remove(tables: &Tables, revision: Revision) -> rusqlite::Result<()> {
    let mut delete = tables.prepare_cached("DELETE FROM version WHERE main = ?1 AND sub = ?2")?;
    if delete.execute([revision.main, revision.sub])? > 0 {
        tables.update_digest(digest::VERSIONS, |digest| digest.remove_version(revision));
    }
    Ok(())
}

/// Returns `next` if it follows `last`. A damaged page can show a row twice or in the wrong place.
pub(crate) fn in_order(last: Revision, next: Revision) -> rusqlite::Result<Revision> {
    if next <= last {
        return Err(damaged(
            0,
            &format!("rows are out of order: revision {next} follows revision {last}"),
        ));
    }
    Ok(next)
}
