//! Builds a complete database in one pass from imported or restored data, before any process opens it.

use std::fs;
use std::path::Path;

use api::etcdserverpb::AlarmMember;
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, MemberAttributes, Role, User};

use super::encoder::BulkRow;
use super::error::BackendError;
use super::incoming::IncomingDatabase;
use super::schema::{self, auth, v2};
use super::transaction::{insert_alarm, insert_lease, insert_member, member_message};
use crate::history::stored_payload_bytes;
use crate::position::LogPosition;

/// Number of the only database in its directory.
const NUMBER: u64 = 1;

/// A database under construction. It becomes active when [`Self::finish`] returns, and is removed if dropped
/// earlier.
pub struct DatabaseBuilder(IncomingDatabase);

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
        IncomingDatabase::create(directory, NUMBER).map(Self)
    }

    /// The most that a record takes in a history file, without its header and its key's copy in the footer. Takes as long as
    /// compressing the record.
    pub fn stored_bytes(record: &[u8]) -> usize {
        stored_payload_bytes(record)
    }

    /// Adds versions of keys in order of revision, about a MiB at a time. They are compressed on all cores.
    ///
    /// # Errors
    /// On an I/O error, or if a row is out of order or has no valid record. A later call may report the error.
    pub fn rows(&mut self, versions: Vec<BulkRow>) -> Result<(), BackendError> {
        self.0.append_in_parallel(versions)
    }

    /// Adds a lease and its time to live in seconds.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn lease(&self, id: LeaseId, ttl_s: i64) -> Result<(), BackendError> {
        self.0.write(|connection| insert_lease(connection, id.0, ttl_s))
    }

    /// Adds a user.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn user(&self, user: &User) -> Result<(), BackendError> {
        let encoded = user.to_message().encode_to_vec();
        self.0.write(|connection| auth::insert_user(connection, &user.name, &encoded))
    }

    /// Adds a role.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn role(&self, role: &Role) -> Result<(), BackendError> {
        let encoded = role.to_message().encode_to_vec();
        self.0.write(|connection| auth::insert_role(connection, &role.name, &encoded))
    }

    /// Sets whether authentication is enabled, and the auth revision.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn auth(&self, is_enabled: bool, revision: u64) -> Result<(), BackendError> {
        self.0.write(|connection| {
            auth::set_enabled(connection, is_enabled)?;
            auth::set_revision(connection, revision)
        })
    }

    /// Adds the v2 keys and their events.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn v2(&self, tree: &store::v2::Tree) -> Result<(), BackendError> {
        self.0.write(|connection| {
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
        self.0.write(|connection| insert_alarm(connection, alarm.member_id, alarm.alarm))
    }

    /// Adds a member's published name and client URLs.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn member(&self, attributes: &MemberAttributes) -> Result<(), BackendError> {
        let member = member_message(attributes);
        self.0.write(|connection| insert_member(connection, member.id, &member.encode_to_vec()))
    }

    /// Completes the database and durably makes it the active one.
    ///
    /// # Errors
    /// On an I/O error. The directory then has no database.
    pub fn finish(self, standing: &DatabaseMetadata) -> Result<(), BackendError> {
        self.0.write(|connection| {
            schema::set_meta(connection, schema::META_POSITION, standing.position.to_bytes())?;
            schema::set_meta(connection, schema::META_MEMBERSHIP, &standing.membership[..])?;
            schema::set_meta(connection, schema::META_CURRENT, standing.current)?;
            if let Some(compacted) = standing.compacted {
                schema::set_meta(connection, schema::META_COMPACTED, compacted)?;
            }
            Ok(())
        })?;
        self.0.finish()?.activate(NUMBER)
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
        rows.chunks(5).try_for_each(|batch| database.rows(batch.to_vec())).expect("written");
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
    fn batches_out_of_order_leave_no_database() {
        let place = tempfile::tempdir().expect("a directory");
        let mut database = DatabaseBuilder::create(place.path()).expect("made");
        for main in [5, 4] {
            let record = Record::tombstone(b"key", main).as_bytes().to_vec();
            let row = BulkRow { revision: Revision::new(main, 0), kind: RowKind::Delete, record };
            database.rows(vec![row]).expect("the error comes later");
        }
        let error = database.finish(&standing()).expect_err("refused").to_string();
        assert!(error.contains("does not follow the previous row"), "{error}");
        assert_eq!(fs::read_dir(place.path()).expect("readable").count(), 0);
    }

    #[test]
    fn abandoned_build_leaves_no_files() {
        let place = tempfile::tempdir().expect("a directory");
        drop(DatabaseBuilder::create(place.path()).expect("made"));
        assert_eq!(fs::read_dir(place.path()).expect("readable").count(), 0);
    }
}
