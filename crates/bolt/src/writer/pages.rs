//! The page-level output of a writer: numbers pages consecutively and appends them to the file.

use std::io::{self, BufWriter, Cursor, Seek, SeekFrom, Write};

use crate::format::{HEADER_BYTES, Kind, META_PAGES, Meta, PAGE_BYTES, PageHeader, PageId};

/// Size of the write buffer, in bytes.
const BUFFER_BYTES: usize = 256 << 10;
/// The free list is the first page after the meta pages. It is empty, because the writer never frees a page.
const FREELIST: PageId = PageId(META_PAGES);

/// Pages in the order of their numbers.
pub(super) struct Pages<W: Write + Seek> {
    sink: BufWriter<W>,
    next: PageId,
    /// A write failed, so the sink's position is unknown.
    failed: bool,
}

impl<W: Write + Seek> Pages<W> {
    /// Reserves space for the meta pages and writes the free list.
    pub fn new(mut sink: W) -> io::Result<Self> {
        sink.seek(SeekFrom::Start(0))?;
        let mut sink = BufWriter::with_capacity(BUFFER_BYTES, sink);
        for _ in 0..META_PAGES {
            sink.write_all(&[0; PAGE_BYTES])?;
        }
        let mut pages = Self { sink, next: FREELIST, failed: false };
        pages.write(Kind::Freelist, 0, &[])?;
        Ok(pages)
    }

    /// Writes a page of `count` elements, with as many further pages as `parts` need.
    pub fn write(&mut self, kind: Kind, count: usize, parts: &[&[u8]]) -> io::Result<PageId> {
        if self.failed {
            return Err(io::Error::other("an earlier write failed"));
        }
        let bytes = HEADER_BYTES + parts.iter().map(|part| part.len()).sum::<usize>();
        let pages = bytes.div_ceil(PAGE_BYTES);
        let header = PageHeader {
            id: self.next,
            kind,
            count: u16::try_from(count).expect("64 KiB hold fewer than 65,536 elements"),
            overflow: u32::try_from(pages - 1).expect("values are below 2 GiB"),
        };
        self.failed = true;
        self.sink.write_all(&header.to_bytes())?;
        parts.iter().try_for_each(|part| self.sink.write_all(part))?;
        self.sink.write_all(&[0; PAGE_BYTES][..pages * PAGE_BYTES - bytes])?;
        self.failed = false;
        self.next = PageId(header.id.0 + pages as u64);
        Ok(header.id)
    }

    /// Writes the meta pages with transaction IDs 0 and 1, as in a new bbolt file. Returns the sink, positioned at the
    /// end, and the file size.
    pub fn finish(mut self, root: PageId) -> io::Result<(W, u64)> {
        self.sink.seek(SeekFrom::Start(0))?;
        for transaction in 0..META_PAGES {
            let meta = Meta {
                page_bytes: PAGE_BYTES as u32,
                root,
                freelist: Some(FREELIST),
                pages: self.next.0,
                transaction,
            };
            let header =
                PageHeader { id: PageId(transaction), kind: Kind::Meta, count: 0, overflow: 0 };
            let mut page = [0; PAGE_BYTES];
            page[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
            let meta = meta.to_bytes();
            page[HEADER_BYTES..HEADER_BYTES + meta.len()].copy_from_slice(&meta);
            self.sink.write_all(&page)?;
        }
        let size_bytes = self.next.0 * PAGE_BYTES as u64;
        self.sink.seek(SeekFrom::Start(size_bytes))?;
        let sink = self.sink.into_inner().map_err(io::IntoInnerError::into_error)?;
        Ok((sink, size_bytes))
    }
}

impl Pages<Cursor<Box<[u8]>>> {
    /// Copies the pages into the empty `sink`, where further pages can follow.
    pub fn continue_in<W: Write + Seek>(&self, mut sink: W) -> io::Result<Pages<W>> {
        sink.seek(SeekFrom::Start(0))?;
        let mut sink = BufWriter::with_capacity(BUFFER_BYTES, sink);
        let memory = self.sink.get_ref();
        sink.write_all(&memory.get_ref()[..memory.position() as usize])?;
        sink.write_all(self.sink.buffer())?;
        Ok(Pages { sink, next: self.next, failed: self.failed })
    }
}
