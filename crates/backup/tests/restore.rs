//! Restores of snapshot files built row by row, including edge cases that etcd rarely writes.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::{SHA256, digest};
use backup::{InitialCluster, Restore, RestoreError, Restored, Status};
use bolt::Writer;
use storage::{Backend, BackendOptions, DataDir};
use store::{LeaseId, Options, Record, RecordView, Store};
use tempfile::TempDir;

type Pair = (Vec<u8>, Vec<u8>);

const URL: &str = "http://localhost:2380";

fn key(main: i64, sub: i64) -> Vec<u8> {
    [&main.to_be_bytes()[..], b"_", &sub.to_be_bytes()].concat()
}

fn put(name: &str, main: i64, version: i64, lease: i64) -> Pair {
    let create_revision = main - version + 1;
    let (key_bytes, lease) = (name.as_bytes(), LeaseId(lease));
    let view = RecordView {
        key: key_bytes,
        create_revision,
        mod_revision: main,
        version,
        value: b"value",
        lease,
    };
    (key(main, 0), Record::encode(&view).as_bytes().to_vec())
}

fn deletion(name: &str, main: i64) -> Pair {
    let record = RecordView { key: name.as_bytes(), ..RecordView::default() };
    ([&key(main, 0)[..], b"t"].concat(), Record::encode(&record).as_bytes().to_vec())
}

struct Fixture(TempDir);

impl Fixture {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// A backup with these rows and this compacted revision.
    fn file(&self, rows: &[Pair], compacted: Option<i64>) -> Vec<u8> {
        let mut writer = Writer::new(std::io::Cursor::new(Vec::new())).unwrap();
        let mut bucket = writer.bucket(b"key").unwrap();
        rows.iter().for_each(|(key, value)| bucket.put(key, value).unwrap());
        bucket.finish().unwrap();
        let mut bucket = writer.bucket(b"meta").unwrap();
        if let Some(compacted) = compacted {
            bucket.put(b"scheduledCompactRev", &key(compacted, 0)).unwrap();
        }
        bucket.finish().unwrap();
        let mut bytes = writer.finish().unwrap().sink.into_inner();
        let sum = digest(&SHA256, &bytes);
        bytes.extend_from_slice(sum.as_ref());
        fs::write(self.path("backup.db"), &bytes).unwrap();
        bytes
    }

    /// The cluster ID of several members depends only on the inputs.
    fn restore_one_of_two(&self) -> Restore {
        let members = format!("m={URL},n=http://127.0.0.1:1");
        Restore {
            initial_members: InitialCluster::parse("m", &members, "t", URL).unwrap(),
            ..self.restore()
        }
    }

    fn restore(&self) -> Restore {
        Restore {
            file: self.path("backup.db"),
            data_dir: self.path("data"),
            wal_dir: None,
            initial_members: InitialCluster::parse("m", &format!("m={URL}"), "t", URL).unwrap(),
            skip_hash_check: false,
            bump_revision: None,
        }
    }

    /// Restores the file and loads the resulting store.
    fn restored(&self) -> (Restored, Store) {
        let restored = self.restore().run().unwrap();
        (restored, load(&self.path("data")))
    }
}

fn load(data_dir: &Path) -> Store {
    let directory = DataDir::open(data_dir).unwrap();
    let backend = Backend::open(BackendOptions::new(directory.database_directory())).unwrap();
    backend.load(Options::default()).unwrap()
}

#[test]
fn empty_snapshot_restores_at_the_first_revision() {
    let place = Fixture::new();
    place.file(&[], None);
    let (restored, store) = place.restored();
    assert_eq!((restored.revision, restored.rows, store.current_revision()), (1, 0, 1));
    assert_eq!(store.compact_revision(), -1);
}

#[test]
fn restore_accepts_a_trailing_tombstone_and_a_missing_lease() {
    let place = Fixture::new();
    place.file(&[put("a", 2, 1, 77), put("b", 3, 1, 0), deletion("b", 4)], None);
    let (restored, store) = place.restored();
    assert_eq!((restored.revision, store.current_revision(), restored.rows), (4, 4, 3));
    assert!(store.leases().is_empty(), "the key keeps its lease ID, as in etcd");
}

