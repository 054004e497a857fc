//! Inspects, copies and bumps the revision of a stopped member's database.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use rusqlite::Connection;
use rusqlite::config::DbConfig;
use store::{MemberAttributes, Options, Store};

use super::Backend;
use crate::backend::error::BackendError;
use crate::backend::files::{self, wal_path};
use crate::backend::read::load;
use crate::backend::schema::digest::{Baseline, Digests};
use crate::backend::schema::migration::Migration;
use crate::backend::schema::table::Table;
use crate::backend::schema::tables::Tables;
use crate::backend::schema::{self, auth, v2};
use crate::position::LogPosition;

/// The revision of a database that records none.
const EMPTY_REVISION: i64 = 1;

/// A database's metadata, read without scanning its rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredState {
    /// The applied position; `None` when nothing was applied.
    pub position: Option<LogPosition>,
    /// The membership at that position.
    pub membership: Option<Bytes>,
    /// Main revision of the last transaction that changed something.
    pub revision: i64,
    /// The index of the last v2 write, or 0.
    pub v2_index: u64,
    /// The revision of the users and roles.
    pub auth_revision: u64,
    /// The attributes that the members have published.
    pub members: Vec<MemberAttributes>,
    /// The size of the database files.
    pub bytes: u64,
}

impl Backend {
    /// Looks at the database in a directory that no process uses, and changes nothing. `None` when there
    /// is none.
    ///
    /// # Errors
    /// When it cannot be read, or is none of this product's.
    pub fn look(directory: &Path) -> Result<Option<StoredState>, BackendError> {
        files::check(directory)?;
        let Some((_, path)) = files::current_state(directory)? else { return Ok(None) };
        let at = |error| BackendError::sqlite_read("reading", &path, &error);
        let has_wal = wal_path(&path).exists();
        let connection = schema::open_reader(&path)?;
        // A normal close would checkpoint an existing write-ahead file, and deletes one that this reader has created.
        connection
            .set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, has_wal)
            .map_err(at)?;
        let bytes =
            [path.clone(), wal_path(&path)].into_iter().filter_map(|path| fs::metadata(path).ok());
        let bytes = bytes.map(|found| found.len()).sum();
        read(&connection, bytes).map(Some).map_err(at)
    }

    /// Copies the active database, which no process may be using, to an existing empty directory. The copy is not
    /// synced.
    ///
    /// # Errors
    /// When it cannot be read or written.
    pub fn copy(from: &Path, to: &Path) -> Result<(), BackendError> {
        let Some((number, path)) = files::current_state(from)? else { return Ok(()) };
        let copy = files::state_path(to, number);
        for (from, to) in [(path.clone(), copy.clone()), (wal_path(&path), wal_path(&copy))] {
            // `fs::copy` would also set the mode, which some file systems refuse.
            let copied = fs::File::open(&from).and_then(|mut file| {
                let mut copy = host::files::private().create(true).truncate(true).open(&to)?;
                std::io::copy(&mut file, &mut copy)
            });
            match copied {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound && from != path => {}
                Err(error) => return Err(BackendError::io("copying", &from, error)),
                Ok(_) => {}
            }
        }
        Ok(())
    }

    /// Bumps the revision of a database that no process uses, and compacts all history before it. A client that
    /// resumes from an earlier revision, even one that this database never had, gets a compaction error. The v2
    /// index and the auth revision rise by the same amount, so the v2 events are discarded and earlier tokens are refused.
    ///
    /// # Errors
    /// When it cannot be written, or its revision is above `revision`.
    pub fn raise_revision(directory: &Path, revision: i64) -> Result<(), BackendError> {
        let Some((_, path)) = files::current_state(directory)? else { return Ok(()) };
        let at = |error: rusqlite::Error| BackendError::sqlite("writing", &path, &error);
        let connection = Tables::new(schema::open_writer(&path)?, Baseline::default());
        let current: Option<i64> = schema::meta(&connection, schema::META_CURRENT).map_err(at)?;
        let current = current.unwrap_or(EMPTY_REVISION);
        if current > revision {
            let reason = format!("its revision {current} is already above {revision}");
            return Err(BackendError::io("raising the revision of", &path, reason));
        }
        Migration::begin(&connection).map_err(at)?;
        connection.begin().map_err(at)?;
        schema::set_meta(&connection, schema::META_CURRENT, revision).map_err(at)?;
        schema::set_meta(&connection, schema::META_COMPACTED, revision).map_err(at)?;
        v2::skip_indexes(&connection, revision.abs_diff(current)).map_err(at)?;
        auth::skip_revisions(&connection, revision.abs_diff(current)).map_err(at)?;
        connection.commit().map_err(at)?;
        connection.close().map_err(at)
    }
}

fn read(connection: &Connection, bytes: u64) -> rusqlite::Result<StoredState> {
    let mut loader = Store::loader(Options::default());
    load::load_meta(connection, &mut loader)?;
    let (stored, mut found) = (Digests::stored(connection)?, Digests::default());
    load::load_members(connection, &mut loader, &mut found)?;
    stored.iter().try_for_each(|stored| stored.check(Table::MEMBER.name, &found))?;
    let store = loader.finish();
    let membership: Option<Vec<u8>> = schema::meta(connection, schema::META_MEMBERSHIP)?;
    Ok(StoredState {
        v2_index: v2::index(connection)?.0,
        auth_revision: auth::standing(connection)?.1.unwrap_or(store.auth().revision()),
        position: schema::position(connection)?,
        membership: membership.map(Bytes::from),
        revision: store.current_revision(),
        members: store.members(),
        bytes,
    })
}

#[cfg(test)]
mod tests {
    use store::{Change, MemberId};

    use super::*;
    use crate::backend::Batch;
    use crate::backend::tests::{batch, directory, open, row, scan};

    #[test]
    fn offline_database_is_inspected_copied_and_bumped_without_changing_the_original() {
        let (place, copy) = (directory(), directory());
        assert_eq!(Backend::look(place.path()).unwrap(), None);
        let backend = open(&place);
        let attributes =
            MemberAttributes { member: MemberId(7), name: "a".to_owned(), client_urls: Vec::new() };
        let changes = vec![row(2, 9), row(3, 9), Change::MemberAttributes(attributes.clone())];
        backend.enqueue(Batch { membership: Some("members".into()), ..batch(9, changes) });
        backend.close();
        drop(backend);

        let found = Backend::look(place.path()).unwrap().unwrap();
        assert_eq!((found.position, found.revision), (Some(LogPosition::new(1, 9)), 3));
        assert_eq!(
            (&found.members[..], found.membership),
            (&[attributes][..], Some("members".into()))
        );
        Backend::copy(place.path(), copy.path()).unwrap();
        Backend::raise_revision(copy.path(), 1_000).unwrap();
        let lowered = Backend::raise_revision(copy.path(), 999);
        assert!(matches!(lowered, Err(BackendError::Io { .. })), "{lowered:?}");
        let again = Backend::look(place.path()).unwrap().unwrap();
        assert_eq!((again.revision, again.bytes), (3, found.bytes));

        let raised = open(&copy);
        let store = raised.load(Options::default()).unwrap();
        assert_eq!((store.current_revision(), store.compact_revision()), (1_000, 1_000));
        assert_eq!(store.auth().revision(), found.auth_revision + 997);
        assert_eq!((store.keys_total(), scan(&raised, 0, i64::MAX)), (2, vec![2, 3]));
    }
}
