//! The Auth service: users, roles, and logging in.
//!
//! Unlike in etcd, reads do not go through the log: a read index makes them linearizable.

mod authenticate;
mod change;
pub mod roles;
pub mod switch;
pub mod users;

pub use authenticate::authenticate;
