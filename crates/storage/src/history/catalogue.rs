//! The list of files that the caller commits with its position. Bytes and files that it does not list do not count.

use std::sync::Arc;

use store::Revision;

const FILE_SUFFIX: &str = ".rows";

/// The history at one moment. The default is an empty history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalogue {
    /// Rises with each catalogue of one history.
    pub sequence: u64,
    /// The files in revision order, which is not the order of their numbers.
    pub files: Vec<CatalogueEntry>,
}

/// One file. Comparing two entries is cheap if they share their dead rows, so a commit can write only the changed entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CatalogueEntry {
    /// The number in the file's name and in its checksums.
    pub number: u64,
    /// The revision of the first row, dead or not.
    pub first: Revision,
    /// The revision of the last row, dead or not.
    pub last: Revision,
    /// The length of the blocks of rows, with which the file begins.
    pub rows_bytes: u64,
    /// The length of the footer that follows them; 0 if the file is not sealed.
    pub footer_bytes: u64,
    /// The rows that compaction has marked.
    pub dead: DeadRows,
}

/// A set of rows of one file. Cloning shares it until one of the clones changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeadRows(Arc<Vec<u8>>);

impl CatalogueEntry {
    /// The file's name in the history's directory.
    pub fn file_name(&self) -> String {
        file_name(self.number)
    }

    /// The length of the rows and the footer. The file may be longer.
    pub fn bytes(&self) -> u64 {
        self.rows_bytes.saturating_add(self.footer_bytes)
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.footer_bytes > 0
    }
}

impl DeadRows {
    /// The inverse of [`Self::as_bytes`].
    pub fn from_bytes(bitmap: Vec<u8>) -> Self {
        Self(Arc::new(bitmap))
    }

    /// A bitmap in which bit `n % 8` of byte `n / 8` is the file's row `n`. Rows after its end are live.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    pub(super) fn contains(&self, row: usize) -> bool {
        self.0.get(row / 8).is_some_and(|byte| byte & (1 << (row % 8)) != 0)
    }

    pub(super) fn insert(&mut self, row: usize) {
        let bitmap = Arc::make_mut(&mut self.0);
        if bitmap.len() <= row / 8 {
            bitmap.resize(row / 8 + 1, 0);
        }
        bitmap[row / 8] |= 1 << (row % 8);
    }

    pub(super) fn count(&self) -> usize {
        self.0.iter().map(|byte| byte.count_ones() as usize).sum()
    }
}

pub(super) fn file_name(number: u64) -> String {
    format!("{number:010}{FILE_SUFFIX}")
}

/// The number in a name that [`file_name`] returns; `None` for any other name.
pub(super) fn file_number(name: &str) -> Option<u64> {
    let number = name.strip_suffix(FILE_SUFFIX)?.parse().ok()?;
    (file_name(number) == name).then_some(number)
}
