//! The branch that is being filled, one per level of a tree.

use std::io::{self, Seek, Write};

use super::FILL_BYTES;
use super::pages::Pages;
use crate::format::{BranchElement, ELEMENT_BYTES, HEADER_BYTES, Kind, PAGE_BYTES, PageId};

/// Minimum children of a branch. With only one, bbolt would panic when a deletion makes it merge the child with a
/// sibling that does not exist.
const CHILDREN_MIN: usize = 2;

/// A page and the smallest key in or below it.
pub(super) struct Child {
    pub key: Vec<u8>,
    pub page: PageId,
}

/// The children of the next branch page, plus the first children of the page after it, which are held back so that the
/// last page also gets [`CHILDREN_MIN`].
#[derive(Default)]
pub(super) struct Branch {
    children: Vec<Child>,
}

impl Branch {
    /// Adds a child. Once a page is full and enough children remain for another, writes the page and returns it as a
    /// child for the level above.
    pub fn push<W: Write + Seek>(
        &mut self,
        child: Child,
        pages: &mut Pages<W>,
    ) -> io::Result<Option<Child>> {
        self.children.push(child);
        let fitting = self.fitting();
        if self.children.len() < fitting + CHILDREN_MIN {
            return Ok(None);
        }
        self.write(fitting, pages).map(Some)
    }

    /// The only child, if there is exactly one. It then needs no branch above it.
    pub fn only_child(&self) -> Option<PageId> {
        match self.children.as_slice() {
            [child] => Some(child.page),
            _ => None,
        }
    }

    /// Writes what is left, one page or two.
    pub fn finish<W: Write + Seek>(mut self, pages: &mut Pages<W>) -> io::Result<Vec<Child>> {
        let count = self.children.len();
        if page_bytes(&self.children) <= PAGE_BYTES || count < 2 * CHILDREN_MIN {
            return Ok(vec![self.write(count, pages)?]);
        }
        Ok(vec![self.write(count / 2, pages)?, self.write(count - count / 2, pages)?])
    }

    /// How many children fill a page; at least [`CHILDREN_MIN`], however long their keys are.
    fn fitting(&self) -> usize {
        let mut bytes = HEADER_BYTES;
        let fits = |child: &&Child| {
            bytes += ELEMENT_BYTES + child.key.len();
            bytes <= FILL_BYTES
        };
        self.children.iter().take_while(fits).count().max(CHILDREN_MIN)
    }

    fn write<W: Write + Seek>(&mut self, count: usize, pages: &mut Pages<W>) -> io::Result<Child> {
        let written = &self.children[..count];
        let (mut elements, mut keys) = (Vec::with_capacity(PAGE_BYTES), Vec::new());
        for (at, child) in written.iter().enumerate() {
            let position = (count - at) * ELEMENT_BYTES + keys.len();
            let element = BranchElement {
                position: u32::try_from(position).expect("a branch is far below 4 GiB"),
                key_bytes: u32::try_from(child.key.len()).expect("keys have at most 32 KiB"),
                child: child.page,
            };
            elements.extend_from_slice(&element.to_bytes());
            keys.extend_from_slice(&child.key);
        }
        let page = pages.write(Kind::Branch, count, &[&elements, &keys])?;
        let first = self.children.drain(..count).next().expect("a page has children");
        Ok(Child { key: first.key, page })
    }
}

fn page_bytes(children: &[Child]) -> usize {
    HEADER_BYTES + children.iter().map(|child| ELEMENT_BYTES + child.key.len()).sum::<usize>()
}
