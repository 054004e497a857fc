//! The page-level output of a writer: numbers pages consecutively and appends them to the file.

use std::io::{self, BufWriter, Seek, SeekFrom, Write};

use crate::format::{HEADER_BYTES, Kind, META_PAGES, Meta, PAGE_BYTES, PageHeader, PageId};

/// Size of the write buffer, in bytes.
const BUFFER_BYTES: usize = 256 << 10;
/// The free list is the first page after the meta pages. It is empty, because the writer never frees a page.
const FREELIST: PageId = PageId(META_PAGES);

/// What a file's first pages say about all the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outline {
    root: PageId,
    pages: u64,
}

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
        self.write_omitting(kind, count, parts, 0)
    }

    /// As [`Self::write`], but numbers the pages as if `parts` were longer by `omitted_bytes`.
    pub fn write_omitting(
        &mut self,
        kind: Kind,
        count: usize,
        parts: &[&[u8]],
        omitted_bytes: usize,
    ) -> io::Result<PageId> {
        if self.failed {
            return Err(io::Error::other("an earlier write failed"));
        }
        let bytes =
            HEADER_BYTES + omitted_bytes + parts.iter().map(|part| part.len()).sum::<usize>();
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

    /// The outline of the file, if it ends here.
    pub fn outline(&self, root: PageId) -> Outline {
        Outline { root, pages: self.next.0 }
    }

    /// Writes the meta pages. Returns the sink, positioned at the end.
    pub fn finish(mut self, outline: Outline) -> io::Result<W> {
        self.sink.seek(SeekFrom::Start(0))?;
        self.sink.write_all(&outline.meta_pages())?;
        self.sink.seek(SeekFrom::Start(outline.size_bytes()))?;
        self.sink.into_inner().map_err(io::IntoInnerError::into_error)
    }
}

impl Outline {
    /// The size of the file.
    pub fn size_bytes(&self) -> u64 {
        self.pages * PAGE_BYTES as u64
    }

    /// The meta pages, with transaction IDs 0 and 1 as in a new bbolt file.
    pub(super) fn meta_pages(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for transaction in 0..META_PAGES {
            let meta = Meta {
                page_bytes: PAGE_BYTES as u32,
                root: self.root,
                freelist: Some(FREELIST),
                pages: self.pages,
                transaction,
            };
            let header =
                PageHeader { id: PageId(transaction), kind: Kind::Meta, count: 0, overflow: 0 };
            bytes.extend_from_slice(&header.to_bytes());
            bytes.extend_from_slice(&meta.to_bytes());
            bytes.resize(bytes.len().next_multiple_of(PAGE_BYTES), 0);
        }
        bytes
    }
}
