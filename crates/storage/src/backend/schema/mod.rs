//! The stored format (docs/design/formats/database.md): tables, checksums and digests, and the code that keeps them consistent.

pub(crate) mod auth;
pub(crate) mod catalogue;
pub(crate) mod checksum;
mod connection;
pub(crate) mod digest;
pub(crate) mod lease_checkpoints;
pub(crate) mod limits;
mod meta;
mod names;
pub(crate) mod table;
pub(crate) mod tables;
pub(crate) mod v2;

pub(crate) use connection::{
    BUSY_TIMEOUT, WAL_BYTES_KEPT, check_format, create, open_reader, open_unchanged, open_writer,
};
pub(crate) use meta::{meta, position, remove_meta, set_meta};
pub(crate) use names::{
    FORMAT_CURRENT, META_AUTH_ENABLED, META_CLUSTER_VERSION, META_COMPACTED, META_CURRENT,
    META_DOWNGRADE, META_LEASE_CLOCK, META_MEMBERSHIP, META_POSITION, kind_number, row_kind,
};
