//! The database: the store's rows and the applied position, written asynchronously to client responses.
//!
//! Each layer uses only those listed before it; `cargo xtask lint` checks that.
//!
//! | Layer | Holds |
//! |---|---|
//! | `error`, `sqlite` | errors, and the wrapper of SQLite's reads |
//! | `schema` | the tables, their checksums and digests, and how a connection is opened |
//! | `files`, `encoder` | the database files, and which one is active; compressing rows on all cores |
//! | `incoming` | a new database under temporary names |
//! | `read`, `conversion` | consistent views, and the scan that loads the store; the only reader of older formats |
//! | `state` | what the callers share with the writer thread: the queue and the health |
//! | `transaction` | how a batch becomes rows |
//! | `writer`, `builder` | the writer thread; filling a new database offline |
//! | `handle` | [`Backend`] |

mod builder;
mod conversion;
mod encoder;
mod error;
pub(crate) mod files;
mod handle;
pub(crate) mod incoming;
pub(crate) mod read;
pub(crate) mod schema;
mod sqlite;
pub(crate) mod state;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod transaction;
mod writer;

pub use builder::{DatabaseBuilder, DatabaseMetadata};
pub use encoder::BulkRow;
pub use error::BackendError;
pub use handle::Backend;
pub use handle::stored::StoredState;
pub use sqlite::{ForeignSqlite, prepare_sqlite};
pub use state::options::{BackendOptions, CommitObserver, FailureObserver};
pub use state::pending::{Batch, Batching, FlushDone};
pub use state::progress::WriterProgress;
pub use state::shared::Health;
