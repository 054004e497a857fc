//! What the configuration says about a member's identity and its cluster's first members.
//!
//! - [`mod@members`]: the IDs, peers and first membership of a cluster's initial members.
//! - [`mod@identity`]: which member an empty directory becomes.
//! - [`mod@name_check`]: whether a directory belongs to the configured member.

mod identity;
mod members;
mod name_check;

pub(crate) use identity::{
    check_listed, check_may_bootstrap, find_own_urls, listed_member_id, new_identity,
};
pub(crate) use members::{first_membership, initial_member_identity, initial_members_of, peers};
pub use name_check::check_name;
pub(crate) use name_check::respell_if_renamed;
