//! Inspects, copies and bumps the revision of a stopped member's database.

use std::fs;
use std::io;
use std::path::Path;

use bytes::Bytes;
use rusqlite::Connection;
use store::{MemberAttributes, Options, Store};

use super::{Backend, prepare_directory};
use crate::backend::error::BackendError;
use crate::backend::files::{self, wal_path};
use crate::backend::read::load;
use crate::backend::schema::digest::Digests;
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
        let Some((number, path)) = files::current_state(directory)? else { return Ok(None) };
        let connection = schema::open_unchanged(&path, wal_path(&path).exists())?;
        let stored = read(&connection, files::state_bytes(directory, number));
        stored.map(Some).map_err(|error| BackendError::sqlite_read("reading", &path, &error))
    }

    /// Copies the active database, which no process may be using, to an existing empty directory. The copy is not
    /// synced.
    ///
    /// # Errors
    /// When it cannot be read or written.
    pub fn copy(from: &Path, to: &Path) -> Result<(), BackendError> {
        let Some((number, path)) = files::current_state(from)? else { return Ok(()) };
        copy_database(&path, Some(&files::history_path(from, number)), to, number)
    }

    /// Bumps the revision of a database that no process uses, and compacts all history before it. A client that
    /// resumes from an earlier revision, even one that this database never had, gets a compaction error. The v2
    /// index and the auth revision rise by the same amount, so the v2 events are discarded and earlier tokens are refused.
    ///
    /// # Errors
    /// When it cannot be written, or its revision is above `revision`.
    pub fn raise_revision(directory: &Path, revision: i64) -> Result<(), BackendError> {
        if files::current_state(directory)?.is_none() {
            return Ok(());
        }
        let (number, original) = prepare_directory(directory)?;
        original.map_or(Ok(()), |original| files::remove_state(directory, original))?;
        let path = files::state_path(directory, number);
        let at = |error: rusqlite::Error| BackendError::sqlite("writing", &path, &error);
        let connection = Tables::new(schema::open_writer(&path)?);
        let current: Option<i64> = schema::meta(&connection, schema::META_CURRENT).map_err(at)?;
        let current = current.unwrap_or(EMPTY_REVISION);
        if current > revision {
            let reason = format!("its revision {current} is already above {revision}");
            return Err(BackendError::io("raising the revision of", &path, reason));
        }
        // The checkpoint of `close` would not report a failed fsync.
        connection.pragma_update(None, "synchronous", "full").map_err(at)?;
        connection.begin().map_err(at)?;
        schema::set_meta(&connection, schema::META_CURRENT, revision).map_err(at)?;
        schema::set_meta(&connection, schema::META_COMPACTED, revision).map_err(at)?;
        v2::skip_indexes(&connection, revision.abs_diff(current)).map_err(at)?;
        auth::skip_revisions(&connection, revision.abs_diff(current)).map_err(at)?;
        connection.commit().map_err(at)?;
        connection.close().map_err(at)
    }
}

/// Copies the database `file` with its write-ahead file and the directory `history`, as far as those two exist, to the database
/// `number` of the directory `to`.
pub(super) fn copy_database(
    file: &Path,
    history: Option<&Path>,
    to: &Path,
    number: u64,
) -> Result<(), BackendError> {
    if let Some(history) = history {
        copy_history(history, &files::history_path(to, number))?;
    }
    let copy = files::state_path(to, number);
    copy_contents(file, &copy).map_err(|error| BackendError::io("copying", file, error))?;
    let wal = wal_path(file);
    match copy_contents(&wal, &wal_path(&copy)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(BackendError::io("copying", &wal, error))
        }
        _ => Ok(()),
    }
}

fn copy_history(from: &Path, to: &Path) -> Result<(), BackendError> {
    for name in files::list_if_present(from)? {
        fs::create_dir_all(to).map_err(|error| BackendError::io("making", to, error))?;
        let file = from.join(&name);
        copy_contents(&file, &to.join(name))
            .map_err(|error| BackendError::io("copying", &file, error))?;
    }
    Ok(())
}

/// [`fs::copy`] would also set the mode, which some file systems refuse, and which may be read-only.
fn copy_contents(from: &Path, to: &Path) -> io::Result<()> {
    bounded::check_regular_file(from, u64::MAX)?;
    let mut copy = host::files::private().create(true).truncate(true).open(to)?;
    io::copy(&mut fs::File::open(from)?, &mut copy).map(drop)
}

fn read(connection: &Connection, bytes: u64) -> rusqlite::Result<StoredState> {
    let mut loader = Store::loader(Options::default());
    load::load_meta(connection, &mut loader)?;
    let (stored, mut found) = (Digests::of_any_format(connection)?, Digests::default());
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
