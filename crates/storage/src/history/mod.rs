//! The versions of all keys in append-only files, in revision order. The crate's DESIGN.md has the invariants, and
//! docs/design/formats/database.md the format.
//!
//! The layers, lowest first:
//!
//! | Modules | Hold |
//! |---|---|
//! | `error`, `options`, `catalogue`, `block`, `rows`, `selection` | plain values, encodings, and the cleaner's policy |
//! | `footer`, `index`, `read_ahead` | what is known of a file's rows without their values, on disk and in memory; its next bytes |
//! | `encoded`, `file` | rows as blocks, before they are in a file; one open file |
//! | `listed`, `file_writer`, `directory` | reading a file, writing one, and creating and removing them |
//! | `reader`, `rewrite` | reading all files; copying the live rows of some |
//! | `writer` | [`HistoryFiles`], with the cleaner |

mod block;
mod catalogue;
mod directory;
mod encoded;
mod error;
mod file;
mod file_writer;
mod footer;
mod index;
mod listed;
mod options;
mod read_ahead;
mod reader;
mod rewrite;
mod rows;
mod selection;
#[cfg(test)]
mod tests;
mod writer;

pub(crate) use block::stored_payload_bytes;
pub use catalogue::{Catalogue, CatalogueEntry, DeadRows};
pub(crate) use encoded::EncodedRows;
pub use error::HistoryFilesError;
pub use footer::RowSummary;
pub(crate) use listed::LiveBlock;
pub use options::HistoryOptions;
pub use reader::{HistoryReader, SharedHistory};
pub use rows::HistoryRow;
pub use writer::{CleanerMode, CleanerStatus, HistoryFiles};