#[test]
fn restore_accepts_a_fully_or_partly_compacted_history() {
    let place = Fixture::new();
    place.file(&[], Some(9));
    let (_, store) = place.restored();
    assert_eq!((store.current_revision(), store.compact_revision()), (9, 9));

    let place = Fixture::new();
    let rows: Vec<Pair> = (2..1002).map(|main| put("a", main, main - 1, 0)).collect();
    place.file(&rows, Some(900));
    let (restored, store) = place.restored();
    assert_eq!((store.current_revision(), store.compact_revision()), (1001, 900));
    assert_eq!(restored.rows, 1000);
}

#[test]
fn restores_share_a_cluster_only_when_made_from_the_same_file() {
    let place = Fixture::new();
    place.file(&[put("a", 2, 1, 0)], None);
    let cluster = |name: &str, bump_revision| {
        let data_dir = place.path(name);
        Restore { data_dir, bump_revision, ..place.restore_one_of_two() }.run().unwrap().cluster
    };
    let first = cluster("1", None);
    assert_eq!(cluster("2", None), first);
    assert_ne!(cluster("3", Some(1)), first);
    place.file(&[put("b", 2, 1, 0)], None);
    assert_ne!(cluster("4", None), first);
}

#[test]
fn bump_raises_the_auth_revision_and_records_it() {
    let place = Fixture::new();
    place.file(&[put("a", 2, 1, 0)], None);
    let restored = Restore { bump_revision: Some(500), ..place.restore() }.run().unwrap();
    let store = load(&place.path("data"));
    assert_eq!(
        (restored.revision, store.current_revision(), store.compact_revision()),
        (502, 502, 502)
    );
    assert!(store.auth().revision() >= 500);
    let record =
        DataDir::open(place.path("data")).unwrap().boot_record(storage::BootRecord::Restored);
    assert_eq!(record.unwrap(), Some(store.auth().revision().to_string()));
}

/// Under the same ID, clients would see the term, the index and the revision fall.
#[test]
fn repeated_restore_of_a_single_member_gives_another_cluster() {
    let place = Fixture::new();
    place.file(&[put("a", 2, 1, 0)], None);
    let cluster =
        |name| Restore { data_dir: place.path(name), ..place.restore() }.run().unwrap().cluster;
    assert_ne!(cluster("1"), cluster("2"));
}

#[test]
fn failed_restore_leaves_no_files() {
    let place = Fixture::new();
    let good = place.file(&[put("a", 2, 1, 0)], None);
    let refused = |restore: Restore, expected: &str| {
        let error = restore.run().unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
        assert!(!place.path("data").exists(), "{error}");
    };
    let without_sum = || Restore { skip_hash_check: true, ..place.restore() };

    fs::write(place.path("backup.db"), &good[..good.len() - 33]).unwrap();
    refused(place.restore(), "is truncated");
    // The third page is the free list, the next one has the key.
    let mut damaged = good.clone();
    damaged[3 * 4096 + 8] = 0x77;
    fs::write(place.path("backup.db"), &damaged).unwrap();
    refused(place.restore(), "SHA-256");
    refused(without_sum(), "page 3: unknown page type");
    place.file(&[put("a", 2, 1, 0)], None);
    refused(Restore { bump_revision: Some(u64::MAX), ..place.restore() }, "is too large");
    refused(Restore { file: place.path("none"), ..place.restore() }, "No such file");

    fs::create_dir(place.path("logs")).unwrap();
    fs::write(place.path("logs/0-0.wal"), "etcd's").unwrap();
    refused(Restore { wal_dir: Some(place.path("logs")), ..place.restore() }, "--wal-dir");
}

#[test]
fn occupied_directory_is_left_unchanged() {
    let place = Fixture::new();
    place.file(&[put("a", 2, 1, 0)], None);
    fs::create_dir(place.path("data")).unwrap();
    fs::write(place.path("data/mine"), "text").unwrap();
    let error = place.restore().run().unwrap_err();
    assert!(error.to_string().contains("\"mine\" is in it"), "{error}");
    fs::remove_file(place.path("data/mine")).unwrap();

    let logs = place.path("logs");
    let restore = Restore { wal_dir: Some(logs.clone()), ..place.restore() };
    restore.run().unwrap();
    let log = place.path("data/member/wal");
    assert!(fs::read_link(log).unwrap().starts_with(&logs), "the WAL is in its own directory");
    let running = DataDir::open(place.path("data")).unwrap();
    let error = restore.run().unwrap_err();
    assert!(matches!(error, RestoreError::DataDir(_)), "{error}");
    assert!(error.to_string().contains("belongs to a member already"), "{error}");
    drop(running);
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn tar(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, bytes) in entries {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        builder.append_data(&mut header, name, *bytes).unwrap();
    }
    builder.into_inner().unwrap()
}

