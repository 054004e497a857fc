//! Files with one thing wrong, and what the reader says of them.

use std::fs;

use aws_lc_rs::digest::digest;
use bolt::Writer;
use store::{RecordView, Revision};
use tempfile::TempDir;

use super::*;

/// Pairs of a bucket.
type Pairs<'a> = &'a [(&'a [u8], &'a [u8])];

/// A file with these buckets, followed by its checksum if `has_sum` is set.
fn file(place: &TempDir, buckets: &[(&str, Pairs<'_>)], has_sum: bool) -> PathBuf {
    let mut writer = Writer::new(std::io::Cursor::new(Vec::new())).expect("memory");
    for (name, pairs) in buckets {
        let mut bucket = writer.bucket(name.as_bytes()).expect("a name");
        pairs.iter().for_each(|(key, value)| bucket.put(key, value).expect("sorted"));
        bucket.finish().expect("memory");
    }
    let mut bytes = writer.finish().expect("memory").sink.into_inner();
    if has_sum {
        let sum = digest(&SHA256, &bytes);
        bytes.extend_from_slice(sum.as_ref());
    }
    let path = place.path().join("backup.db");
    fs::write(&path, bytes).expect("written");
    path
}

fn put(key: &[u8], main: i64) -> Vec<u8> {
    let view = RecordView { key, mod_revision: main, version: 1, ..RecordView::default() };
    Record::encode(&view).as_bytes().to_vec()
}

use store::Record;

fn refusal(place: &TempDir, rows: Pairs<'_>) -> String {
    let path = file(place, &[("key", rows)], false);
    let file = BackupFile::open(&path).expect("a database");
    let outcome: Result<Vec<Row>, ReadError> = file.rows().expect("a bucket").collect();
    outcome.expect_err("damaged").to_string()
}

#[test]
fn checksum_is_verified_unless_skipped() {
    let place = tempfile::tempdir().expect("a directory");
    let path = file(&place, &[("key", &[])], true);
    let sum = BackupFile::open(&path).expect("a backup").sum(false).expect("right");

    let mut bytes = fs::read(&path).expect("readable");
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    fs::write(&path, &bytes).expect("written");
    let damaged = BackupFile::open(&path).expect("a backup");
    let error = damaged.sum(false).expect_err("wrong").to_string();
    assert!(error.contains("is damaged: its SHA-256 is"), "{error}");
    assert_eq!(damaged.sum(true).expect("the check is skipped"), sum);

    fs::write(&path, &bytes[..bytes.len() - 32]).expect("written");
    let bare = BackupFile::open(&path).expect("a database");
    let error = bare.sum(false).expect_err("none").to_string();
    assert!(error.contains("--skip-hash-check"), "{error}");
    assert_eq!(bare.sum(true).expect("the check is skipped"), sum, "of the same database");

    fs::write(&path, &bytes[..bytes.len() / 2]).expect("written");
    let error = BackupFile::open(&path).expect_err("cut").to_string();
    assert!(error.contains("the file is truncated"), "{error}");
}

#[test]
fn snapshot_status_counts_only_live_keys() {
    let place = tempfile::tempdir().expect("a directory");
    let key = |main| records::revision(Revision::new(main, 0));
    let tombstone = |main| [&key(main)[..], b"t"].concat();
    let rows: Pairs<'_> = &[
        (&key(2), &put(b"rewritten", 2)),
        (&key(3), &put(b"rewritten", 3)),
        (&key(4), &put(b"a", 4)),
        (&tombstone(5), b"\n\x01a"),
        (&key(6), &put(b"b", 6)),
        (&tombstone(7), b"\n\x01b"),
        (&key(8), &put(b"b", 8)),
        (&key(99), b""),
    ];
    let path = file(&place, &[("key", rows), ("meta", &[(b"other", b"pair")])], true);
    let status = crate::Status::of(&path).expect("a backup");
    assert_eq!((status.total_key, status.revision), (2, 99));
}

#[test]
fn rows_are_converted_to_the_store_format() {
    let place = tempfile::tempdir().expect("a directory");
    let key = |main, sub| records::revision(Revision::new(main, sub));
    let tombstone = [&key(3, 1)[..], b"t"].concat();
    let rows: Pairs<'_> = &[
        (&key(2, 0), &put(b"a", 2)),
        (&key(3, 0), &put(b"b", 3)),
        (&tombstone, b"\n\x01a"),
        (&key(9, 0), b""),
    ];
    let path = file(&place, &[("key", rows)], false);
    let file = BackupFile::open(&path).expect("a database");
    let rows: Vec<Row> = file.rows().expect("a bucket").map(|row| row.expect("right")).collect();
    let record = Record::tombstone(b"a", 3).as_bytes().to_vec();
    let deletion =
        Row::Version { revision: Revision::new(3, 1), kind: store::RowKind::Delete, record };
    assert_eq!((rows.len(), &rows[2], &rows[3]), (4, &deletion, &Row::Mark(9)));
}

