//! A page with its overflow pages, or the page embedded in an inline bucket's value.

use super::Reader;
use super::error::ReadError;
use super::window::Window;
use crate::format::{
    BranchElement, ELEMENT_BYTES, HEADER_BYTES, Kind, LeafElement, META_PAGES, PageHeader, PageId,
};

/// A page and its overflow pages. Only the first page is held in memory; the rest is read on demand.
pub(super) struct PageSpan {
    /// The page ID. For an inline bucket, the ID of the containing page, for error messages.
    pub id: PageId,
    pub kind: Kind,
    pub count: u16,
    /// The number of file pages that the span occupies; 0 when inline.
    pub pages: u64,
    head: Vec<u8>,
    /// Where in the file the run begins; unused when inline, all of it is in `head` then.
    start: u64,
    bytes: u64,
}

impl PageSpan {
    /// Reads the first page, and checks that its header has the expected ID and that the run lies within the file.
    pub fn open(window: &mut Window<'_>, id: PageId) -> Result<Self, ReadError> {
        let reader = window.reader;
        if !(META_PAGES..reader.meta.pages).contains(&id.0) {
            let reason = format!("page is outside the file's {} pages", reader.meta.pages);
            return Err(reader.damaged(id, reason));
        }
        let page_bytes = u64::from(reader.meta.page_bytes);
        let start = id.0 * page_bytes;
        let head = window.read(start, reader.meta.page_bytes as usize)?;
        let header = header(&head).map_err(|error| reader.damaged(id, error.to_string()))?;
        if header.id != id {
            return Err(reader.damaged(id, format!("header has page ID {}", header.id)));
        }
        let pages = u64::from(header.overflow) + 1;
        if pages > reader.meta.pages - id.0 {
            return Err(reader.damaged(id, "page extends past the end of the file"));
        }
        let (kind, count) = (header.kind, header.count);
        Ok(Self { id, kind, count, pages, head, start, bytes: pages * page_bytes })
    }

    /// Takes the page that follows the header of an inline bucket in the page `id`.
    pub fn inline(reader: &Reader, id: PageId, head: Vec<u8>) -> Result<Self, ReadError> {
        let header = header(&head).map_err(|error| reader.damaged(id, error.to_string()))?;
        let bytes = head.len() as u64;
        Ok(Self { id, kind: header.kind, count: header.count, pages: 0, head, start: 0, bytes })
    }

    /// Reads `bytes` bytes at offset `at`. Fails if the range extends past the run.
    pub fn read(&self, window: &mut Window<'_>, at: u64, bytes: u64) -> Result<Vec<u8>, ReadError> {
        let reader = window.reader;
        if at.checked_add(bytes).is_none_or(|end| end > self.bytes) {
            return Err(reader.damaged(self.id, "an element extends past the end of the page"));
        }
        let bytes = usize::try_from(bytes)
            .map_err(|_| reader.damaged(self.id, "an element is too long"))?;
        let inside = usize::try_from(at).ok().and_then(|at| self.head.get(at..)?.get(..bytes));
        match inside {
            Some(inside) => Ok(inside.to_vec()),
            None => window.read(self.start + at, bytes),
        }
    }

    pub fn leaf_element(
        &self,
        window: &mut Window<'_>,
        index: u16,
    ) -> Result<LeafElement, ReadError> {
        self.element(window, index).map(|bytes| LeafElement::from_bytes(&bytes))
    }

    pub fn branch_element(
        &self,
        window: &mut Window<'_>,
        index: u16,
    ) -> Result<BranchElement, ReadError> {
        self.element(window, index).map(|bytes| BranchElement::from_bytes(&bytes))
    }

    /// Offset of element `index` in the run. With `count` as the index, this is where element data may begin.
    pub fn element_at(index: u16) -> u64 {
        HEADER_BYTES as u64 + u64::from(index) * ELEMENT_BYTES as u64
    }

    fn element(
        &self,
        window: &mut Window<'_>,
        index: u16,
    ) -> Result<[u8; ELEMENT_BYTES], ReadError> {
        let at = Self::element_at(index);
        if let Some(bytes) = self.head.get(at as usize..).and_then(|rest| rest.first_chunk()) {
            return Ok(*bytes);
        }
        let bytes = self.read(window, at, ELEMENT_BYTES as u64)?;
        Ok(bytes.try_into().expect("the slice has the requested length"))
    }
}

/// Why a page header is invalid.
#[derive(Debug, thiserror::Error)]
enum HeaderError {
    #[error("page is shorter than its header")]
    Truncated,
    #[error("unknown page type {flags:#x}")]
    UnknownType { flags: u16 },
}

fn header(page: &[u8]) -> Result<PageHeader, HeaderError> {
    let bytes: &[u8; HEADER_BYTES] = page.first_chunk().ok_or(HeaderError::Truncated)?;
    PageHeader::from_bytes(bytes).map_err(|flags| HeaderError::UnknownType { flags })
}
