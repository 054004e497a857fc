//! Truncated or corrupted files are rejected or read, without a panic or an endless loop.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::collections::BTreeMap;
use std::io::{Cursor, Write};

use bolt::{ReadError, Reader, Writer};
use proptest::prelude::*;
use tempfile::NamedTempFile;

const PAGE_BYTES: usize = 4096;

/// A file with each kind of page: three levels, overflow, an empty bucket.
fn valid() -> Vec<u8> {
    let mut writer = Writer::new(Cursor::new(Vec::new())).unwrap();
    writer.bucket(b"empty").unwrap().finish().unwrap();
    let mut bucket = writer.bucket(b"key").unwrap();
    for number in 0..120_u32 {
        let mut key = vec![b'k'; 400];
        key[..4].copy_from_slice(&number.to_be_bytes());
        let value_bytes = if number % 40 == 7 { 9_000 } else { 600 };
        bucket.put(&key, &vec![number as u8; value_bytes]).unwrap();
    }
    bucket.finish().unwrap();
    writer.finish().unwrap().sink.into_inner()
}

fn file(bytes: &[u8]) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    file.as_file().write_all(bytes).unwrap();
    file
}

/// Reads everything up to the first error, and returns the number of bytes read.
fn read_all(bytes: &[u8]) -> Result<usize, ReadError> {
    let file = file(bytes);
    let reader = Reader::open(file.path())?;
    let mut read = 0;
    for name in reader.names() {
        for pair in reader.bucket(&name?)?.into_iter().flatten() {
            let (key, value) = pair?;
            read += key.len() + value.len();
        }
    }
    reader.check()?;
    Ok(read)
}

fn damage(bytes: &mut [u8], at: usize, field: &[u8]) {
    bytes[at..at + field.len()].copy_from_slice(field);
}

/// The first page of this type: 1 for branch, 2 for leaf, 16 for freelist.
fn page_of(bytes: &[u8], kind: u8) -> usize {
    let page = bytes.chunks(PAGE_BYTES).position(|page| page[8] == kind);
    page.expect("the file has a page of this type") * PAGE_BYTES
}

fn message(bytes: &[u8]) -> String {
    read_all(bytes).unwrap_err().to_string()
}

#[test]
fn file_truncated_anywhere_is_rejected() {
    let bytes = valid();
    assert!(read_all(&bytes).is_ok());
    for pages in 0..bytes.len() / PAGE_BYTES {
        for length in [pages * PAGE_BYTES, pages * PAGE_BYTES + 100] {
            let error = read_all(&bytes[..length]).unwrap_err();
            assert!(matches!(error, ReadError::NotBolt { .. }), "{length}: {error}");
        }
    }
}

#[test]
fn bit_flips_in_headers_and_elements_do_not_panic() {
    let bytes = valid();
    let mut refused = 0;
    let kinds = [1, 2, 16].map(|kind| page_of(&bytes, kind));
    let last = bytes.len() - PAGE_BYTES;
    for page in [0, PAGE_BYTES, last, last - PAGE_BYTES].into_iter().chain(kinds) {
        for bit in 0..48 * 8 {
            let mut flipped = bytes.clone();
            flipped[page + bit / 8] ^= 1 << (bit % 8);
            refused += usize::from(read_all(&flipped).is_err());
        }
    }
    assert!(refused > 400, "{refused}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn arbitrary_byte_changes_do_not_panic(changes in prop::collection::vec((any::<u32>(), any::<u32>()), 1..12)) {
        let mut bytes = valid();
        for (at, with) in changes {
            let at = at as usize % (bytes.len() - 4);
            damage(&mut bytes, at, &with.to_le_bytes());
        }
        let whole = bytes.len();
        if let Ok(read) = read_all(&bytes) {
            prop_assert!(read <= whole, "{read} bytes out of {whole}");
        }
    }

    #[test]
    fn arbitrary_elements_do_not_panic(
        page in any::<u16>(),
        changes in prop::collection::btree_map(0_usize..64, any::<u8>(), 1..6),
    ) {
        let mut bytes = valid();
        let page = page as usize % (bytes.len() / PAGE_BYTES) * PAGE_BYTES;
        let changes: BTreeMap<usize, u8> = changes;
        changes.iter().for_each(|(at, with)| bytes[page + at] = *with);
        let whole = bytes.len();
        if let Ok(read) = read_all(&bytes) {
            prop_assert!(read <= whole, "{read} bytes out of {whole}");
        }
    }
}

#[test]
fn branch_that_points_to_itself_is_rejected() {
    let mut bytes = valid();
    let page = page_of(&bytes, 1);
    damage(&mut bytes, page + 16 + 8, &((page / PAGE_BYTES) as u64).to_le_bytes());
    let error = message(&bytes);
    assert!(error.contains("form a cycle"), "{error}");
}

#[test]
fn page_with_two_parents_is_rejected() {
    let mut bytes = valid();
    let page = page_of(&bytes, 1);
    let first: [u8; 8] = bytes[page + 24..page + 32].try_into().unwrap();
    damage(&mut bytes, page + 16 + 16 + 8, &first);
    let error = message(&bytes);
    assert!(error.contains("not in order"), "{error}");
    let check = Reader::open(file(&bytes).path()).unwrap().check().unwrap_err().to_string();
    assert!(check.contains("in use twice"), "{check}");
}

#[test]
fn page_that_is_both_in_use_and_free_is_rejected() {
    let mut bytes = valid();
    let leaf = (page_of(&bytes, 2) / PAGE_BYTES) as u64;
    let list = page_of(&bytes, 16);
    damage(&mut bytes, list + 10, &1_u16.to_le_bytes());
    damage(&mut bytes, list + 16, &leaf.to_le_bytes());
    let error = message(&bytes);
    assert!(error.contains(&format!("page {leaf}: page is in use twice")), "{error}");
}

#[test]
fn errors_name_the_page_and_the_defect() {
    let bytes = valid();
    let leaf = page_of(&bytes, 2) + PAGE_BYTES;
    let number = leaf / PAGE_BYTES;
    let cases: [(usize, &[u8], &str); 7] = [
        (0, &[9], "header has page ID 9"),
        (8, &[3], "unknown page type 0x3"),
        (8, &[4], "page is neither branch nor leaf"),
        (10, &[0, 0], "page is empty"),
        (12, &[255, 255, 255, 255], "page extends past the end of the file"),
        (16, &[2], "an element has unknown flags 0x2"),
        (16 + 4, &[0], "elements overlap"),
    ];
    for (at, field, reason) in cases {
        let mut bytes = bytes.clone();
        damage(&mut bytes, leaf + at, field);
        let error = message(&bytes);
        assert!(error.contains(&format!("page {number}: {reason}")), "{error}");
        assert!(error.ends_with("; use another copy") && !error.contains('\n'), "{error}");
    }
}

#[test]
fn non_bolt_file_is_rejected() {
    for bytes in [&b""[..], b"short", &[0; 8192], &[0xff; 8192]] {
        let error = read_all(bytes).unwrap_err();
        assert!(matches!(error, ReadError::NotBolt { .. }), "{error}");
    }
    let missing = Reader::open("/nonexistent/db").unwrap_err();
    assert!(matches!(missing, ReadError::Io { .. }), "{missing}");
}

#[test]
fn one_damaged_meta_page_falls_back_to_the_other() {
    let bytes = valid();
    let whole = read_all(&bytes).unwrap();
    for meta in [0, PAGE_BYTES] {
        let mut bytes = bytes.clone();
        bytes[meta + 16 + 20] ^= 1;
        assert_eq!(read_all(&bytes).unwrap(), whole);
    }
}
