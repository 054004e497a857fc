//! The Cluster service: lists and changes the membership.
//!
//! Headers of this service carry no revision, as in etcd.

mod add;
mod list;
mod promote;
mod remove;
mod update;
mod urls;

pub use add::{add, add_member};
pub use list::{list, member_message, members};
pub use promote::promote;
pub use remove::{remove, remove_member};
pub use update::{update, update_member};
