//! The byte layout of pages, elements and meta pages, as specified in docs/design/formats/bolt.md.

use std::fmt;

/// Longest key, and longest name of a bucket, bytes; bbolt's limit.
pub const KEY_BYTES_MAX: usize = 32_768;
/// Longest value, bytes; bbolt's limit.
pub const VALUE_BYTES_MAX: usize = (1 << 31) - 2;
/// Most levels of pages in one bucket. Branches have two children or more, so that no tree of fewer
/// than 2^63 pages is deeper.
pub const DEPTH_MAX: usize = 64;

/// Page size of the files this crate writes, bytes.
pub(crate) const PAGE_BYTES: usize = 4096;
/// Page sizes that are read, bytes; powers of two.
pub(crate) const PAGE_BYTES_READ: std::ops::RangeInclusive<u32> = 4096..=65_536;
/// Page header: ID, kind, number of elements, number of overflow pages.
pub(crate) const HEADER_BYTES: usize = 16;
/// An element of a leaf or of a branch.
pub(crate) const ELEMENT_BYTES: usize = 16;
/// Bucket header at the start of a bucket's value: root page, sequence.
pub(crate) const BUCKET_BYTES: usize = 16;
/// The contents of a meta page, after the page header.
pub(crate) const META_BYTES: usize = 64;
/// Pages 0 and 1 are metas.
pub(crate) const META_PAGES: u64 = 2;

/// Flag of a leaf's element whose value is a bucket.
pub(crate) const ELEMENT_IS_BUCKET: u32 = 1;
/// An element count in a free list's header which means that the real count is stored in the first element.
pub(crate) const COUNT_FOLLOWS: u16 = u16::MAX;

const MAGIC: u32 = 0xED0C_DAED;
const VERSION: u32 = 2;
/// Page number that says there is no free list in the file.
const NO_FREELIST: u64 = u64::MAX;

const _: () = assert!(HEADER_BYTES == 8 + 2 + 2 + 4);
const _: () = assert!(ELEMENT_BYTES == 4 + 4 + 4 + 4);
const _: () = assert!(META_BYTES == 4 * 4 + 2 * 8 + 2 * 8 + 8 + 8);
const _: () = assert!(DEPTH_MAX > 63);

/// Number of a page, counted from the start of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PageId(pub u64);

impl fmt::Display for PageId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

/// What a page holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub(crate) enum Kind {
    Branch = 0x01,
    Leaf = 0x02,
    Meta = 0x04,
    Freelist = 0x10,
}

impl Kind {
    fn from_flags(flags: u16) -> Option<Self> {
        [Self::Branch, Self::Leaf, Self::Meta, Self::Freelist]
            .into_iter()
            .find(|kind| *kind as u16 == flags)
    }
}

/// The header at the start of every page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PageHeader {
    pub id: PageId,
    pub kind: Kind,
    pub count: u16,
    /// The number of overflow pages that follow this page.
    pub overflow: u32,
}

impl PageHeader {
    pub fn to_bytes(self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[..8].copy_from_slice(&self.id.0.to_le_bytes());
        bytes[8..10].copy_from_slice(&(self.kind as u16).to_le_bytes());
        bytes[10..12].copy_from_slice(&self.count.to_le_bytes());
        bytes[12..].copy_from_slice(&self.overflow.to_le_bytes());
        bytes
    }

    /// Decodes a header. If the page kind is unknown, returns the flags as the error.
    pub fn from_bytes(bytes: &[u8; HEADER_BYTES]) -> Result<Self, u16> {
        let flags = u16_at(bytes, 8);
        Ok(Self {
            id: PageId(u64_at(bytes, 0)),
            kind: Kind::from_flags(flags).ok_or(flags)?,
            count: u16_at(bytes, 10),
            overflow: u32_at(bytes, 12),
        })
    }
}

/// A key and its value in a leaf.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeafElement {
    pub flags: u32,
    /// Where the key begins, counted from this element; the value follows the key.
    pub position: u32,
    pub key_bytes: u32,
    pub value_bytes: u32,
}

impl LeafElement {
    pub fn to_bytes(self) -> [u8; ELEMENT_BYTES] {
        let mut bytes = [0; ELEMENT_BYTES];
        bytes[..4].copy_from_slice(&self.flags.to_le_bytes());
        bytes[4..8].copy_from_slice(&self.position.to_le_bytes());
        bytes[8..12].copy_from_slice(&self.key_bytes.to_le_bytes());
        bytes[12..].copy_from_slice(&self.value_bytes.to_le_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8; ELEMENT_BYTES]) -> Self {
        Self {
            flags: u32_at(bytes, 0),
            position: u32_at(bytes, 4),
            key_bytes: u32_at(bytes, 8),
            value_bytes: u32_at(bytes, 12),
        }
    }
}

/// A child of a branch and the smallest key below it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BranchElement {
    /// Where the key begins, counted from this element.
    pub position: u32,
    pub key_bytes: u32,
    pub child: PageId,
}

impl BranchElement {
    pub fn to_bytes(self) -> [u8; ELEMENT_BYTES] {
        let mut bytes = [0; ELEMENT_BYTES];
        bytes[..4].copy_from_slice(&self.position.to_le_bytes());
        bytes[4..8].copy_from_slice(&self.key_bytes.to_le_bytes());
        bytes[8..].copy_from_slice(&self.child.0.to_le_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8; ELEMENT_BYTES]) -> Self {
        Self {
            position: u32_at(bytes, 0),
            key_bytes: u32_at(bytes, 4),
            child: PageId(u64_at(bytes, 8)),
        }
    }
}

/// The header at the start of a bucket's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BucketHeader {
    /// `None` for an inline bucket, whose only page follows this header in the value.
    pub root: Option<PageId>,
    /// A counter for the user of the bucket; etcd has no use for it.
    pub sequence: u64,
}

