//! What is on disk: the raft log, the SQLite backend with the rows of the store, snapshots of it,
//! and the data directory that holds them.
//!
//! `raft` calls this crate; it calls nobody but `store`, whose [`store::History`] it provides. It
//! must never acknowledge what is not synced, repair what is damaged without saying so, or delete
//! what it cannot replace. Everything here blocks on I/O in threads of its own; the calls that an
//! asynchronous thread may make say so. Formats are drawn in docs/formats, decisions are in
//! DESIGN.md beside this crate.
//!
//! - [`Log`]: votes and entries, synced before they are acknowledged.
//! - [`Backend`]: rows, leases, alarms and the applied position, written behind the reply path.
//! - [`SnapshotReader`], [`SnapshotWriter`]: the state as a stream of logical records.
//! - [`Export`]: the state at one moment, row by row, to be written in another form.
//! - [`DataDir`]: lock, identity and the pinned incarnations of peers.
//! - [`StagedDir`], [`WholeDatabase`]: a data directory and a database made out of other data.

mod backend;
#[cfg(test)]
mod bit_flips;
mod data_dir;
mod export;
mod files;
#[cfg(test)]
mod kill;
mod log;
mod position;
#[cfg(test)]
mod sample;
mod snapshot;

pub use backend::{
    Backend, BackendError, BackendOptions, Batch, Batching, CommitObserver, DatabaseStanding,
    FailureObserver, FlushDone, Health, StoredState, WholeDatabase, WholeRow,
};
pub use data_dir::{
    ARCHIVES_KEPT, BootRecord, DataDir, DataDirError, DiskSpace, Identity, Incarnation,
    KnownCluster, Note, Past, PinMismatch, Replacement, StagedDir, Standing,
};
pub use export::{Export, ExportedAuth, ExportedRow};
pub use log::{
    Done, ENTRY_BYTES_MAX, Log, LogError, LogOptions, LogRecord, LogState, ShortOfRoom, StoredLog,
    SyncObserver,
};
pub use position::LogPosition;
pub use snapshot::{SnapshotReader, SnapshotWriter};
