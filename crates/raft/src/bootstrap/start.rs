//! The last part of a start: from a prepared data directory to a member's opened storage.
//!
//! - [`mod@error`]: why a member does not start.
//! - [`mod@initial_cluster`]: the IDs, peers and first membership of a cluster's initial members.
//! - [`mod@identity`]: which member an empty directory becomes.
//! - [`mod@name_check`]: whether a directory belongs to the configured member.
//! - [`mod@opened_storage`]: opening the log, the database and the store.

mod error;
mod identity;
mod initial_cluster;
mod name_check;
mod opened_storage;

pub use error::StartError;
pub(crate) use identity::{check_listed, check_may_bootstrap, find_own_urls, listed_member_id};
pub(crate) use initial_cluster::{initial_member_identity, initial_members_of, peers};
pub use name_check::check_name;
pub(crate) use opened_storage::OpenedStorage;
