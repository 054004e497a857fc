//! Operating system integration: signals, systemd, memory locking and the process's user.

pub(crate) mod mlock;
pub(crate) mod signals;
pub(crate) mod systemd;
pub mod user;
