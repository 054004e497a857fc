//! In-order traversal of one bucket's tree. Keys must strictly ascend, so no leaf is visited twice, and the depth is
//! bounded, so a malicious file cannot cause an endless walk. Elements must not overlap within a page, so each level
//! reads at most the size of the file.

use super::Reader;
use super::error::ReadError;
use super::run::PageSpan;
use super::window::Window;
use crate::format::{
    BUCKET_BYTES, BucketHeader, DEPTH_MAX, ELEMENT_IS_BUCKET, KEY_BYTES_MAX, Kind, PageId,
    VALUE_BYTES_MAX,
};

/// An item produced by the traversal.
pub(super) enum Step {
    /// A page and its overflow pages, reported before their contents.
    Pages { first: PageId, count: u64 },
    /// A key-value pair and the page that contains it.
    Entry { page: PageId, entry: Entry },
}

/// A pair in a leaf.
pub(super) struct Entry {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    pub is_bucket: bool,
}

/// Where the tree of a bucket is.
pub(super) enum Root {
    Page(PageId),
    /// An inline bucket: the ID of the containing page, and the embedded page.
    Inline(PageId, Vec<u8>),
}

impl Root {
    /// Parses the value of a bucket that is stored in `page`.
    pub fn from_value(
        reader: &Reader,
        page: PageId,
        mut value: Vec<u8>,
    ) -> Result<Self, ReadError> {
        let Some(header) = value.first_chunk::<BUCKET_BYTES>() else {
            return Err(reader.damaged(page, "a bucket is shorter than its header"));
        };
        Ok(match BucketHeader::from_bytes(header).root {
            Some(root) => Self::Page(root),
            None => Self::Inline(page, value.split_off(BUCKET_BYTES)),
        })
    }
}

/// The state of a tree walk, which keeps one page per level.
pub(super) struct Walk<'a> {
    reader: &'a Reader,
    window: Window<'a>,
    /// What to open next: the root, or a child.
    pending: Option<Root>,
    levels: Vec<Level>,
    /// The last key seen, in a leaf or in a branch.
    floor: Vec<u8>,
    /// `floor` came from a branch element, so the first key in that subtree may equal it.
    floor_is_childs: bool,
}

/// A page on the way from the root, and how far it has been read.
struct Level {
    run: PageSpan,
    next: u16,
    /// Where the data of the elements before `next` ends.
    end: u64,
}

impl<'a> Walk<'a> {
    pub fn new(reader: &'a Reader, root: Root) -> Self {
        Self {
            reader,
            window: Window::new(reader),
            pending: Some(root),
            levels: Vec::new(),
            floor: Vec::new(),
            floor_is_childs: false,
        }
    }

    /// The next step; `None` at the end of the bucket. Not to be called again after an error.
    pub fn step(&mut self) -> Result<Option<Step>, ReadError> {
        loop {
            if let Some(root) = self.pending.take() {
                return self.enter(root).map(Some);
            }
            let Some(level) = self.levels.last() else { return Ok(None) };
            if level.next == level.run.count {
                self.levels.pop();
            } else if level.run.kind == Kind::Leaf {
                return self.entry().map(Some);
            } else {
                self.descend()?;
            }
        }
    }

    fn enter(&mut self, root: Root) -> Result<Step, ReadError> {
        let run = match root {
            Root::Page(id) => PageSpan::open(&mut self.window, id)?,
            Root::Inline(id, page) => PageSpan::inline(self.reader, id, page)?,
        };
        let may_be_empty = self.levels.is_empty() && run.kind == Kind::Leaf;
        let wrong = match run.kind {
            Kind::Meta | Kind::Freelist => Some("page is neither branch nor leaf".to_owned()),
            Kind::Branch if run.pages == 0 => Some("an inline bucket has a branch page".to_owned()),
            _ if run.count == 0 && !may_be_empty => Some("page is empty".to_owned()),
            _ if self.levels.len() == DEPTH_MAX => {
                Some(format!("tree is deeper than {DEPTH_MAX} levels: its pages form a cycle"))
            }
            _ => None,
        };
        if let Some(reason) = wrong {
            return Err(self.reader.damaged(run.id, reason));
        }
        let step = Step::Pages { first: run.id, count: run.pages };
        let end = PageSpan::element_at(run.count);
        self.levels.push(Level { run, next: 0, end });
        Ok(step)
    }

    fn descend(&mut self) -> Result<(), ReadError> {
        let level = self.levels.last_mut().expect("the caller checked that a level exists");
        let element = level.run.branch_element(&mut self.window, level.next)?;
        let (key, _) = level.data(&mut self.window, element.position, element.key_bytes, 0)?;
        self.accept(&key, true)?;
        self.pending = Some(Root::Page(element.child));
        Ok(())
    }

    fn entry(&mut self) -> Result<Step, ReadError> {
        let level = self.levels.last_mut().expect("the caller checked that a level exists");
        let page = level.run.id;
        let element = level.run.leaf_element(&mut self.window, level.next)?;
        if element.flags & !ELEMENT_IS_BUCKET != 0 {
            let reason = format!("an element has unknown flags {:#x}", element.flags);
            return Err(self.reader.damaged(page, reason));
        }
        let (key, value) = level.data(
            &mut self.window,
            element.position,
            element.key_bytes,
            element.value_bytes,
        )?;
        self.accept(&key, false)?;
        let is_bucket = element.flags == ELEMENT_IS_BUCKET;
        Ok(Step::Entry { page, entry: Entry { key, value, is_bucket } })
    }

    /// Checks that `key` is in order after the previous key, and remembers it.
    fn accept(&mut self, key: &[u8], is_childs: bool) -> Result<(), ReadError> {
        let floor = self.floor.as_slice();
        if key < floor || (key == floor && !self.floor_is_childs) {
            let page = self.levels.last().expect("the key is in a page").run.id;
            return Err(self.reader.damaged(page, "keys are not in order"));
        }
        self.floor.clear();
        self.floor.extend_from_slice(key);
        self.floor_is_childs = is_childs;
        Ok(())
    }
}

impl Level {
    /// The key and the value of the next element.
    fn data(
        &mut self,
        window: &mut Window<'_>,
        position: u32,
        key_bytes: u32,
        value_bytes: u32,
    ) -> Result<(Vec<u8>, Vec<u8>), ReadError> {
        let reader = window.reader;
        if key_bytes as usize > KEY_BYTES_MAX || value_bytes as usize > VALUE_BYTES_MAX {
            return Err(reader.damaged(self.run.id, "an element exceeds the maximum size"));
        }
        let at = PageSpan::element_at(self.next) + u64::from(position);
        if at < self.end {
            return Err(reader.damaged(self.run.id, "elements overlap"));
        }
        let value_at = at + u64::from(key_bytes);
        let key = self.run.read(window, at, u64::from(key_bytes))?;
        let value = self.run.read(window, value_at, u64::from(value_bytes))?;
        self.end = value_at + u64::from(value_bytes);
        self.next += 1;
        Ok((key, value))
    }
}
