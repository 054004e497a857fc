//! Full and incremental backups in a directory or a bucket: capture, schedule, retention and download
//! (docs/design/formats/backup-store.md). `quoratectl backup` is the caller.
//!
//! A backup refers to its parent by checksum, and objects are never modified. Writers therefore need no lock: two
//! concurrent writers create two branches, and each can be restored.

mod as_owner;
mod bucket;
mod capture;
mod catalog;
pub mod cluster;
mod directory;
mod download;
mod encoding;
mod entry;
mod error;
mod export;
mod head;
mod history;
mod keys;
mod listing;
mod manifest;
pub mod ownership;
mod provenance;
pub mod races;
mod read;
mod reservation;
pub mod retention;
mod runner;
mod samples;
mod scratch;
mod selection;
mod session;
mod spool;
mod store;
mod time;
mod timelines;
mod v2;
mod write;

pub use bucket::Access;
pub use capture::{Capture, Captured};
pub use catalog::Catalog;
pub use download::{Download, Downloaded};
pub use encoding::{Encoder, Encoding, EncodingChoice};
pub use entry::{Entry, Timeline};
pub use error::{Error, Problem, note};
pub use export::export;
pub use head::Head;
pub use keys::{Identities, Recipients};
pub use reservation::reserve;
pub use runner::{Policy, Runner};
pub use selection::Selection;
pub use session::Session;
pub use spool::replace;
pub use store::Store;
