//! The database: the store's rows and the applied position, written asynchronously to client responses.
//!
//! Each layer uses only those listed before it; `cargo xtask lint` checks that.
//!
//! | Layer | Holds |
//! |---|---|
//! | `error`, `sqlite`, `write_behind` | errors, the wrappers of SQLite's system calls, and background fsyncs |
//! | `schema` | the tables, their checksums and digests, and how a connection is opened |
//! | `files` | the database files, and which one is active |
//! | `read` | the read connections, and the scan that loads the store |
//! | `state` | what the callers share with the writer thread: the queue, the row holds and the health |
//! | `transaction` | how a batch becomes rows |
//! | `writer`, `builder` | the writer thread; filling a new database offline |
//! | `handle` | [`Backend`] |

mod builder;
mod error;
pub(crate) mod files;
mod handle;
pub(crate) mod read;
pub(crate) mod schema;
mod sqlite;
pub(crate) mod state;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod transaction;
pub(crate) mod write_behind;
mod writer;

pub use builder::{DatabaseBuilder, DatabaseMetadata};
pub use error::BackendError;
pub use handle::Backend;
pub use handle::stored::StoredState;
pub use schema::rows::BulkRow;
pub use sqlite::{ForeignSqlite, prepare_sqlite};
pub use state::holds::{RemovalPermit, RowHold};
pub use state::options::{BackendOptions, CommitObserver, FailureObserver};
pub use state::pending::{Batch, Batching, FlushDone};
pub use state::progress::WriterProgress;
pub use state::shared::Health;
