//! Full and incremental backups in a directory or a bucket: capture, schedule, retention and download
//! (docs/formats/backup-store.md). `quoratectl backup` is the caller.
//!
//! A backup refers to its parent by checksum, and objects are never modified. Writers therefore need no lock: two
//! concurrent writers create two branches, and each can be restored.

mod capture;
mod catalog;
pub mod cluster;
mod download;
mod entry;
mod error;
mod head;
mod history;
mod manifest;
pub mod ownership;
mod provenance;
pub mod races;
mod reservation;
pub mod retention;
mod runner;
mod s3;
mod samples;
mod scratch;
mod selection;
mod session;
mod spool;
mod store;
mod time;
mod timelines;
mod v2;

pub use capture::{Capture, Captured};
pub use catalog::Catalog;
pub use download::{Download, Downloaded};
pub use entry::{Entry, Timeline};
pub use error::{Error, note};
pub use head::Head;
pub use reservation::reserve;
pub use runner::{Policy, Runner};
pub use selection::Selection;
pub use session::Session;
pub use spool::replace;
pub use store::Store;
