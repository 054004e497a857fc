//! Builds a complete database in one pass from imported or restored data, before any process opens it.

use std::fs;
use std::path::{Path, PathBuf};

use api::etcdserverpb::AlarmMember;
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, MemberAttributes, Role, User};

use super::error::BackendError;
use super::files;
use super::schema::rows::{self, BulkRow};
use super::schema::tables::{Tables, commit_merged};
use super::schema::{self, auth, v2};
use super::transaction::{insert_alarm, insert_lease, insert_member, member_message};
use super::write_behind::WriteBehind;
use crate::position::LogPosition;

/// Number of the only database in its directory.
const NUMBER: u64 = 1;

/// A transaction ends after this many bytes of records, so that its pages fit SQLite's cache and are written together.
const COMMIT_BYTES: usize = 1 << 20;

/// A database under construction. It becomes active when [`Self::finish`] returns, and is removed if dropped
/// earlier.
pub struct DatabaseBuilder {
    directory: PathBuf,
    connection: Tables,
    uncommitted_bytes: usize,
    writing_back: WriteBehind,
    /// Declared after `connection`, so that the connection is closed before the file is removed.
    unfinished: UnfinishedFile,
}

/// A file that is removed unless it gets another name.
struct UnfinishedFile(PathBuf);

impl Drop for UnfinishedFile {
    fn drop(&mut self) {
        // A leftover file is removed when the directory is next opened or rebuilt.
        let _ = fs::remove_file(&self.0);
    }
}

/// The metadata stored with a database's rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DatabaseMetadata {
    /// The applied log position.
    pub position: LogPosition,
    /// The membership at that position, as encoded by the raft layer.
    pub membership: Bytes,
    /// The compaction revision, below which reads are rejected; `None` before the first compaction.
    pub compacted: Option<i64>,
    /// The current main revision.
    pub current: i64,
}

impl DatabaseBuilder {
    /// Starts a database in a directory that has none. The directory is created if missing.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn create(directory: &Path) -> Result<Self, BackendError> {
        fs::create_dir_all(directory)
            .map_err(|error| BackendError::io("making", directory, error))?;
        let path = files::incoming_path(directory, NUMBER);
        let connection = schema::create(&path)
            .and_then(|connection| connection.begin().map(|()| connection))
            .map_err(|error| BackendError::sqlite("making", &path, &error))?;
        let (directory, unfinished) = (directory.to_owned(), UnfinishedFile(path));
        let writing_back = WriteBehind::default();
        Ok(Self { directory, connection, uncommitted_bytes: 0, writing_back, unfinished })
    }

    /// The length of a record in the database, without SQLite's overhead. Takes as long as compressing the record.
    pub fn stored_bytes(record: &[u8]) -> usize {
        rows::compressed_if_long(record).len()
    }

    /// Adds versions of keys, fastest in order of revision.
    ///
    /// # Errors
    /// On an I/O error. The builder must then be dropped.
    pub fn rows(&mut self, versions: &[BulkRow]) -> Result<(), BackendError> {
        self.run(|connection| rows::insert_all(connection, versions))?;
        self.uncommitted_bytes += versions.iter().map(|row| row.record.len()).sum::<usize>();
        if self.uncommitted_bytes >= COMMIT_BYTES {
            let bytes = std::mem::take(&mut self.uncommitted_bytes);
            self.run(|connection| commit_merged(connection).and_then(|()| connection.begin()))?;
            let path = &self.unfinished.0;
            let went_on = self.writing_back.wrote(path, bytes);
            went_on.map_err(|error| BackendError::syncing(path, &error))?;
        }
        Ok(())
    }

    /// Adds a lease and its time to live in seconds.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn lease(&self, id: LeaseId, ttl_s: i64) -> Result<(), BackendError> {
        self.run(|connection| insert_lease(connection, id.0, ttl_s))
    }

    /// Adds a user.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn user(&self, user: &User) -> Result<(), BackendError> {
        let encoded = user.to_message().encode_to_vec();
        self.run(|connection| auth::insert_user(connection, &user.name, &encoded))
    }

    /// Adds a role.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn role(&self, role: &Role) -> Result<(), BackendError> {
        let encoded = role.to_message().encode_to_vec();
        self.run(|connection| auth::insert_role(connection, &role.name, &encoded))
    }

    /// Sets whether authentication is enabled, and the auth revision.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn auth(&self, is_enabled: bool, revision: u64) -> Result<(), BackendError> {
        self.run(|connection| {
            auth::set_enabled(connection, is_enabled)?;
            auth::set_revision(connection, revision)
        })
    }

    /// Adds the v2 keys and their events.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn v2(&self, tree: &store::v2::Tree) -> Result<(), BackendError> {
        self.run(|connection| {
            for (path, node) in tree.nodes() {
                v2::receive_node(connection, path.as_str(), &node.to_bytes())?;
            }
            let mut events = tree.events();
            events.try_for_each(|it| v2::receive_event(connection, it.index().0, &it.to_bytes()))
        })
    }

    /// Adds an active alarm.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn alarm(&self, alarm: AlarmMember) -> Result<(), BackendError> {
        self.run(|connection| insert_alarm(connection, alarm.member_id, alarm.alarm))
    }

    /// Adds a member's published name and client URLs.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn member(&self, attributes: &MemberAttributes) -> Result<(), BackendError> {
        let member = member_message(attributes);
        self.run(|connection| insert_member(connection, member.id, &member.encode_to_vec()))
    }

    /// Completes the database and durably makes it the active one.
    ///
    /// # Errors
    /// On an I/O error. The directory then has no database.
    pub fn finish(self, standing: &DatabaseMetadata) -> Result<(), BackendError> {
        self.run(|connection| {
            schema::set_meta(connection, schema::META_POSITION, standing.position.to_bytes())?;
            schema::set_meta(connection, schema::META_MEMBERSHIP, &standing.membership[..])?;
            schema::set_meta(connection, schema::META_CURRENT, standing.current)?;
            if let Some(compacted) = standing.compacted {
                schema::set_meta(connection, schema::META_COMPACTED, compacted)?;
            }
            connection.commit()
        })?;
        let Self { directory, connection, mut writing_back, unfinished, .. } = self;
        let path = &unfinished.0;
        writing_back.wait().map_err(|error| BackendError::syncing(path, &error))?;
        connection.close().map_err(|error| BackendError::sqlite("closing", path, &error))?;
        files::make_current(&directory, path, NUMBER).map(drop)
    }

    fn run<R>(&self, run: impl FnOnce(&Tables) -> rusqlite::Result<R>) -> Result<R, BackendError> {
        run(&self.connection)
            .map_err(|error| BackendError::sqlite("writing", &self.unfinished.0, &error))
    }
}