impl BucketHeader {
    pub fn to_bytes(self) -> [u8; BUCKET_BYTES] {
        let mut bytes = [0; BUCKET_BYTES];
        bytes[..8].copy_from_slice(&self.root.map_or(0, |root| root.0).to_le_bytes());
        bytes[8..].copy_from_slice(&self.sequence.to_le_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8; BUCKET_BYTES]) -> Self {
        let root = u64_at(bytes, 0);
        Self { root: (root != 0).then_some(PageId(root)), sequence: u64_at(bytes, 8) }
    }
}

/// A meta page: the location of the root bucket and the free list, as of one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Meta {
    pub page_bytes: u32,
    pub root: PageId,
    /// `None` if no free list is stored. All unreachable pages are then free.
    pub freelist: Option<PageId>,
    /// Pages in the file; the number of the next one.
    pub pages: u64,
    /// The transaction ID. Of the two meta pages, the one with the higher ID is current.
    pub transaction: u64,
}

impl Meta {
    pub fn to_bytes(self) -> [u8; META_BYTES] {
        let mut bytes = [0; META_BYTES];
        bytes[..4].copy_from_slice(&MAGIC.to_le_bytes());
        bytes[4..8].copy_from_slice(&VERSION.to_le_bytes());
        bytes[8..12].copy_from_slice(&self.page_bytes.to_le_bytes());
        bytes[16..24].copy_from_slice(&self.root.0.to_le_bytes());
        let freelist = self.freelist.map_or(NO_FREELIST, |page| page.0);
        bytes[32..40].copy_from_slice(&freelist.to_le_bytes());
        bytes[40..48].copy_from_slice(&self.pages.to_le_bytes());
        bytes[48..56].copy_from_slice(&self.transaction.to_le_bytes());
        let checksum = fnv64a(&bytes[..56]);
        bytes[56..].copy_from_slice(&checksum.to_le_bytes());
        bytes
    }

    /// Decodes a meta page.
    pub fn from_bytes(bytes: &[u8; META_BYTES]) -> Result<Self, MetaError> {
        if u32_at(bytes, 0) != MAGIC {
            return Err(MetaError::WrongMagic);
        }
        if u32_at(bytes, 4) != VERSION {
            return Err(MetaError::UnsupportedVersion { version: u32_at(bytes, 4) });
        }
        if u64_at(bytes, 56) != fnv64a(&bytes[..56]) {
            return Err(MetaError::ChecksumMismatch);
        }
        let freelist = u64_at(bytes, 32);
        Ok(Self {
            page_bytes: u32_at(bytes, 8),
            root: PageId(u64_at(bytes, 16)),
            freelist: (freelist != NO_FREELIST).then_some(PageId(freelist)),
            pages: u64_at(bytes, 40),
            transaction: u64_at(bytes, 48),
        })
    }
}

/// Why a meta page is invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MetaError {
    #[error("the file has only {file_bytes} bytes")]
    Truncated { file_bytes: u64 },
    #[error("wrong magic number")]
    WrongMagic,
    #[error("unsupported version {version} (expected {})", VERSION)]
    UnsupportedVersion { version: u32 },
    #[error("checksum mismatch")]
    ChecksumMismatch,
}

/// FNV-1a with 64 bits, the checksum of metas.
fn fnv64a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes(bytes[at..at + 2].try_into().expect("the slice has two bytes"))
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(bytes[at..at + 4].try_into().expect("the slice has four bytes"))
}

pub(crate) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("the slice has eight bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first meta of a database that etcd 3.4.23 wrote.
    const META_OF_ETCD: [u8; META_BYTES] = [
        0xed, 0xda, 0x0c, 0xed, 2, 0, 0, 0, 0, 0x10, 0, 0, 0, 0, 0, 0, //
        0x89, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, //
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xa9, 0, 0, 0, 0, 0, 0, 0, //
        0x32, 0, 0, 0, 0, 0, 0, 0, 0x01, 0x51, 0x9a, 0xa6, 0x5a, 0x62, 0xc9, 0x61,
    ];

    #[test]
    fn etcd_meta_page_round_trips() {
        let meta = Meta::from_bytes(&META_OF_ETCD).unwrap();
        let expected = Meta {
            page_bytes: 4096,
            root: PageId(0x89),
            freelist: None,
            pages: 0xa9,
            transaction: 0x32,
        };
        assert_eq!(meta, expected);
        assert_eq!(meta.to_bytes(), META_OF_ETCD);
    }

    #[test]
    fn every_bit_flip_in_a_meta_page_is_detected() {
        for bit in 0..META_BYTES * 8 {
            let mut bytes = META_OF_ETCD;
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(Meta::from_bytes(&bytes).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn headers_and_elements_round_trip() {
        let header = PageHeader { id: PageId(7), kind: Kind::Branch, count: 3, overflow: 9 };
        assert_eq!(PageHeader::from_bytes(&header.to_bytes()), Ok(header));
        let leaf = LeafElement { flags: 1, position: 2, key_bytes: 3, value_bytes: 4 };
        assert_eq!(LeafElement::from_bytes(&leaf.to_bytes()), leaf);
        let branch = BranchElement { position: 2, key_bytes: 3, child: PageId(1 << 40) };
        assert_eq!(BranchElement::from_bytes(&branch.to_bytes()), branch);
        for root in [None, Some(PageId(5))] {
            let bucket = BucketHeader { root, sequence: 6 };
            assert_eq!(BucketHeader::from_bytes(&bucket.to_bytes()), bucket);
        }
        assert_eq!(PageHeader::from_bytes(&[3; HEADER_BYTES]), Err(0x0303));
    }
}
