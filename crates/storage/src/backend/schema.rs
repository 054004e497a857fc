//! The tables, as docs/design/formats/database.md draws them, and how a connection is set up.

use std::path::Path;
use std::time::Duration;

use rusqlite::types::ToSqlOutput;
use rusqlite::{Connection, OpenFlags};

use super::digest::Baseline;
use super::error::BackendError;
use super::tables::{Table, Tables};
use super::{checksum, rows, summaries, system_calls};
use crate::position::{LogPosition, POSITION_BYTES};

/// `application_id` of our database files: "QRTE".
const APPLICATION_ID: i64 = 0x5152_5445;
/// `user_version` of a new database.
const FORMAT_VERSION: i64 = 1;
/// `user_version` once the database has held v2 keys. The newest format that this release reads.
pub(crate) const FORMAT_WITH_V2: i64 = 2;

/// A write-ahead file that a long reader has made grow is truncated to this size. A transaction needs about a third of it.
pub(super) const WAL_BYTES_KEPT: i64 = 32 << 20;

/// Page cache of the writing connection, KiB.
const WRITER_CACHE_KIB: i64 = 4 << 10;
/// Page cache of one reading connection, KiB.
const READER_CACHE_KIB: i64 = 2 << 10;
/// Statements a connection keeps prepared.
const STATEMENTS_MAX: usize = 64;
/// The SQLite VFS. It keeps the write-ahead file's index in process memory instead of a mapped file, which crashed
/// the process on a full disk. Other processes find the database locked.
const FILE_SYSTEM: &str = "unix-excl";
/// Only our own connections lock the file, and only briefly. In tests the timeout is longer than any test waits, so
/// that an unintended wait for a lock fails on machines of any speed.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(if cfg!(test) { 60 } else { 5 });

const TABLES: &str = "
    CREATE TABLE lease(id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, sum INTEGER);
    CREATE TABLE alarm(
        member INTEGER NOT NULL,
        kind INTEGER NOT NULL,
        sum INTEGER,
        PRIMARY KEY(member, kind)
    ) WITHOUT ROWID;
    CREATE TABLE member(id INTEGER PRIMARY KEY, attributes BLOB NOT NULL, sum INTEGER);
    CREATE TABLE meta(name TEXT PRIMARY KEY, value BLOB NOT NULL, sum INTEGER) WITHOUT ROWID;
";

/// Created if missing, because databases from before auth support lack them.
const AUTH_TABLES: &str = "
    CREATE TABLE IF NOT EXISTS auth_user(name TEXT PRIMARY KEY NOT NULL, user BLOB NOT NULL, sum INTEGER);
    CREATE TABLE IF NOT EXISTS auth_role(name TEXT PRIMARY KEY NOT NULL, role BLOB NOT NULL, sum INTEGER);
";

/// Values of `rev.kind`.
pub(crate) const KIND_PUT: i64 = 1;
pub(crate) const KIND_DELETE: i64 = 2;

/// Names in `meta`.
pub(crate) const META_POSITION: &str = "position";
pub(crate) const META_MEMBERSHIP: &str = "membership";
pub(crate) const META_COMPACTED: &str = "compacted_revision";
pub(crate) const META_CURRENT: &str = "current_revision";
pub(crate) const META_CLUSTER_VERSION: &str = "cluster_version";
pub(crate) const META_DOWNGRADE: &str = "downgrade_target";
pub(crate) const META_AUTH_ENABLED: &str = "auth_enabled";
pub(crate) const META_AUTH_REVISION: &str = "auth_revision";
/// See [`super::lease_checkpoints`].
pub(super) const META_LEASE_CLOCK: &str = "lease_clock";
/// See [`super::digest`].
pub(super) const META_DIGESTS: &str = "digests";
/// Rows after this main revision may be of an earlier release; absent when none is.
pub(super) const META_PACKED: &str = "packed_revision";

fn connect(path: &Path, flags: OpenFlags) -> rusqlite::Result<Connection> {
    system_calls::install();
    let flags = flags | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags_and_vfs(path, flags, FILE_SYSTEM)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(STATEMENTS_MAX);
    connection.pragma_update(None, "temp_store", "memory")?;
    connection.pragma_update(None, "mmap_size", 0)?;
    Ok(connection)
}

