//! The tree of the v2 API: its nodes, its recent events, and the writes and listings on them.

mod digest;
mod history;
mod listing;
mod prefixes;
mod rebuild;
mod tree;
mod write;

pub use listing::Listing;
pub use tree::Tree;
