//! Consistency check: every page must be either in use or free, exactly once.

use super::Reader;
use super::error::ReadError;
use super::run::PageSpan;
use super::walk::{Root, Step, Walk};
use super::window::Window;
use crate::format::{COUNT_FOLLOWS, HEADER_BYTES, Kind, META_PAGES, PageId, u64_at};

/// Maximum nesting depth of buckets. etcd's are never nested.
const NESTING_MAX: usize = 16;
/// Size of one page number in the free list.
const FREE_BYTES: u64 = 8;

/// How the pages of a file are used, overflow pages included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCensus {
    /// Pages in the file, the two metas included.
    pub pages: u64,
    /// Pages that metas, buckets and the free list take.
    pub used: u64,
    /// Pages that are free.
    pub free: u64,
    /// Pairs in all buckets.
    pub keys: u64,
    /// Buckets, nested ones too.
    pub buckets: u64,
}

/// A check under way: one bit per page, and the count so far.
struct Check<'a> {
    reader: &'a Reader,
    visited: Vec<u64>,
    census: PageCensus,
    visit: &'a mut dyn FnMut(&[u8], &[u8]),
}

pub(super) fn check(
    reader: &Reader,
    visit: &mut dyn FnMut(&[u8], &[u8]),
) -> Result<PageCensus, ReadError> {
    let pages = reader.meta.pages;
    let words =
        usize::try_from(pages.div_ceil(64)).expect("the page count is bounded by the file size");
    let census = PageCensus { pages, ..PageCensus::default() };
    let mut check = Check { reader, visited: vec![0; words], census, visit };
    check.mark_visited(PageId(0), META_PAGES)?;
    check.bucket(Root::Page(reader.meta.root), 0)?;
    let free = check.freelist()?;
    check.census.used = check.count_visited() - free.unwrap_or(0);
    match (free, check.first_unvisited()) {
        (Some(free), None) => check.census.free = free,
        // Without a free list, all unreachable pages are free.
        (None, _) => check.census.free = pages - check.census.used,
        (Some(_), Some(page)) => {
            return Err(reader.damaged(page, "page is neither reachable nor free"));
        }
    }
    Ok(check.census)
}

impl Check<'_> {
    fn mark_visited(&mut self, first: PageId, count: u64) -> Result<(), ReadError> {
        for page in first.0..first.0 + count {
            let (word, bit) = ((page / 64) as usize, 1 << (page % 64));
            if self.visited[word] & bit != 0 {
                return Err(self.reader.damaged(PageId(page), "page is in use twice"));
            }
            self.visited[word] |= bit;
        }
        Ok(())
    }

    fn bucket(&mut self, root: Root, depth: usize) -> Result<(), ReadError> {
        let mut walk = Walk::new(self.reader, root);
        while let Some(step) = walk.step()? {
            let (page, entry) = match step {
                Step::Pages { first, count } => {
                    self.mark_visited(first, count)?;
                    continue;
                }
                Step::Entry { page, entry } => (page, entry),
            };
            if depth <= 1 {
                (self.visit)(&entry.key, if entry.is_bucket { &[] } else { &entry.value });
            }
            if !entry.is_bucket {
                self.census.keys += 1;
                continue;
            }
            if depth == NESTING_MAX {
                let reason = format!("buckets are nested deeper than {NESTING_MAX}");
                return Err(self.reader.damaged(page, reason));
            }
            self.census.buckets += 1;
            let root = Root::from_value(self.reader, page, entry.value)?;
            self.bucket(root, depth + 1)?;
        }
        Ok(())
    }

    /// Marks the free list's own pages and the pages it lists as visited. Returns the number of free pages, or `None`
    /// if there is no free list.
    fn freelist(&mut self) -> Result<Option<u64>, ReadError> {
        let Some(id) = self.reader.meta.freelist else { return Ok(None) };
        let window = &mut Window::new(self.reader);
        let run = PageSpan::open(window, id)?;
        if run.kind != Kind::Freelist {
            return Err(self.reader.damaged(id, "expected a freelist page"));
        }
        self.mark_visited(id, run.pages)?;
        let mut at = HEADER_BYTES as u64;
        let mut count = u64::from(run.count);
        if run.count == COUNT_FOLLOWS {
            count = u64_at(&run.read(window, at, FREE_BYTES)?, 0);
            at += FREE_BYTES;
        }
        for _ in 0..count {
            let page = PageId(u64_at(&run.read(window, at, FREE_BYTES)?, 0));
            if !(META_PAGES..self.reader.meta.pages).contains(&page.0) {
                return Err(self
                    .reader
                    .damaged(id, format!("freelist contains invalid page {page}")));
            }
            self.mark_visited(page, 1)?;
            at += FREE_BYTES;
        }
        Ok(Some(count))
    }

    fn count_visited(&self) -> u64 {
        self.visited.iter().map(|word| u64::from(word.count_ones())).sum()
    }

    fn first_unvisited(&self) -> Option<PageId> {
        let word = self.visited.iter().position(|word| *word != u64::MAX)?;
        let page = word as u64 * 64 + u64::from(self.visited[word].trailing_ones());
        (page < self.census.pages).then_some(PageId(page))
    }
}
