//! What every layer shares: the replicated state, and a request's identity and result.

pub mod audit_event;
pub mod caller;
pub(crate) mod compaction_hashes;
pub mod core;
pub mod fault;
pub mod identity;
pub(crate) mod index_memory;
pub mod peer_request;
pub mod result;
pub mod state;
pub(crate) mod version;
pub mod write_trail;
