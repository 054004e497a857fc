//! The tables, as docs/design/formats/database.md draws them, and how a connection is set up.

use std::path::Path;
use std::time::Duration;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, ffi};

use super::names::{FORMAT_CURRENT, FORMAT_OLDEST};
use super::tables::Tables;
use crate::backend::error::BackendError;
use crate::backend::sqlite;

/// `application_id` of our database files: "QRTE".
const APPLICATION_ID: i64 = 0x5152_5445;

/// A write-ahead file that a long reader has made grow is truncated to this size.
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
    CREATE TABLE lease_deadline(id INTEGER PRIMARY KEY, deadline_ms INTEGER NOT NULL, sum INTEGER);
    CREATE TABLE auth_user(name TEXT PRIMARY KEY NOT NULL, user BLOB NOT NULL, sum INTEGER);
    CREATE TABLE auth_role(name TEXT PRIMARY KEY NOT NULL, role BLOB NOT NULL, sum INTEGER);
    CREATE TABLE limits(name TEXT PRIMARY KEY NOT NULL, value BLOB NOT NULL, sum INTEGER);
    CREATE TABLE v2_node(path TEXT PRIMARY KEY NOT NULL, node BLOB NOT NULL, sum INTEGER) WITHOUT ROWID;
    CREATE TABLE v2_event(idx INTEGER PRIMARY KEY, event BLOB NOT NULL, sum INTEGER);
    CREATE TABLE history_file(number INTEGER PRIMARY KEY, entry BLOB NOT NULL, sum INTEGER);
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
    connection.pragma_update(None, "temp_store", "memory")?;
    // Only `pread` can report a failed read as an error.
    connection.pragma_update(None, "mmap_size", 0)?;
    Ok(connection)
}

/// Makes a database file with empty tables, and begins a transaction. Nothing is synced until the caller does so.
pub(crate) fn create(path: &Path) -> rusqlite::Result<Tables> {
    // SQLite would create the file for all users to read, and gives the write-ahead file the same mode. If this fails,
    // so does SQLite, and reports the cause.
    drop(host::files::private().create_new(true).open(path));
    let connection =
        connect(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE)?;
    // These three settings must be in the file before the first table is created.
    connection.pragma_update(None, "page_size", 4096)?;
    connection.pragma_update(None, "auto_vacuum", "full")?;
    connection.pragma_update(None, "application_id", APPLICATION_ID)?;
    connection.pragma_update(None, "journal_mode", "memory")?;
    connection.pragma_update(None, "synchronous", "off")?;
    connection.pragma_update(None, "cache_size", -WRITER_CACHE_KIB)?;
    connection.pragma_update(None, "user_version", FORMAT_CURRENT)?;
    connection.execute_batch("BEGIN IMMEDIATE")?;
    connection.execute_batch(TABLES)?;
    Ok(Tables::new(connection))
}

/// The format of the database.
///
/// # Errors
/// When the file is not ours, damaged or newer.
pub(crate) fn check_format(connection: &Connection, path: &Path) -> Result<i64, BackendError> {
    let at = |error: rusqlite::Error| BackendError::sqlite_read("opening", path, &error);
    let pragma = |name: &str| connection.pragma_query_value(None, name, |row| row.get::<_, i64>(0));
    if pragma("application_id").map_err(at)? != APPLICATION_ID {
        return Err(BackendError::corrupt(path, "it is not a Quorate database"));
    }
    match pragma("user_version").map_err(at)? {
        version @ FORMAT_OLDEST..=FORMAT_CURRENT => Ok(version),
        version @ ..FORMAT_OLDEST => {
            Err(BackendError::corrupt(path, format!("unknown database format {version}")))
        }
        version => Err(BackendError::Version { path: path.to_owned(), version }),
    }
}

/// Opens the connection that writes, to a database of the current format.
///
/// # Errors
/// When the file is not ours, damaged or newer.
pub(crate) fn open_writer(path: &Path) -> Result<Connection, BackendError> {
    let at = |error: rusqlite::Error| BackendError::sqlite_read("opening", path, &error);
    let connection = connect(path, OpenFlags::SQLITE_OPEN_READ_WRITE).map_err(at)?;
    if check_format(&connection, path)? != FORMAT_CURRENT {
        return Err(BackendError::corrupt(path, "its WAL file belongs to another database"));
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

/// As [`open_reader`], for a database that no process uses and whose files must stay as they are.
pub(crate) fn open_unchanged(path: &Path, has_wal: bool) -> Result<Connection, BackendError> {
    let connection = open_reader(path)?;
    // A normal close would checkpoint an existing write-ahead file, and deletes one that this reader has created.
    connection
        .set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, has_wal)
        .map_err(|error| BackendError::sqlite_read("opening", path, &error))?;
    Ok(connection)
}
