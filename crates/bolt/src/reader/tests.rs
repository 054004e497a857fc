//! Tests with hand-built files, for features that the writer never produces: inline buckets, larger pages, free pages
//! and nested buckets.

use std::io::Write;

use tempfile::NamedTempFile;

use super::{PageCensus, Reader};
use crate::format::{
    BucketHeader, ELEMENT_BYTES, ELEMENT_IS_BUCKET, HEADER_BYTES, Kind, LeafElement, Meta,
    PageHeader, PageId,
};

/// A file of pages; the free list is in the third, the root in the fourth.
struct FileBuilder {
    page_bytes: usize,
    pages: Vec<Vec<u8>>,
    freelist: Option<PageId>,
}

impl FileBuilder {
    fn new(page_bytes: usize) -> Self {
        let pages = vec![vec![0; page_bytes]; 2];
        Self { page_bytes, pages, freelist: Some(PageId(2)) }
    }

    fn push(&mut self, kind: Kind, count: u16, body: &[u8]) -> PageId {
        let id = PageId(self.pages.len() as u64);
        let mut page = PageHeader { id, kind, count, overflow: 0 }.to_bytes().to_vec();
        page.extend_from_slice(body);
        assert!(page.len() <= self.page_bytes);
        page.resize(self.page_bytes, 0);
        self.pages.push(page);
        id
    }

    fn push_leaf(&mut self, pairs: &[(&[u8], &[u8], u32)]) -> PageId {
        self.push(Kind::Leaf, pairs.len() as u16, &leaf_body(pairs))
    }

    fn free(&mut self, ids: &[u64]) -> PageId {
        let body: Vec<u8> = ids.iter().flat_map(|id| id.to_le_bytes()).collect();
        self.push(Kind::Freelist, ids.len() as u16, &body)
    }

    /// Writes the file. `metas` gives the transaction ID and root page of each meta page.
    fn file(&self, metas: [(u64, PageId); 2]) -> NamedTempFile {
        let mut bytes = self.pages.concat();
        for (page, (transaction, root)) in metas.into_iter().enumerate() {
            let meta = Meta {
                page_bytes: self.page_bytes as u32,
                root,
                freelist: self.freelist,
                pages: self.pages.len() as u64,
                transaction,
            };
            let at = page * self.page_bytes + HEADER_BYTES;
            let meta = meta.to_bytes();
            bytes[at..at + meta.len()].copy_from_slice(&meta);
        }
        let file = NamedTempFile::new().unwrap();
        file.as_file().write_all(&bytes).unwrap();
        file
    }

    fn reader(&self, root: PageId) -> Reader {
        Reader::open(self.file([(4, root), (3, root)]).path()).unwrap()
    }
}

fn leaf_body(pairs: &[(&[u8], &[u8], u32)]) -> Vec<u8> {
    let (mut elements, mut data) = (Vec::new(), Vec::new());
    for (at, (key, value, flags)) in pairs.iter().enumerate() {
        let element = LeafElement {
            flags: *flags,
            position: ((pairs.len() - at) * ELEMENT_BYTES + data.len()) as u32,
            key_bytes: key.len() as u32,
            value_bytes: value.len() as u32,
        };
        elements.extend_from_slice(&element.to_bytes());
        data.extend_from_slice(key);
        data.extend_from_slice(value);
    }
    [elements, data].concat()
}

/// The value of a bucket whose only page is inside it.
fn inline(pairs: &[(&[u8], &[u8], u32)]) -> Vec<u8> {
    let mut value = BucketHeader { root: None, sequence: 0 }.to_bytes().to_vec();
    let count = pairs.len() as u16;
    let header = PageHeader { id: PageId(0), kind: Kind::Leaf, count, overflow: 0 };
    value.extend_from_slice(&header.to_bytes());
    value.extend_from_slice(&leaf_body(pairs));
    value
}

fn bucket_at(root: PageId) -> Vec<u8> {
    BucketHeader { root: Some(root), sequence: 9 }.to_bytes().to_vec()
}

fn pairs(reader: &Reader, name: &[u8]) -> Vec<(Vec<u8>, Vec<u8>)> {
    reader.bucket(name).unwrap().expect("the bucket exists").map(Result::unwrap).collect()
}

#[test]
fn inline_buckets_are_read() {
    for page_bytes in [4096, 8192, 16_384, 32_768, 65_536] {
        let mut made = FileBuilder::new(page_bytes);
        made.free(&[]);
        let (full, empty) = (inline(&[(b"a", b"1", 0), (b"b", b"", 0)]), inline(&[]));
        let root = made.push_leaf(&[
            (b"alarm", &empty, ELEMENT_IS_BUCKET),
            (b"lease", &full, ELEMENT_IS_BUCKET),
        ]);
        let reader = made.reader(root);
        assert_eq!(pairs(&reader, b"alarm"), []);
        let expected = [(b"a".to_vec(), b"1".to_vec()), (b"b".to_vec(), Vec::new())];
        assert_eq!(pairs(&reader, b"lease"), expected);
        let census = PageCensus { pages: 4, used: 4, free: 0, keys: 2, buckets: 2 };
        assert_eq!(reader.check().unwrap(), census);
    }
}

