//! bbolt files (docs/design/formats/bolt.md), and etcd's buckets in them.
//!
//! Each piece is a page without its trailing zeros. The checksum of a meta page is repaired unless it is zero.

use std::io::{Cursor, Write};

use api::authpb::{Permission, Role, User};
use api::mvccpb::KeyValue;
use backup::{BackupFile, Status};
use bolt::{ReadError, Reader, Writer};
use prost::Message;
use tempfile::NamedTempFile;

use crate::{Target, input};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const PAGE_BYTES: usize = 4096;
const META_PAGES: usize = 2;
const META_FIELDS: std::ops::Range<usize> = 16..72;
const META_CHECKSUM: std::ops::Range<usize> = 72..80;

type Pairs = Vec<(Vec<u8>, Vec<u8>)>;
type Buckets = Vec<(Vec<u8>, Pairs)>;

fn run(input: &[u8]) -> bool {
    let bytes = pages(input);
    let file = file(&bytes);
    let Ok(reader) = Reader::open(file.path()) else { return false };
    read_as_backup(&file);
    let is_consistent = reader.check().is_ok();
    let Ok(buckets) = read(&reader) else { return false };
    for (_, pairs) in &buckets {
        assert!(pairs.is_sorted_by(|one, next| one.0 < next.0), "keys are out of order");
        let read: usize = pairs.iter().map(|(key, value)| key.len() + value.len()).sum();
        assert!(read <= bytes.len(), "{read} bytes were read from a file of {}", bytes.len());
    }
    // The writer rejects some keys that the reader accepts.
    if let Some(copy) = write(&buckets).map(|copy| self::file(&copy)) {
        let reader = Reader::open(copy.path()).expect("our own file");
        reader.check().expect("our own file is consistent");
        assert!(read(&reader).expect("our own file") == buckets, "the copy differs");
    }
    is_consistent
}

fn read_as_backup(file: &NamedTempFile) {
    let Ok(backup) = BackupFile::open(file.path()) else { return };
    let _ = backup.rows().map(|rows| rows.take_while(Result::is_ok).count());
    let _ = (backup.compacted_revision(), backup.applied_index(), backup.leases());
    let _ = (backup.auth(), backup.users(), backup.roles(), Status::of(file.path()));
}

fn pages(input: &[u8]) -> Vec<u8> {
    let pieces = input::pieces(input);
    let mut bytes = vec![0; pieces.len() * PAGE_BYTES];
    for (number, (page, piece)) in bytes.chunks_mut(PAGE_BYTES).zip(pieces).enumerate() {
        let length = piece.len().min(PAGE_BYTES);
        page[..length].copy_from_slice(&piece[..length]);
        if number < META_PAGES && page[META_CHECKSUM] != [0; 8] {
            let checksum = fnv64a(&page[META_FIELDS]);
            page[META_CHECKSUM].copy_from_slice(&checksum.to_le_bytes());
        }
    }
    bytes
}

fn fnv64a(bytes: &[u8]) -> u64 {
    let step = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, step)
}

fn file(bytes: &[u8]) -> NamedTempFile {
    let mut file = NamedTempFile::new().expect("a temporary file");
    file.write_all(bytes).expect("the file is writable");
    file
}

fn read(reader: &Reader) -> Result<Buckets, ReadError> {
    let bucket = |name: Vec<u8>| {
        let pairs = reader.bucket(&name)?.into_iter().flatten().collect::<Result<_, _>>()?;
        Ok((name, pairs))
    };
    reader.names().map(|name| bucket(name?)).collect()
}

/// The file with these buckets, which must be in order; `None` if the writer rejects one.
pub(crate) fn write(buckets: &Buckets) -> Option<Vec<u8>> {
    let mut writer = Writer::new(Cursor::new(Vec::new())).ok()?;
    for (name, pairs) in buckets {
        let mut bucket = writer.bucket(name).ok()?;
        pairs.iter().try_for_each(|(key, value)| bucket.put(key, value)).ok()?;
        bucket.finish().ok()?;
    }
    Some(writer.finish().ok()?.sink.into_inner())
}

fn seeds() -> Vec<Vec<u8>> {
    // Values of zeros fill branch and overflow pages without making the seed long.
    let tree = (1..6).map(|key| (vec![key], vec![0; 1000 * usize::from(key)])).collect();
    let files = [etcd_buckets(), vec![(b"tree".to_vec(), tree)]].map(|buckets| write(&buckets));
    let seed = |file: Vec<u8>| input::join(file.chunks(PAGE_BYTES).map(input::trim_zeros));
    files.into_iter().map(|file| seed(file.expect("valid buckets"))).collect()
}

/// A small database of etcd that has applied the entry with index 1.
pub(crate) fn etcd_buckets() -> Buckets {
    let revision = |main: u64| [&main.to_be_bytes()[..], b"_", &[0; 8]].concat();
    let number = |number: u64| number.to_be_bytes().to_vec();
    let row = KeyValue {
        key: "k".into(),
        create_revision: 2,
        mod_revision: 2,
        version: 1,
        value: "v".into(),
        lease: 7,
    };
    let deletion = KeyValue { key: "k".into(), ..KeyValue::default() };
    let user = User { name: "user".into(), roles: vec!["role".into()], ..User::default() };
    let permission = Permission { key: "a".into(), range_end: "b".into(), perm_type: 2 };
    let role = Role { name: "role".into(), key_permission: vec![permission] };
    let pair = |key: &str, value| (key.as_bytes().to_vec(), value);
    let rows = vec![
        (revision(2), row.encode_to_vec()),
        ([revision(3), b"t".to_vec()].concat(), deletion.encode_to_vec()),
    ];
    let buckets = [
        ("auth", vec![pair("authEnabled", vec![0]), pair("authRevision", number(3))]),
        ("authRoles", vec![pair("role", role.encode_to_vec())]),
        ("authUsers", vec![pair("user", user.encode_to_vec())]),
        ("key", rows),
        ("lease", vec![(number(7), vec![0x08, 7, 0x10, 60])]),
        (
            "meta",
            vec![pair("consistent_index", number(1)), pair("finishedCompactRev", revision(2))],
        ),
    ];
    buckets.map(|(name, pairs)| (name.as_bytes().to_vec(), pairs)).into()
}
