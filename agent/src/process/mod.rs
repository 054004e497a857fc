//! What is between this process and its machine: signals, systemd, locked memory, its user.

pub(crate) mod mlock;
pub(crate) mod signals;
pub(crate) mod systemd;
pub mod user;