#[test]
fn truncated_or_branch_inline_bucket_is_rejected() {
    let whole = inline(&[(b"a", b"1", 0)]);
    let mut branch = whole.clone();
    branch[16 + 8] = Kind::Branch as u8;
    for value in [&whole[..15], &whole[..31], &whole[..40], &whole[..49], &branch] {
        let mut made = FileBuilder::new(4096);
        made.free(&[]);
        let root = made.push_leaf(&[(b"lease", value, ELEMENT_IS_BUCKET)]);
        let error = made.reader(root).check().unwrap_err().to_string();
        assert!(error.contains("page 3"), "{error}");
    }
}

#[test]
fn newer_meta_page_wins_in_either_position() {
    let mut made = FileBuilder::new(8192);
    made.free(&[]);
    let names: [&[u8]; 2] = [b"first", b"second"];
    let roots = names.map(|name| made.push_leaf(&[(name, &inline(&[]), ELEMENT_IS_BUCKET)]));
    for (transactions, newer) in [([7, 8], 1), ([8, 7], 0)] {
        let metas = [(transactions[0], roots[0]), (transactions[1], roots[1])];
        let mut file = made.file(metas);
        let reader = Reader::open(file.path()).unwrap();
        assert_eq!(reader.names().map(Result::unwrap).collect::<Vec<_>>(), [names[newer]]);
        // With the first meta page corrupt the page size is unknown, but the second is still found.
        std::io::Seek::rewind(file.as_file_mut()).unwrap();
        file.as_file().write_all(&[0; 100]).unwrap();
        let reader = Reader::open(file.path()).unwrap();
        assert_eq!(reader.names().map(Result::unwrap).collect::<Vec<_>>(), [names[1]]);
    }
}

#[test]
fn free_pages_are_counted_with_or_without_a_freelist() {
    let mut made = FileBuilder::new(4096);
    made.free(&[4, 5]);
    let root = made.push_leaf(&[]);
    made.push_leaf(&[(b"old", b"", 0)]);
    made.push_leaf(&[]);
    let census = PageCensus { pages: 6, used: 4, free: 2, keys: 0, buckets: 0 };
    assert_eq!(made.reader(root).check().unwrap(), census);

    made.freelist = None;
    let census = PageCensus { used: 3, free: 3, ..census };
    assert_eq!(made.reader(root).check().unwrap(), census);

    made.freelist = Some(PageId(2));
    made.push_leaf(&[]);
    let error = made.reader(root).check().unwrap_err().to_string();
    assert!(error.contains("page 6: page is neither reachable nor free"), "{error}");
}

#[test]
fn freelist_length_may_be_stored_in_its_first_element() {
    let mut made = FileBuilder::new(4096);
    let body: Vec<u8> = [2_u64, 4, 5].iter().flat_map(|number| number.to_le_bytes()).collect();
    made.push(Kind::Freelist, u16::MAX, &body);
    let root = made.push_leaf(&[]);
    made.push_leaf(&[]);
    made.push_leaf(&[]);
    assert_eq!(made.reader(root).check().unwrap().free, 2);
}

#[test]
fn invalid_freelist_is_rejected() {
    let cases: [(u16, &[u64], &str); 4] = [
        (1, &[99], "freelist contains invalid page 99"),
        (1, &[1], "freelist contains invalid page 1"),
        (2, &[4, 4], "page is in use twice"),
        (u16::MAX, &[u64::MAX], "freelist contains invalid page 0"),
    ];
    for (count, numbers, reason) in cases {
        let mut made = FileBuilder::new(4096);
        let body: Vec<u8> = numbers.iter().flat_map(|number| number.to_le_bytes()).collect();
        made.push(Kind::Freelist, count, &body);
        let root = made.push_leaf(&[]);
        made.push_leaf(&[]);
        let error = made.reader(root).check().unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn nested_buckets_are_checked_up_to_a_limit_and_not_read_as_values() {
    let nest = |made: &mut FileBuilder, depth: usize| {
        let mut inner = made.push_leaf(&[(b"key", b"value", 0)]);
        for _ in 0..depth {
            inner = made.push_leaf(&[(b"in", &bucket_at(inner), ELEMENT_IS_BUCKET)]);
        }
        inner
    };
    let mut made = FileBuilder::new(4096);
    made.free(&[]);
    let root = nest(&mut made, 3);
    let reader = made.reader(root);
    assert_eq!(reader.check().unwrap().buckets, 3);
    let mut bucket = reader.bucket(b"in").unwrap().unwrap();
    let error = bucket.next().unwrap().unwrap_err().to_string();
    assert!(error.contains("bucket \"in\" contains nested buckets"), "{error}");
    assert!(bucket.next().is_none());

    let mut deep = FileBuilder::new(4096);
    deep.free(&[]);
    let root = nest(&mut deep, 17);
    let error = deep.reader(root).check().unwrap_err().to_string();
    assert!(error.contains("nested deeper than 16"), "{error}");
}

#[test]
fn bucket_that_contains_itself_is_rejected() {
    let mut made = FileBuilder::new(4096);
    made.free(&[]);
    let root = made.push_leaf(&[(b"self", &bucket_at(PageId(3)), ELEMENT_IS_BUCKET)]);
    let error = made.reader(root).check().unwrap_err().to_string();
    assert!(error.contains("page 3: page is in use twice"), "{error}");
}
