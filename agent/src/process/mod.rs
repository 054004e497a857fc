//! Operating system integration: signals, systemd, the allocator, memory locking and the process's user.

pub mod allocator;
pub(crate) mod mlock;
pub(crate) mod quoratectl;
pub(crate) mod signals;
pub(crate) mod systemd;
pub mod user;
