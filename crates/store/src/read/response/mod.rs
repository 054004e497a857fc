//! The key-value pairs in the responses of transactions, deletions and puts.
//!
//! A request of a few bytes can return the whole store many times over, so applying a command
//! copies pairs only up to a small limit, and none when no client waits on this member. Beyond the
//! limit the response is [`Deferred`]: it refers to its rows and is encoded while it is sent.
//! Nothing in this module affects what a command changes.

mod collector;
mod pieces;
mod rows;

pub(crate) use collector::Collector;
pub use collector::Delivery;
pub use pieces::{Deferred, ResponsePieces};
pub(crate) use rows::RowList;
