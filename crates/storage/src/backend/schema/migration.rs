//! Upgrades an old database: raises its format, adds checksums to all rows and repacks long records to share pages.
//!
//! The schema changes in one small transaction. The rows are then rewritten in place, one transaction per step. A
//! crash leaves rows in both formats, which read the same, and the next process resumes.

use rusqlite::types::{Value, ValueRef};
use rusqlite::{Connection, OptionalExtension};
use store::Revision;

use super::meta::{meta, remove_meta, set_meta};
use super::names::META_PACKED;
use super::table::Table;
use super::tables::Tables;
use super::{checksum, format, rows, summaries};

/// Rows that one step looks at.
const STEP_ROWS: usize = 2_000;
/// Bytes of values after which a step ends early.
const STEP_BYTES: usize = 1 << 20;

/// Sorts before every key, because SQLite sorts numbers before text.
const FIRST_KEY: Value = Value::Integer(i64::MIN);

/// The remaining work of a migration.
pub(crate) struct Migration {
    /// The tables with rows that lack a checksum. The last one is processed next, starting at `key`.
    tables: Vec<Table>,
    key: Value,
    versions: Option<Versions>,
}

/// The revision range that may have old-format rows. This process writes only later revisions.
#[derive(Clone, Copy)]
struct Versions {
    first: i64,
    after: Revision,
    last: i64,
}

impl Migration {
    /// Upgrades the schema, after which rows can be written, and determines the remaining work.
    pub fn begin(connection: &Tables) -> rusqlite::Result<Self> {
        connection.begin()?;
        let mut tables = Vec::new();
        for table @ Table { name, .. } in Table::ALL {
            if connection.table_exists(None, *name)? {
                add_column(connection, name)?;
                let without_sum = format!("SELECT 1 FROM {name} WHERE sum IS NULL");
                if connection.prepare(&without_sum)?.exists([])? {
                    tables.push(*table);
                }
            }
        }
        upgrade_versions(connection)?;
        connection.execute_batch(summaries::TABLE)?;
        format::raise(connection)?;
        let versions = old_versions(connection)?;
        connection.commit()?;
        Ok(Self { tables, key: FIRST_KEY, versions })
    }

    pub fn is_done(&self) -> bool {
        self.tables.is_empty() && self.versions.is_none()
    }

    /// The percentage of revisions that have been processed.
    pub fn percent(&self) -> i64 {
        self.versions.map_or(100, |Versions { first, after, last }| {
            (after.main - first).max(0).saturating_mul(100) / (last - first + 1).max(1)
        })
    }

    /// Runs one step in a single transaction. After an error nothing has changed.
    pub fn step(&mut self, connection: &Tables) -> rusqlite::Result<()> {
        if let Some(&table) = self.tables.last() {
            let next = rewrite_pairs(connection, table, &self.key)?;
            if next.is_none() {
                self.tables.pop();
            }
            self.key = next.unwrap_or(FIRST_KEY);
        } else if let Some(versions) = self.versions {
            let reached = rewrite_versions(connection, versions)?;
            self.versions = reached.map(|after| Versions { after, ..versions });
        }
        Ok(())
    }
}

/// Adds the checksum column to a table. Returns false if it already exists.
fn add_column(connection: &Connection, table: &str) -> rusqlite::Result<bool> {
    if connection.column_exists(None, table, "sum")? {
        return Ok(false);
    }
    connection.execute_batch(&format!("ALTER TABLE {table} ADD COLUMN sum INTEGER")).map(|()| true)
}

fn upgrade_versions(connection: &Tables) -> rusqlite::Result<()> {
    let is_table = "SELECT 1 FROM sqlite_schema WHERE name = 'rev' AND type = 'table'";
    if connection.prepare(is_table)?.exists([])? {
        connection.execute_batch("ALTER TABLE rev RENAME TO version")?;
        connection.execute_batch(rows::TAILS)?;
    }
    if add_column(connection, "version")? {
        connection.execute_batch("DROP VIEW IF EXISTS rev")?;
        connection.execute_batch(rows::VIEW)?;
        set_meta(connection, META_PACKED, 0)?;
    }
    Ok(())
}

fn old_versions(connection: &Connection) -> rusqlite::Result<Option<Versions>> {
    let Some(after) = meta(connection, META_PACKED)? else { return Ok(None) };
    let end = |order: &str| {
        let sql = format!("SELECT main FROM version ORDER BY main {order} LIMIT 1");
        connection.query_row(&sql, [], |row| row.get(0)).optional().map(Option::unwrap_or_default)
    };
    let after = Revision::new(after, i64::MAX);
    Ok(Some(Versions { first: end("ASC")?, after, last: end("DESC")? }))
}

/// Adds checksums to the next rows. Returns the last key, or `None` if no row was left.
fn rewrite_pairs(
    connection: &Tables,
    table: Table,
    from: &Value,
) -> rusqlite::Result<Option<Value>> {
    let Table { name, key: column, .. } = table;
    // SQLite converts a number to text when it compares it with a text column, so the first step has no bound.
    let bound = if *from == FIRST_KEY { "?1".to_owned() } else { format!("{column} >= ?1") };
    let select = format!("SELECT * FROM {name} WHERE {bound} AND sum IS NULL ORDER BY {column}");
    let mut select = connection.prepare(&select)?;
    let mut found = select.query([from])?;
    let (mut pairs, mut bytes) = (Vec::<(Value, Value)>::new(), 0);
    while pairs.len() < STEP_ROWS
        && bytes < STEP_BYTES
        && let Some(row) = found.next()?
    {
        bytes += row.get_ref(1)?.as_bytes().map_or(0, <[u8]>::len);
        pairs.push((row.get(0)?, row.get(1)?));
    }
    drop(found);
    connection.begin()?;
    for (key, value) in &pairs {
        connection.put(table, key.into(), value.into())?;
    }
    connection.commit()?;
    Ok(pairs.pop().map(|(key, _)| key))
}

/// Rewrites the next old-format rows. Returns the last revision examined, or `None` if no row was left.
fn rewrite_versions(connection: &Tables, left: Versions) -> rusqlite::Result<Option<Revision>> {
    let mut select = connection.prepare_cached(
        "SELECT * FROM rev WHERE (main, sub) > (?1, ?2) AND main <= ?3 ORDER BY main, sub LIMIT ?4",
    )?;
    let mut found = select.query([left.after.main, left.after.sub, left.last, STEP_ROWS as i64])?;
    let (mut old, mut last, mut bytes) = (Vec::new(), None, 0);
    while bytes < STEP_BYTES
        && let Some(row) = found.next()?
    {
        let (main, sub, kind, record) = checksum::version(row)?;
        let revision = Revision::new(main, sub);
        (last, bytes) = (Some(revision), bytes + record.len());
        if row.get_ref("sum")? == ValueRef::Null {
            old.push((revision, kind, record.to_vec()));
        }
    }
    drop(found);
    connection.begin()?;
    // Delete all rows before reinserting any: a row that grew in place would split a full page.
    old.iter().try_for_each(|(revision, ..)| rows::remove(connection, *revision))?;
    for (revision, kind, record) in old {
        rows::insert(connection, revision, kind, &record)?;
    }
    match last {
        // The next process looks at the last revision again: some of its rows may be left.
        Some(last) => set_meta(connection, META_PACKED, last.main - 1)?,
        None => remove_meta(connection, META_PACKED)?,
    }
    connection.commit()?;
    Ok(last)
}
