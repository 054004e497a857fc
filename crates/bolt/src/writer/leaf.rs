//! The leaf that is being filled.

use std::io::{self, Seek, Write};

use super::FILL_BYTES;
use super::pages::Pages;
use super::value::Value;
use crate::format::{ELEMENT_BYTES, HEADER_BYTES, Kind, LeafElement, PAGE_BYTES, PageId};

/// The most that a leaf with several pairs takes, with its overflow pages.
const SHARED_BYTES_MAX: usize = 16 * PAGE_BYTES;

/// Pairs that go into the next page.
#[derive(Default)]
pub(super) struct Leaf {
    /// Lengths of keys and values.
    lengths: Vec<(u32, u32)>,
    /// The keys and values, concatenated.
    data: Vec<u8>,
    /// What `data` lacks of the values.
    omitted_bytes: usize,
}

impl Leaf {
    pub fn is_empty(&self) -> bool {
        self.lengths.is_empty()
    }

    /// Whether the pair goes into this leaf. A leaf grows into overflow pages rather than leave much of its last page
    /// empty: with one leaf each, values of 4 KiB would take twice their size.
    pub fn fits(&self, key: &[u8], value: Value<'_>) -> bool {
        let data_bytes = self.data.len() + self.omitted_bytes;
        let used = HEADER_BYTES + self.lengths.len() * ELEMENT_BYTES + data_bytes;
        let needed = used + ELEMENT_BYTES + key.len() + value.len();
        let allocated = used.next_multiple_of(PAGE_BYTES);
        let is_wasteful = allocated - used > (allocated / 8).max(PAGE_BYTES / 4);
        needed <= FILL_BYTES || (is_wasteful && needed <= SHARED_BYTES_MAX)
    }

    pub fn push(&mut self, key: &[u8], value: Value<'_>) {
        self.lengths.push(lengths(key, value));
        self.data.extend_from_slice(key);
        self.data.extend_from_slice(value.bytes);
        self.omitted_bytes += value.omitted_bytes;
    }

    /// The first key, of a leaf that is not empty.
    pub fn first_key(&self) -> Vec<u8> {
        self.data[..self.lengths[0].0 as usize].to_vec()
    }

    /// Writes the buffered pairs as a page and clears the buffer.
    pub fn write<W: Write + Seek>(
        &mut self,
        pages: &mut Pages<W>,
        flags: u32,
    ) -> io::Result<PageId> {
        let elements = elements(&self.lengths, flags);
        let omitted_bytes = std::mem::take(&mut self.omitted_bytes);
        let parts = [&elements[..], &self.data];
        let page = pages.write_omitting(Kind::Leaf, self.lengths.len(), &parts, omitted_bytes)?;
        self.lengths.clear();
        self.data.clear();
        Ok(page)
    }
}

/// Writes a pair that is too large to share a page as its own leaf, without copying it.
pub(super) fn write_alone<W: Write + Seek>(
    pages: &mut Pages<W>,
    flags: u32,
    key: &[u8],
    value: Value<'_>,
) -> io::Result<PageId> {
    let elements = elements(&[lengths(key, value)], flags);
    pages.write_omitting(Kind::Leaf, 1, &[&elements, key, value.bytes], value.omitted_bytes)
}

fn lengths(key: &[u8], value: Value<'_>) -> (u32, u32) {
    let short = |bytes: usize| u32::try_from(bytes).expect("the caller checked the length");
    (short(key.len()), short(value.len()))
}

fn elements(lengths: &[(u32, u32)], flags: u32) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(PAGE_BYTES);
    let mut position = (lengths.len() * ELEMENT_BYTES) as u32;
    for (key_bytes, value_bytes) in lengths.iter().copied() {
        let element = LeafElement { flags, position, key_bytes, value_bytes };
        bytes.extend_from_slice(&element.to_bytes());
        position += key_bytes + value_bytes;
        position -= ELEMENT_BYTES as u32;
    }
    bytes
}