/// Makes a database file with empty tables. Nothing is synced until the caller does so.
pub(crate) fn create(path: &Path) -> rusqlite::Result<Tables> {
    let connection =
        connect(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE)?;
    // These three settings must be in the file before the first table is created.
    connection.pragma_update(None, "page_size", 4096)?;
    connection.pragma_update(None, "auto_vacuum", "incremental")?;
    connection.pragma_update(None, "application_id", APPLICATION_ID)?;
    connection.pragma_update(None, "journal_mode", "memory")?;
    connection.pragma_update(None, "synchronous", "off")?;
    connection.pragma_update(None, "cache_size", -WRITER_CACHE_KIB)?;
    for tables in [TABLES, rows::VERSIONS, rows::TAILS, rows::VIEW, summaries::TABLE] {
        connection.execute_batch(tables)?;
    }
    connection.execute_batch(AUTH_TABLES)?;
    connection.pragma_update(None, "user_version", FORMAT_VERSION)?;
    let tables = Tables::new(connection, Baseline::default());
    tables.begin()?;
    tables.commit()?;
    Ok(tables)
}

/// Opens the connection that writes.
///
/// # Errors
/// When the file is not ours, damaged or newer.
pub(crate) fn open_writer(path: &Path) -> Result<Connection, BackendError> {
    let at = |error: rusqlite::Error| BackendError::sqlite_read("opening", path, &error);
    let connection = connect(path, OpenFlags::SQLITE_OPEN_READ_WRITE).map_err(at)?;
    let pragma = |name: &str| connection.pragma_query_value(None, name, |row| row.get::<_, i64>(0));
    if pragma("application_id").map_err(at)? != APPLICATION_ID {
        let reason = "it is not a Quorate database".to_owned();
        return Err(BackendError::Corrupt { path: path.to_owned(), reason });
    }
    let version = pragma("user_version").map_err(at)?;
    if version < FORMAT_VERSION {
        return Err(BackendError::corrupt(path, format!("unknown database format {version}")));
    }
    if version > FORMAT_WITH_V2 {
        return Err(BackendError::Version { path: path.to_owned(), version });
    }
    connection.pragma_update(None, "journal_mode", "wal").map_err(at)?;
    // Commits are not fsynced individually. The writer fsyncs the write-ahead file itself before it reports
    // anything as durable, and a checkpoint does its own fsync.
    connection.pragma_update(None, "synchronous", "normal").map_err(at)?;
    connection.pragma_update(None, "wal_autocheckpoint", 0).map_err(at)?;
    connection.pragma_update(None, "journal_size_limit", WAL_BYTES_KEPT).map_err(at)?;
    connection.pragma_update(None, "cache_size", -WRITER_CACHE_KIB).map_err(at)?;
    // A write to a damaged page could spread the damage.
    connection.pragma_update(None, "cell_size_check", true).map_err(at)?;
    connection.execute_batch(AUTH_TABLES).map_err(at)?;
    Ok(connection)
}

/// Opens a connection that only reads.
pub(crate) fn open_reader(path: &Path) -> Result<Connection, BackendError> {
    let at = |error: rusqlite::Error| BackendError::sqlite_read("opening", path, &error);
    let connection = connect(path, OpenFlags::SQLITE_OPEN_READ_WRITE).map_err(at)?;
    connection.pragma_update(None, "query_only", true).map_err(at)?;
    connection.pragma_update(None, "cache_size", -READER_CACHE_KIB).map_err(at)?;
    Ok(connection)
}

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

/// Sets one value of `meta`.
pub(crate) fn set_meta(
    tables: &Tables,
    name: &str,
    value: impl rusqlite::ToSql,
) -> rusqlite::Result<()> {
    let value = value.to_sql()?;
    let value = match &value {
        ToSqlOutput::Borrowed(value) => *value,
        ToSqlOutput::Owned(value) => value.into(),
        _ => unreachable!("meta holds numbers, texts and bytes"),
    };
    tables.put(Table::META, name.into(), value)
}

/// Forgets one value of `meta`.
pub(super) fn remove_meta(tables: &Tables, name: &str) -> rusqlite::Result<()> {
    tables.remove(Table::META, &[name.into()])
}

/// The applied position; `None` in a database to which nothing was applied.
pub(crate) fn position(connection: &Connection) -> rusqlite::Result<Option<LogPosition>> {
    let bytes: Option<[u8; POSITION_BYTES]> = meta(connection, META_POSITION)?;
    Ok(bytes.map(|bytes| LogPosition::from_bytes(&bytes)))
}
