//! Tests with hand-built etcd WALs, each with one defect.

use std::fs::{self, File};

use bytes::Bytes;
use prost::Message;
use store::{CommandId, MemberId};

use super::commands::command_of;
use super::log::EtcdLog;
use super::membership::Membership;
use super::messages::{
    CHECKSUM, CONF_CHANGE, ConfChange, ENTRY, Entry, METADATA, Metadata, REMOVE, Record, Request,
    RequestHeader, SNAPSHOT, SnapshotMark,
};
use super::*;
use crate::restore::import::{EtcdDir, ImportError, SURVIVOR};

/// Segments in memory, with the checksum that runs through them.
#[derive(Default)]
struct WalBuilder {
    segments: Vec<Vec<u8>>,
    checksum: u32,
}

impl WalBuilder {
    fn new() -> Self {
        let mut written = Self::default();
        written.cut();
        written.add(METADATA, Metadata { member: 7, cluster: 9 }.encode_to_vec());
        written.add(SNAPSHOT, SnapshotMark::default().encode_to_vec());
        written.change(1, 0, 7);
        written
    }

    fn cut(&mut self) {
        self.segments.push(Vec::new());
        self.frame(&Record { kind: CHECKSUM, checksum: self.checksum, data: Bytes::new() });
    }

    fn add(&mut self, kind: i64, data: Vec<u8>) {
        self.checksum = crc32c::crc32c_append(self.checksum, &data);
        self.frame(&Record { kind, checksum: self.checksum, data: data.into() });
    }

    fn frame(&mut self, record: &Record) {
        let bytes = record.encode_to_vec();
        let padding = (8 - bytes.len() % 8) % 8;
        let mark = if padding == 0 { 0 } else { (0x80 | padding as u64) << 56 };
        let segment = self.segments.last_mut().expect("a segment was started");
        segment.extend((bytes.len() as u64 | mark).to_le_bytes());
        segment.extend(bytes);
        segment.extend(vec![0; padding]);
    }

    fn entry(&mut self, index: u64, data: &[u8]) {
        let data = Bytes::copy_from_slice(data);
        self.add(ENTRY, Entry { kind: 0, term: 2, index, data }.encode_to_vec());
    }

