//! The catalogue of the history files: a row for each file, and the catalogue's sequence number in `meta`.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut};
use rusqlite::Connection;
use rusqlite::types::ValueRef::Integer;
use store::Revision;

use super::digest::{self, Digests};
use super::meta::{meta, set_meta};
use super::names::META_CATALOGUE;
use super::table::Table;
use super::tables::Tables;
use crate::backend::error::damaged;
use crate::history::{Catalogue, CatalogueEntry, DeadRows};

pub(crate) fn sequence(connection: &Connection) -> rusqlite::Result<u64> {
    let sequence: Option<i64> = meta(connection, META_CATALOGUE)?;
    Ok(sequence.unwrap_or(0).cast_unsigned())
}

/// Reads the catalogue and compares it with its digest, because a start removes every file that it lacks.
pub(crate) fn load(connection: &Connection) -> rusqlite::Result<Catalogue> {
    let (table, mut found, mut files) = (Table::HISTORY_FILE, Digests::default(), Vec::new());
    digest::check_structure(connection, table)?;
    table.each(connection, &mut found, |row| {
        let entry = decode(row.get::<_, i64>(0)?.cast_unsigned(), row.get_ref(1)?.as_blob()?);
        files.push(entry.ok_or_else(|| damaged(1, "the entry of a history file is malformed"))?);
        Ok(())
    })?;
    Digests::stored(connection)?.check(table.name, &found)?;
    files.sort_by_key(|entry| entry.first);
    Ok(Catalogue { sequence: sequence(connection)?, files })
}

/// Replaces the `stored` catalogue with `next`. Writes only the entries that differ.
pub(crate) fn write(tables: &Tables, stored: &Catalogue, next: &Catalogue) -> rusqlite::Result<()> {
    let mut left: BTreeMap<u64, &CatalogueEntry> =
        stored.files.iter().map(|entry| (entry.number, entry)).collect();
    for entry in &next.files {
        if left.remove(&entry.number) != Some(entry) {
            let number = Integer(entry.number.cast_signed());
            tables.put(Table::HISTORY_FILE, number, encode(entry)[..].into())?;
        }
    }
    for number in left.into_keys() {
        tables.remove(Table::HISTORY_FILE, &[Integer(number.cast_signed())])?;
    }
    set_meta(tables, META_CATALOGUE, next.sequence.cast_signed())
}

fn encode(entry: &CatalogueEntry) -> Vec<u8> {
    let mut bytes = Vec::new();
    for revision in [entry.first, entry.last] {
        bytes.put_i64_le(revision.main);
        bytes.put_i64_le(revision.sub);
    }
    bytes.put_u64_le(entry.rows_bytes);
    bytes.put_u64_le(entry.footer_bytes);
    bytes.put_slice(entry.dead.as_bytes());
    bytes
}

fn decode(number: u64, mut bytes: &[u8]) -> Option<CatalogueEntry> {
    let mut revision =
        || Some(Revision::new(bytes.try_get_i64_le().ok()?, bytes.try_get_i64_le().ok()?));
    let (first, last) = (revision()?, revision()?);
    let (rows_bytes, footer_bytes) = (bytes.try_get_u64_le().ok()?, bytes.try_get_u64_le().ok()?);
    let dead = DeadRows::from_bytes(bytes.to_vec());
    Some(CatalogueEntry { number, first, last, rows_bytes, footer_bytes, dead })
}