#[test]
fn error_names_the_invalid_row() {
    let place = tempfile::tempdir().expect("a directory");
    let key = records::revision(Revision::new(2, 0));
    let twice = [&key[..], b"t"].concat();
    for (rows, expected) in [
        (
            &[(&b"short"[..], &b""[..])][..],
            "row short in bucket \"key\" is not named by a valid revision",
        ),
        (&[(&key[..], b"\xff")], "cannot be decoded as a key-value pair"),
        (&[(&key, b"\x10\x01")], "has no key"),
        (&[(&key, &put(b"a", 7))], "another revision"),
        (&[(&key, &put(b"a", 2)), (&twice, b"\n\x01a")], "is out of order"),
    ] {
        let error = refusal(&place, rows);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn metadata_buckets_are_read() {
    let place = tempfile::tempdir().expect("a directory");
    let revision = |main| records::revision(Revision::new(main, 0));
    let lease = Lease { id: 7, ttl_s: 60, remaining_ttl_s: 3 }.encode_to_vec();
    let buckets: &[(&str, Pairs<'_>)] = &[
        ("key", &[]),
        ("lease", &[(&7_i64.to_be_bytes(), &lease)]),
        ("auth", &[(b"authEnabled", &[1]), (b"authRevision", &5_u64.to_be_bytes())]),
        (
            "meta",
            &[
                (b"consistent_index", &9_u64.to_be_bytes()),
                (b"finishedCompactRev", &revision(4)),
                (b"scheduledCompactRev", &revision(6)),
            ],
        ),
    ];
    let file = BackupFile::open(&file(&place, buckets, false)).expect("a database");
    assert_eq!(file.leases().expect("right"), [(LeaseId(7), 60)]);
    assert_eq!(file.auth().expect("right"), AuthSummary { is_enabled: true, revision: 5 });
    assert_eq!(file.applied_index().expect("right"), Some(9));
    assert_eq!(file.compacted_revision().expect("right"), Some(6), "the compaction in progress");
    assert!(file.users().expect("right").is_empty() && file.roles().expect("right").is_empty());
}

/// A member with such a revision could not send a snapshot.
#[test]
fn auth_revision_out_of_range_is_rejected() {
    let place = tempfile::tempdir().expect("a directory");
    let auth: Pairs<'_> = &[(b"authRevision", &u64::MAX.to_be_bytes())];
    let file = BackupFile::open(&file(&place, &[("key", &[]), ("auth", auth)], false));
    let error = file.expect("a database").auth().expect_err("out of range").to_string();
    assert!(error.contains("authRevision is out of range"), "{error}");
}

#[test]
fn unknown_storage_version_is_rejected() {
    let place = tempfile::tempdir().expect("a directory");
    for (version, is_known) in [("3.6.0", true), ("3.7.0", true), ("3.10.0", false), ("4", false)] {
        let meta: Pairs<'_> = &[(b"storageVersion", version.as_bytes())];
        let file = BackupFile::open(&file(&place, &[("key", &[]), ("meta", meta)], false));
        let file = file.expect("a database");
        let error = crate::format::source::Source::open(&file, None).err().map(|it| it.to_string());
        assert_eq!(error.is_none(), is_known, "{error:?}");
        assert!(error.is_none_or(|it| it.contains(&format!("storage version {version}"))));
    }
}

#[test]
fn foreign_file_is_refused_with_the_reason() {
    let place = tempfile::tempdir().expect("a directory");
    let path = file(&place, &[("pictures", &[])], false);
    let error = BackupFile::open(&path).expect_err("not etcd's").to_string();
    assert!(error.contains("of another program"), "{error}");
    let error = BackupFile::open(place.path()).expect_err("a directory").to_string();
    assert!(error.contains("looks like a directory"), "{error}");
    fs::write(&path, "hello").expect("written");
    let error = BackupFile::open(&path).expect_err("a text").to_string();
    assert!(error.contains("backup.db is not a bolt file"), "{error}");
}
