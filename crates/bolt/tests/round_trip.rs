//! Written data reads back unchanged, and every page of the file is accounted for.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Cursor, Seek, SeekFrom, Write};

use bolt::{BUCKETS_MAX, KEY_BYTES_MAX, Reader, WriteError, Writer};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use tempfile::NamedTempFile;

type Pairs = BTreeMap<Vec<u8>, Vec<u8>>;
type Buckets = BTreeMap<Vec<u8>, Pairs>;

fn write(buckets: &Buckets) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    let mut writer = Writer::new(file.reopen().unwrap()).unwrap();
    // Write the buckets in reverse name order.
    for (name, pairs) in buckets.iter().rev() {
        let mut bucket = writer.bucket(name).unwrap();
        pairs.iter().for_each(|(key, value)| bucket.put(key, value).unwrap());
        bucket.finish().unwrap();
    }
    let finished = writer.finish().unwrap();
    assert_eq!(finished.size_bytes, file.as_file().metadata().unwrap().len());
    assert_eq!(finished.size_bytes % 4096, 0);
    file
}

fn read(reader: &Reader) -> Buckets {
    let pairs = |name: &Vec<u8>| {
        let bucket = reader.bucket(name).unwrap().expect("the bucket is listed");
        bucket.map(Result::unwrap).collect::<Pairs>()
    };
    let names: Vec<_> = reader.names().map(Result::unwrap).collect();
    names.into_iter().map(|name| (name.clone(), pairs(&name))).collect()
}

/// The smallest child count of any branch page, according to the page headers.
fn fewest_children(file: &NamedTempFile) -> Option<u16> {
    let bytes = std::fs::read(file.path()).unwrap();
    let (mut page, mut fewest) = (0, None::<u16>);
    while let Some(header) = bytes.get(page * 4096..page * 4096 + 16) {
        let number = |at: usize| u16::from_le_bytes([header[at], header[at + 1]]);
        if number(8) == 1 {
            fewest = Some(fewest.map_or(number(10), |fewest| fewest.min(number(10))));
        }
        page += 1 + u32::from_le_bytes(header[12..].try_into().unwrap()) as usize;
    }
    fewest
}

/// Writes, reads back, compares and checks the file. Returns its number of pages.
fn round_trip(buckets: &Buckets) -> u64 {
    let file = write(buckets);
    assert!(
        fewest_children(&file).is_none_or(|fewest| fewest >= 2),
        "bbolt requires two children per branch"
    );
    let reader = Reader::open(file.path()).unwrap();
    assert!(read(&reader) == *buckets, "the file's contents differ");
    let census = reader.check().unwrap();
    assert_eq!(census.keys, buckets.values().map(|pairs| pairs.len() as u64).sum::<u64>());
    assert_eq!(census.buckets, buckets.len() as u64);
    assert_eq!((census.free, census.used), (0, census.pages));
    census.pages
}

fn one_bucket(pairs: Pairs) -> Buckets {
    Buckets::from([(b"key".to_vec(), pairs)])
}

fn numbered(count: u32, value: &[u8]) -> Pairs {
    (0..count).map(|number| (number.to_be_bytes().to_vec(), value.to_vec())).collect()
}

fn key_bytes() -> impl Strategy<Value = usize> {
    prop_oneof![2_usize..30, 900_usize..5_000, Just(KEY_BYTES_MAX)]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn arbitrary_buckets_round_trip(
        buckets in btree_map(
            vec(any::<u8>(), 1..40),
            btree_map(vec(any::<u8>(), 1..60), vec(any::<u8>(), 0..400), 0..40),
            0..8,
        )
    ) {
        round_trip(&buckets);
    }

    #[test]
    fn arbitrary_lengths_round_trip(
        lengths in vec((key_bytes(), 0_usize..20_000), 1..40)
    ) {
        let pairs = lengths.iter().enumerate().map(|(at, (key_bytes, value_bytes))| {
            let mut key = vec![b'k'; *key_bytes];
            key[..2].copy_from_slice(&(at as u16).to_be_bytes());
            (key, vec![at as u8; *value_bytes])
        });
        round_trip(&one_bucket(pairs.collect()));
    }
}

#[test]
fn empty_files_and_empty_buckets_are_valid() {
    assert_eq!(round_trip(&Buckets::new()), 4);
    let names = ["key", "meta", "auth"].map(|name| (name.as_bytes().to_vec(), Pairs::new()));
    assert_eq!(round_trip(&names.into()), 4 + 3);
}

#[test]
fn three_level_tree_round_trips() {
    let pages = round_trip(&one_bucket(numbered(30_000, &[7; 24])));
    assert!(pages > 300, "too few pages for three levels: {pages}");
}

#[test]
fn branches_have_at_least_two_children_for_any_page_count() {
    // 90 % of a page holds three values of 1100 bytes, and one branch 183 children with such keys.
    for count in (0..14).chain(545..565).chain(1_095..1_115) {
        round_trip(&one_bucket(numbered(count, &[1; 1_100])));
    }
}

