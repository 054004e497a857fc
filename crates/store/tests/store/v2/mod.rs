//! The tree of the v2 API.

mod model;
mod properties;
mod recorded;
mod test_tree;
mod watches;
