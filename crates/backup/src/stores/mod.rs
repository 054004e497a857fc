//! Full and incremental backups in a directory or a bucket: capture, schedule, retention and download
//! (docs/design/formats/backup-store.md). `quoratectl backup` is the caller.
//!
//! A backup refers to its parent by checksum, and objects are never modified. Writers therefore need no lock: two
//! concurrent writers create two branches, and each can be restored.
//!
//! Layers, lowest first: `error`; `location` and `catalog`; `repository`; `jobs`.

mod catalog;
mod error;
mod jobs;
mod location;
mod repository;

pub use catalog::Catalog;
pub use catalog::encoding::Encoding;
pub use catalog::entry::{Entry, Timeline};
pub use catalog::head::Head;
pub use catalog::selection::Selection;
pub use catalog::time::parse_ms as parse_time_ms;
pub use error::{Error, Problem, SpaceShortage, note};
pub use jobs::capture::{Capture, Captured};
pub use jobs::download::{Download, Downloaded};
pub use jobs::export::export;
pub use jobs::reservation::reserve;
pub use jobs::runner::{Policy, Runner};
pub use jobs::schedule::Schedule;
pub use jobs::session::Session;
pub use jobs::space_guard::SpaceGuard;
pub use jobs::spool::replace;
pub use jobs::{cluster, ownership, races, retention};
pub use location::bucket::Access;
pub use location::disk::Headroom;
pub use repository::codec::{Encoder, EncodingChoice};
pub use repository::keys::{Identities, Recipients};
pub use repository::store::Store;
