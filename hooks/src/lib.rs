//! The charm's hooks. Every hook runs [`reconcile()`].
//!
//! A layer imports only from those before it:
//!
//! | Layer | Holds |
//! |---|---|
//! | [`model`] | plain data: options, databags, stored state, statuses, limits, errors |
//! | [`machine`] | this machine and its member: files, systemd, the admin socket, relations, secrets |
//! | [`features`] | one folder for each concern; none imports another |
//! | [`reconcile`](mod@reconcile) | the order of the features, the rounds, publishing, the most urgent status |
//!
//! A hook must never delete data. The charm's program calls this crate, for hooks and for actions.

pub mod features;
pub mod machine;
pub mod model;
pub mod reconcile;
#[cfg(test)]
mod tests;

pub use machine::unit::Unit;
pub use model::error::Error;
pub use reconcile::{decide, observe, reconcile};