#[cfg(test)]
mod tests {
    use store::{History, Options, Record, RecordView, Revision, RowKind};

    use super::*;
    use crate::{Backend, BackendOptions};

    fn standing() -> DatabaseMetadata {
        DatabaseMetadata {
            position: LogPosition::new(0, 1),
            membership: Bytes::from_static(b"members"),
            compacted: Some(3),
            current: 99,
        }
    }

    #[test]
    fn bulk_loaded_database_opens_like_a_normal_one() {
        let place = tempfile::tempdir().expect("a directory");
        let mut database = DatabaseBuilder::create(place.path()).expect("made");
        // Some records use the `tail` table, and some are written with a multi-row insert.
        let value = |main: i64| vec![7; if main % 40 == 5 { 1500 } else { 10 }];
        let rows = (4..100).map(|main| {
            let value = value(main);
            let (key, value) = (&main.to_be_bytes()[..], &value[..]);
            let view =
                RecordView { key, value, mod_revision: main, version: 1, ..RecordView::default() };
            let record = Record::encode(&view).as_bytes().to_vec();
            BulkRow { revision: Revision::new(main, 0), kind: RowKind::Put, record }
        });
        let rows: Vec<BulkRow> = rows.collect();
        database.rows(&rows).expect("written");
        database.lease(LeaseId(7), 60).expect("written");
        database.auth(false, 5).expect("written");
        database.finish(&standing()).expect("the database is installed");

        let backend = Backend::open(BackendOptions::new(place.path())).expect("opens");
        assert_eq!(backend.position(), Some(LogPosition::new(0, 1)));
        assert_eq!(backend.membership().as_deref(), Some(&b"members"[..]));
        let store = backend.load(Options::default()).expect("readable");
        assert_eq!((store.current_revision(), store.compact_revision()), (99, 3));
        for row in &rows {
            let record = History::load(&backend, row.revision).expect("there");
            assert_eq!(record.as_bytes(), row.record);
        }
        assert_eq!(store.leases(), [(LeaseId(7), 60)]);
        assert_eq!(store.auth().revision(), 5);
    }

    #[test]
    fn abandoned_build_leaves_no_files() {
        let place = tempfile::tempdir().expect("a directory");
        drop(DatabaseBuilder::create(place.path()).expect("made"));
        assert_eq!(fs::read_dir(place.path()).expect("readable").count(), 0);
    }
}
