//! The stored format (docs/design/formats/database.md): tables, checksums and digests, and the code that keeps them consistent.

pub(crate) mod auth;
pub(crate) mod checksum;
pub(crate) mod compressed;
mod connection;
pub(crate) mod digest;
mod format;
pub(crate) mod lease_checkpoints;
pub(crate) mod limits;
mod meta;
pub(crate) mod migration;
mod names;
pub(crate) mod rows;
pub(crate) mod summaries;
pub(crate) mod table;
pub(crate) mod tables;
pub(crate) mod v2;

pub(crate) use connection::{BUSY_TIMEOUT, WAL_BYTES_KEPT, create, open_reader, open_writer};
pub(crate) use meta::{meta, position, remove_meta, set_meta};
#[cfg(test)]
pub(crate) use names::KIND_PUT;
pub(crate) use names::{
    META_AUTH_ENABLED, META_CLUSTER_VERSION, META_COMPACTED, META_CURRENT, META_DOWNGRADE,
    META_MEMBERSHIP, META_POSITION, row_kind,
};