fn zip(name: &str, bytes: &[u8]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    writer.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
    writer.write_all(bytes).unwrap();
    writer.finish().unwrap().into_inner()
}

#[test]
fn archived_snapshot_restores_like_the_plain_one() {
    let place = Fixture::new();
    let plain = place.file(&[put("a", 2, 1, 0)], None);
    let status = Status::of(&place.path("backup.db")).unwrap();
    let cluster = place.restore_one_of_two().run().unwrap().cluster;
    for archive in [
        gzip(&plain),
        zip("../../etcd-snapshot-1", &plain),
        tar(&[("README", b"text"), (&"long/".repeat(40)[..199], &plain)]),
        gzip(&tar(&[("./db", &plain[..plain.len() - 32])])),
    ] {
        fs::remove_dir_all(place.path("data")).unwrap();
        fs::write(place.path("backup.db"), archive).unwrap();
        assert_eq!(Status::of(&place.path("backup.db")).unwrap(), status);
        assert_eq!(place.restore_one_of_two().run().unwrap().cluster, cluster);
    }
}

#[test]
fn damaged_ambiguous_or_oversized_archive_is_refused() {
    let place = Fixture::new();
    let plain = place.file(&[put("a", 2, 1, 0)], None);
    let mut wrong_crc = gzip(&tar(&[("db", &plain[..plain.len() - 32])]));
    let crc_at = wrong_crc.len() - 8;
    wrong_crc[crc_at] ^= 1;
    let mut huge = plain.clone();
    huge[56..64].fill(0xff);
    let padded = [gzip(&plain), gzip(&[0; 1 << 20]).repeat(70)].concat();
    for (archive, expected) in [
        (wrong_crc, "checksum"),
        (gzip(&plain)[..60].to_vec(), "cannot unpack"),
        (gzip(&plain[..plain.len() - 32]), "--skip-hash-check"),
        (gzip(&gzip(&plain)), "no etcd snapshot"),
        (tar(&[("a", &plain), ("b", &plain)]), "more than one database"),
        (tar(&[("member/snap/db", &plain), ("member/wal/0-0.wal", b"")]), "a data directory"),
        (tar(&[("a", &b""[..]); 10_001]), "more than 10000 entries"),
        (zip("db", &huge), "exceeds 256 GiB"),
        (padded, "much longer"),
    ] {
        fs::write(place.path("backup.db"), archive).unwrap();
        let error = place.restore().run().unwrap_err().to_string();
        assert!(error.contains(expected) && !place.path("data").exists(), "{expected}: {error}");
    }
}

#[test]
fn damage_anywhere_is_reported_as_a_wrong_checksum_and_leaves_nothing() {
    let place = Fixture::new();
    let rows: Vec<Pair> = (2..500).map(|main| put(&format!("key {main}"), main, 1, 0)).collect();
    let sound = place.file(&rows, Some(2));
    let find = |text: &[u8]| sound.windows(text.len()).position(|it| it == text).unwrap();
    // A value, which only the checksum covers; a row's name; the compacted revision; the checksum.
    let compacted = find(b"scheduledCompactRev") + b"scheduledCompactRev".len() + 8;
    for at in [find(b"value"), find(&key(3, 0)) + 8, compacted, sound.len() - 1] {
        let mut damaged = sound.clone();
        damaged[at] ^= 1;
        fs::write(place.path("backup.db"), damaged).unwrap();
        let error = place.restore().run().unwrap_err().to_string();
        assert!(error.contains("but the stored checksum is"), "at {at}: {error}");
        assert!(!place.path("data").exists(), "at {at}");
    }
    fs::write(place.path("backup.db"), sound).unwrap();
    assert_eq!(place.restored().0.rows, 498);
}