#[test]
fn longest_keys_still_give_two_children_per_branch() {
    for count in 1..40_u8 {
        let pairs = (0..count).map(|first| {
            let mut key = vec![b'k'; KEY_BYTES_MAX];
            key[0] = first;
            (key, Vec::new())
        });
        round_trip(&one_bucket(pairs.collect()));
    }
}

#[test]
fn values_near_the_page_size_round_trip() {
    for pages in [1, 2, 3] {
        for value_bytes in pages * 4096 - 80..=pages * 4096 + 80 {
            round_trip(&one_bucket(numbered(3, &vec![b'v'; value_bytes])));
        }
    }
    let large = vec![b'v'; 9 << 20];
    round_trip(&one_bucket(Pairs::from([
        (b"a".to_vec(), Vec::new()),
        (b"b".to_vec(), large),
        (b"c".to_vec(), vec![1]),
    ])));
}

#[test]
fn bucket_limit_is_accepted_and_one_more_is_rejected() {
    let mut writer = Writer::new(Cursor::new(Vec::new())).unwrap();
    for number in 0..BUCKETS_MAX as u32 {
        writer.bucket(&number.to_be_bytes()).unwrap().finish().unwrap();
    }
    assert!(matches!(writer.bucket(b"more").err(), Some(WriteError::TooManyBuckets)));
    let bytes = writer.finish().unwrap().sink.into_inner();
    let file = NamedTempFile::new().unwrap();
    file.as_file().write_all(&bytes).unwrap();
    let reader = Reader::open(file.path()).unwrap();
    assert_eq!(reader.names().map(Result::unwrap).count(), BUCKETS_MAX);
    assert_eq!(reader.check().unwrap().buckets, BUCKETS_MAX as u64);
}

#[test]
fn a_missing_bucket_is_none() {
    let file = write(&one_bucket(numbered(1, b"")));
    assert!(Reader::open(file.path()).unwrap().bucket(b"lease").unwrap().is_none());
}

#[test]
fn invalid_input_is_rejected_and_changes_nothing() {
    let file = NamedTempFile::new().unwrap();
    let mut writer = Writer::new(file.reopen().unwrap()).unwrap();
    assert!(matches!(writer.bucket(b"").err(), Some(WriteError::KeyLength { bytes: 0 })));
    let mut bucket = writer.bucket(b"key").unwrap();
    bucket.put(b"b", b"1").unwrap();
    for key in [b"b", b"a"] {
        let error = bucket.put(key, b"2").unwrap_err();
        assert!(matches!(error, WriteError::Order { .. }), "{error}");
    }
    let long = [b'k'; KEY_BYTES_MAX + 1];
    for key in [&long[..], b""] {
        let error = bucket.put(key, b"2").unwrap_err();
        assert!(matches!(error, WriteError::KeyLength { bytes } if bytes == key.len()), "{error}");
    }
    bucket.put(b"c", b"3").unwrap();
    bucket.finish().unwrap();
    assert!(matches!(writer.bucket(b"key").err(), Some(WriteError::BucketTwice { .. })));
    writer.finish().unwrap();
    let expected = [(b"b".to_vec(), b"1".to_vec()), (b"c".to_vec(), b"3".to_vec())];
    let reader = Reader::open(file.path()).unwrap();
    assert_eq!(read(&reader), one_bucket(expected.into()));
}

#[test]
fn abandoned_bucket_fails_the_file() {
    let mut writer = Writer::new(Cursor::new(Vec::new())).unwrap();
    drop(writer.bucket(b"key").unwrap());
    assert!(matches!(writer.bucket(b"lease").err(), Some(WriteError::Unfinished { .. })));
    assert!(matches!(writer.finish().err(), Some(WriteError::Unfinished { .. })));
}

/// A file that fails with "disk full" after `left` bytes.
struct Full {
    file: File,
    left: usize,
}

impl Write for Full {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.len() > self.left {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.left -= bytes.len();
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Seek for Full {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

#[test]
fn a_full_disk_leaves_no_file_that_looks_complete() {
    let write = |left: usize| -> Result<u64, WriteError> {
        let file = tempfile::tempfile()?;
        let mut writer = Writer::new(Full { file, left })?;
        let mut bucket = writer.bucket(b"key")?;
        for (key, value) in numbered(2_000, &[1; 1_000]) {
            if let Err(error) = bucket.put(&key, &value) {
                // Space that becomes free later does not repair the failed write.
                assert!(bucket.put(b"\xff", b"").is_ok() || bucket.finish().is_err());
                assert!(writer.finish().is_err());
                return Err(error);
            }
        }
        bucket.finish()?;
        Ok(writer.finish()?.size_bytes)
    };
    let needed = write(usize::MAX).unwrap() as usize + 2 * 4096;
    assert!(write(needed).is_ok());
    for left in [0, 4096, 300_000, needed / 2, needed - 4096, needed - 1] {
        let error = write(left).unwrap_err();
        assert!(matches!(error, WriteError::Io(_)), "{left}: {error}");
    }
}
