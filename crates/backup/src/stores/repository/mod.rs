//! Lists, reads, writes and deletes single backups at a location, with their compression and encryption.

mod as_owner;
pub(crate) mod codec;
mod key_error;
pub(crate) mod keys;
pub(crate) mod read;
pub(crate) mod store;
pub(crate) mod write;
