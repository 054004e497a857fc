//! The tables, as docs/design/formats/database.md draws them, and how a connection is set up.

use std::path::Path;
use std::time::Duration;

use rusqlite::{Connection, OpenFlags, ffi};

use super::digest::Baseline;
use super::names::{FORMAT_CURRENT, FORMAT_OLDEST};
use super::tables::Tables;
use super::{format, rows, summaries};
use crate::backend::error::BackendError;
use crate::backend::sqlite;

/// `application_id` of our database files: "QRTE".
const APPLICATION_ID: i64 = 0x5152_5445;

/// A write-ahead file that a long reader has made grow is truncated to this size. A transaction needs about a third of it.
pub(crate) const WAL_BYTES_KEPT: i64 = 32 << 20;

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

fn connect(path: &Path, flags: OpenFlags) -> rusqlite::Result<Connection> {
    sqlite::prepare_sqlite().map_err(|refusal| {
        rusqlite::Error::SqliteFailure(
            ffi::Error::new(ffi::SQLITE_MISUSE),
            Some(refusal.to_string()),
        )
    })?;
    let flags = flags | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags_and_vfs(path, flags, FILE_SYSTEM)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(STATEMENTS_MAX);
    // Merged writes rely on both: SQLite must close no file in a transaction, and read only with `pread`.
    connection.pragma_update(None, "temp_store", "memory")?;
    connection.pragma_update(None, "mmap_size", 0)?;
    Ok(connection)
}

/// Makes a database file with empty tables. Nothing is synced until the caller does so.
pub(crate) fn create(path: &Path) -> rusqlite::Result<Tables> {
    // SQLite would create the file for all users to read, and gives the write-ahead file the same mode. If this fails,
    // so does SQLite, and reports the cause.
    drop(host::files::private().create_new(true).open(path));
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
    format::raise(&connection)?;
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
    if version < FORMAT_OLDEST {
        return Err(BackendError::corrupt(path, format!("unknown database format {version}")));
    }
    if version > FORMAT_CURRENT {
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