    fn change(&mut self, index: u64, kind: i32, member: u64) {
        let context =
            format!(r#"{{"id":{member},"peerURLs":["http://{member}:1"],"name":"m{member}"}}"#);
        let change = ConfChange { kind, member, context: context.into() }.encode_to_vec();
        let entry = Entry { kind: CONF_CHANGE, term: 1, index, data: change.into() };
        self.add(ENTRY, entry.encode_to_vec());
    }

    fn read(&self, applied: Option<u64>) -> Result<EtcdLog, String> {
        let place = tempfile::tempdir().expect("a directory");
        for (number, bytes) in self.segments.iter().enumerate() {
            let path = place.path().join(format!("{number:016x}-{number:016x}.wal"));
            fs::write(path, bytes).expect("written");
        }
        let segments = log::segments(place.path()).expect("readable");
        EtcdLog::read(segments, applied, place.path()).map_err(|error| error.to_string())
    }
}

#[test]
fn entries_after_applied_index_are_pending_in_order_and_later_entries_overwrite() {
    let mut written = WalBuilder::new();
    (2..=5).for_each(|index| written.entry(index, b"old"));
    written.cut();
    written.entry(4, b"four");
    written.entry(5, b"five");
    // Preallocated space.
    written.segments.last_mut().expect("one").extend([0; 4096]);

    let place = tempfile::tempdir().expect("a directory");
    for (number, bytes) in written.segments.iter().enumerate() {
        fs::write(place.path().join(format!("{number:016x}-0.wal")), bytes).expect("written");
    }
    let segments = log::segments(place.path()).expect("readable");
    let log = EtcdLog::read(segments, Some(2), place.path()).expect("whole");
    assert_eq!((log.member, log.cluster, log.pending()), (7, 9, 3));
    let mut data = Vec::new();
    log.each_pending(|entry| {
        data.push((entry.index, entry.data));
        Ok(())
    })
    .expect("readable");
    assert_eq!(data, [(3, "old".into()), (4, "four".into()), (5, "five".into())]);
}

#[test]
fn later_entries_replace_conf_changes() {
    let mut written = WalBuilder::new();
    written.change(2, 0, 8);
    written.change(3, 3, 6);
    written.change(4, REMOVE, 8);
    written.change(3, 2, 7);
    let changes = written.read(None).expect("whole").changes;
    assert_eq!(Vec::from_iter(changes.iter().map(|(_, change)| change.member)), [7, 8, 7]);
}

#[test]
fn member_changes_that_etcd_rejects_are_ignored() {
    let mut membership = Membership::default();
    for (kind, member, url, extra, is_accepted) in [
        (0, 1, "a", "", true),
        (0, 2, "a", "", false),
        (0, 1, "b", "", false),
        (3, 2, "b", r#","isLearner":true"#, true),
        (3, 3, "c", r#","isLearner":true"#, false),
        (0, 4, "d", r#","isPromote":true"#, false),
        (0, 1, "", r#","isPromote":true"#, false),
        (0, 2, "", r#","isPromote":true"#, true),
        (2, 1, "b", "", false),
        (2, 5, "e", "", false),
        (2, 1, "f", "", true),
        (REMOVE, 5, "", "", false),
        (REMOVE, 2, "", "", true),
        (0, 2, "b", "", false),
    ] {
        let context = format!(r#"{{"id":{member},"peerURLs":["{url}"]{extra}}}"#).into();
        let change = ConfChange { kind, member, context };
        assert_eq!(membership.apply(&change, false), is_accepted, "{change:?}");
    }
    assert_eq!(Vec::from_iter(membership.members.values().map(|it| &it.peer_urls[0])), ["f"]);
}

#[test]
fn only_a_torn_final_write_is_tolerated() {
    let mut written = WalBuilder::new();
    written.entry(2, &[7; 3000]);
    let whole = written.segments[0].clone();
    let written = |bytes: Vec<u8>| WalBuilder { segments: vec![bytes], checksum: 0 };

    let cut = written(whole[..whole.len() - 700].to_vec()).read(None);
    assert_eq!(cut.expect("cut").pending(), 1, "the membership change is pending");
    let mut torn = whole.clone();
    let sector = whole.len() / 512 * 512 - 1024;
    torn[sector..sector + 512].fill(0);
    assert_eq!(written(torn.clone()).read(None).expect("torn").pending(), 1);
    let mut damaged = whole.clone();
    damaged[sector] ^= 1;
    let error = written(damaged).read(None).err().expect("damaged");
    assert!(error.contains("has a wrong checksum"), "{error}");

    // A torn record is corruption if another segment follows.
    let before = WalBuilder { segments: vec![torn, whole], checksum: 0 };
    let error = before.read(None).err().expect("damaged");
    assert!(error.contains("in the middle of a record"), "{error}");
}

#[test]
fn wal_with_a_gap_to_the_database_is_rejected() {
    let mut written = WalBuilder::new();
    written.entry(5, b"x");
    let error = written.read(None).err().expect("a gap");
    assert!(error.contains("entries are missing before 5"), "{error}");
    let error = written.read(Some(2)).err().expect("a gap");
    assert!(error.contains("begins at entry 5, but the database ends at entry 2"), "{error}");
    assert_eq!(written.read(Some(9)).expect("behind").pending(), 0);
}

#[test]
fn snapshot_beyond_the_database_and_the_wal_is_rejected() {
    // The WAL ends at term 2, index 2.
    let read = |term, index, applied| {
        let mut written = WalBuilder::new();
        written.entry(2, b"x");
        let mark = SnapshotMark { term, index, ..SnapshotMark::default() };
        written.add(SNAPSHOT, mark.encode_to_vec());
        written.read(applied)
    };
    for (term, index, applied) in [(2, 9, Some(1)), (2, 9, None), (3, 2, Some(1))] {
        let error = read(term, index, applied).err().expect("committed entries are missing");
        assert!(error.contains(&format!("{index:016x}.snap.db")), "{error}");
    }
    assert_eq!(read(3, 9, Some(9)).expect("installed").pending(), 0);
    assert_eq!(read(2, 2, Some(1)).expect("covered by the WAL").pending(), 1);
}

#[test]
fn only_the_untouched_wal_of_a_restore_counts_as_restored() {
    let names = |written: &WalBuilder, applied| {
        let members = restored::members(&written.read(Some(applied)).expect("whole"))?;
        Some(Vec::from_iter(members.into_iter().map(|member| member.name)).join(","))
    };
    let mark =
        |term, index| SnapshotMark { term, index, ..SnapshotMark::default() }.encode_to_vec();
    let bootstrapped = || {
        let mut written = WalBuilder::new();
        written.change(2, 0, 8);
        written
    };
    let mut written = bootstrapped();
    assert_eq!(names(&written, 2), None, "bootstrapped by etcd");
    written.add(SNAPSHOT, mark(1, 2));
    assert_eq!(names(&written, 2).as_deref(), Some("m7,m8"));
    written.entry(3, b"");
    assert_eq!(names(&written, 2), None, "a leader was elected");

    let mut written = bootstrapped();
    written.add(SNAPSHOT, mark(1, 2));
    written.add(SNAPSHOT, mark(2, 90));
    assert_eq!(names(&written, 90), None, "a leader has sent its snapshot");
}

#[test]
fn lock_is_taken_on_a_writable_descriptor_and_excludes_restores() {
    let place = tempfile::tempdir().expect("a directory");
    let database = place.path().join("db");
    fs::write(&database, "data").expect("written");
    let file = lock(place.path(), &database).expect("not in use");
    let flags = rustix::fs::fcntl_getfl(&file).expect("open");
    assert!(flags.contains(rustix::fs::OFlags::RDWR), "NFS needs it for an exclusive lock");
    assert!(matches!(lock_shared(place.path(), &database), Err(EtcdDirError::Running(_))));
    assert_eq!(fs::read(&database).expect("readable"), b"data");
}

#[test]
fn commands_keep_their_user_and_v2_requests_are_skipped() {
    let id = CommandId { member: MemberId(7), sequence: 1 };
    let header = Some(RequestHeader { user: "ann".to_owned(), auth_revision: 4 });
    let grant = api::etcdserverpb::LeaseGrantRequest { ttl: 1, id: 3 };
    let request = Request { header, put: Some(Default::default()), ..Request::default() };
    let command = command_of(id, request.encode_to_vec().into()).expect("a command");
    assert_eq!(command.auth().expect("a user").revision, 4);
    let request = Request { lease_grant: Some(grant), ..Request::default() };
    let command = command_of(id, request.encode_to_vec().into()).expect("a command");
    assert!(matches!(command.op(), store::Op::LeaseGrant(grant) if grant.ttl == 2));
    // The entry that etcd 3.4 writes when a member publishes its attributes.
    let bare = b"\x08\x01\x12\x03PUT\x1a\x17/0/members/7/attributes";
    assert!(command_of(id, Bytes::from_static(bare)).is_none());
    assert!(command_of(id, Bytes::new()).is_none());
}

/// The refusal, if any, for member 7 after these membership changes.
fn refusal(changes: &[(i32, u64)], is_marked: bool) -> Option<ImportError> {
    let mut written = WalBuilder::new();
    (2..).zip(changes).for_each(|(index, (kind, member))| written.change(index, *kind, *member));
    let place = tempfile::tempdir().unwrap();
    let [wal, snap] = ["member/wal", "member/snap"].map(|it| place.path().join(it));
    [&wal, &snap].into_iter().try_for_each(fs::create_dir_all).unwrap();
    fs::write(wal.join(format!("{0:016x}-{0:016x}.wal", 0)), &written.segments[0]).unwrap();
    let mut database = bolt::Writer::new(File::create(snap.join("db")).unwrap()).unwrap();
    for name in ["key", "meta"] {
        database.bucket(name.as_bytes()).unwrap().finish().unwrap();
    }
    database.finish().unwrap();
    if is_marked {
        fs::write(place.path().join("member").join(SURVIVOR), "").unwrap();
    }
    EtcdDir::find(place.path(), None, &[]).err()
}

/// The last member that a shrinking cluster removes sees one member left, and used to take that for itself.
#[test]
fn removed_member_is_not_imported_as_a_single_member() {
    assert_eq!(refusal(&[(0, 8), (REMOVE, 8)], false).map(|it| it.to_string()), None);
    assert!(matches!(refusal(&[(0, 8), (REMOVE, 7)], false), Some(ImportError::Removed(_))));
}

#[test]
fn survivor_is_imported_only_if_marked_and_one_of_two() {
    assert!(refusal(&[(0, 8)], true).is_none());
    assert!(matches!(refusal(&[(0, 8)], false), Some(ImportError::MultiMember(_))));
    assert!(matches!(refusal(&[(0, 8), (0, 9)], true), Some(ImportError::MultiMember(_))));
}
