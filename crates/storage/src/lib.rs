//! On-disk state: the raft log, the database with the store's rows, its snapshots, and the data directory.
//!
//! `raft` calls this crate, which depends only on `store` and implements [`store::History`]. It must never
//! acknowledge data that is not fsynced, repair damage silently, or delete data that it cannot replace. Everything
//! here blocks on I/O, in its own threads; calls that are safe on an async thread say so. Formats are in
//! docs/design/formats, and design decisions in this crate's DESIGN.md.
//!
//! - [`Log`]: votes and entries, synced before they are acknowledged.
//! - [`Backend`]: rows, leases, alarms and the applied position, written asynchronously to client responses.
//! - [`HistoryFiles`]: the backend's rows, in append-only files.
//! - [`SnapshotReader`], [`SnapshotWriter`]: the state as a stream of logical records.
//! - [`Export`]: the state at one moment, row by row, to be written in another form.
//! - [`DataDir`]: lock, identity and the pinned incarnations of peers.
//! - [`StagedDir`], [`DatabaseBuilder`]: a data directory and a database built from imported or restored data.
//!
//! The layers, lowest first: `checksum`, `compression` and `position`; `log` and `history`; `backend`; then `snapshot`, `export` and
//! `data_dir`. `history`, `backend` and `data_dir` list their own layers. `cargo xtask lint` checks that no module uses a higher layer.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests run on the real host"))]

/// The remedy for data that cannot be used. An error cannot know whether the data is the last copy.
const REPLACE_IF_QUORUM: &str = "if the other members have a quorum, replace this member (remove it, then add it again with \
    an empty data directory); otherwise keep its files and see docs/guide/recovery.md";

mod backend;
#[cfg(test)]
mod bit_flips;
mod checksum;
mod compression;
mod data_dir;
mod export;
#[cfg(test)]
mod faulty_files;
mod history;
#[cfg(test)]
mod kill;
mod log;
mod position;
#[cfg(test)]
mod sample;
mod snapshot;

pub use backend::{
    Backend, BackendError, BackendOptions, Batch, Batching, BulkRow, CommitObserver,
    DatabaseBuilder, DatabaseMetadata, FailureObserver, FlushDone, ForeignSqlite, Health,
    StoredState, WriterProgress, prepare_sqlite,
};
pub use data_dir::{
    ARCHIVES_KEPT, ArchivedMember, BootRecord, DataDir, DataDirError, DiskSpace, Identity,
    Incarnation, KnownCluster, MARKER_TITLE, MembershipStatus, Note, PinMismatch, PriorMembership,
    Replacement, StagedDir, UnsharedWrites,
};
pub use export::{Export, ExportedAuth, ExportedRow};
pub use history::{
    Catalogue, CatalogueEntry, CleanerMode, CleanerStatus, DeadRows, HistoryFiles,
    HistoryFilesError, HistoryOptions, HistoryReader, HistoryRow, RowSummary, SharedHistory,
};
pub use log::{
    Done, ENTRY_BYTES_MAX, Log, LogError, LogOptions, LogRecord, LogState, LowSpaceObserver,
    StoredLog, SyncObserver,
};
pub use position::LogPosition;
pub use snapshot::{SnapshotReader, SnapshotWriter};
