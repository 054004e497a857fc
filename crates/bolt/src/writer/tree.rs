//! The tree of one bucket, built from its leaves upwards while they are written.

use std::io::{self, Seek, Write};

use super::branch::{Branch, Child};
use super::leaf::{self, Leaf};
use super::pages::Pages;
use super::value::Value;
use crate::format::{DEPTH_MAX, PageId};

/// One leaf and, for each level above, one branch and the children that wait for the next. A branch
/// holds less than two pages, or, when keys are long, four keys.
pub(super) struct Tree {
    /// Flags of the elements in leaves.
    flags: u32,
    leaf: Leaf,
    /// From the one above the leaves to the root.
    branches: Vec<Branch>,
}

impl Tree {
    pub fn new(flags: u32) -> Self {
        Self { flags, leaf: Leaf::default(), branches: Vec::new() }
    }

    /// Adds a pair. The caller has checked the key order.
    pub fn put<W: Write + Seek>(
        &mut self,
        key: &[u8],
        value: Value<'_>,
        pages: &mut Pages<W>,
    ) -> io::Result<()> {
        if !self.leaf.is_empty() && !self.leaf.fits(key, value) {
            self.write_leaf(pages)?;
        }
        if self.leaf.fits(key, value) {
            self.leaf.push(key, value);
            return Ok(());
        }
        let page = leaf::write_alone(pages, self.flags, key, value)?;
        self.add(Child { key: key.to_vec(), page }, 0, pages)
    }

    /// Writes the remaining pages and returns the root. An empty bucket gets an empty leaf.
    pub fn finish<W: Write + Seek>(mut self, pages: &mut Pages<W>) -> io::Result<PageId> {
        if self.branches.is_empty() {
            // The whole bucket fits in one leaf.
            return self.leaf.write(pages, self.flags);
        }
        if !self.leaf.is_empty() {
            self.write_leaf(pages)?;
        }
        for level in 0..DEPTH_MAX {
            let is_top = level + 1 == self.branches.len();
            if let Some(root) = self.branches[level].only_child()
                && is_top
            {
                return Ok(root);
            }
            let branch = std::mem::take(&mut self.branches[level]);
            for child in branch.finish(pages)? {
                self.add(child, level + 1, pages)?;
            }
        }
        unreachable!("each level has at most half as many pages as the one below")
    }

    fn write_leaf<W: Write + Seek>(&mut self, pages: &mut Pages<W>) -> io::Result<()> {
        let key = self.leaf.first_key();
        let page = self.leaf.write(pages, self.flags)?;
        self.add(Child { key, page }, 0, pages)
    }

    /// Adds a page to the branch of that level, and full branches to those above.
    fn add<W: Write + Seek>(
        &mut self,
        child: Child,
        level: usize,
        pages: &mut Pages<W>,
    ) -> io::Result<()> {
        let mut carried = Some(child);
        for level in level..DEPTH_MAX {
            let Some(child) = carried else { return Ok(()) };
            if level == self.branches.len() {
                self.branches.push(Branch::default());
            }
            carried = self.branches[level].push(child, pages)?;
        }
        unreachable!("each level has at most half as many pages as the one below")
    }
}
