//! State shared by all request handlers, in the order in which a request passes it.
//!
//! | Layer | Holds |
//! |---|---|
//! | [`model`] | What every layer shares: the replicated state, and a request's identity and result |
//! | [`identify`] | Who sends a request, and what that client may do: certificates, HTTP rules, tokens, passwords and permissions |
//! | [`admit`] | Whether a request may run now |
//! | [`execute`] | The state with which requests are executed: lease deadlines, and the watchers of both APIs |
//! | [`record`] | What a member keeps about its requests, its keys and its backups |
//! | [`handle`] | [`Member`], which builds those layers and calls them in that order |
//! | [`status`] | What a member reports about itself and its cluster |
//! | [`lifecycle`] | The state of the process, which outlives its member |
//!
//! A layer uses only those above it in this table, which `cargo xtask lint` checks.

pub mod admit;
pub mod execute;
pub mod handle;
pub mod identify;
pub mod lifecycle;
pub mod model;
pub mod record;
pub mod status;

pub use self::handle::{Call, Member, SNAPSHOTS_MAX, SharedComponents, V3Call, decode, unparsable};
