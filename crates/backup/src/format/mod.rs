//! Reads and writes snapshot files and incremental backups (docs/design/formats/backup.md).

pub(crate) mod free_space;
pub(crate) mod increment;
pub(crate) mod key_digest;
pub(crate) mod key_history;
pub(crate) mod read;
pub(crate) mod records;
pub(crate) mod source;
pub(crate) mod status;
pub(crate) mod v2;
pub(crate) mod write;
