//! Stops a build for any system but Linux with one clear message, and replaces files durably on any of its file systems.
//! Also holds the TCP timeouts that all programs share, and reads the memory limit.
//!
//! Every crate that uses the operating system's interfaces depends on this crate, directly or not, so cargo compiles none
//! of them after this error. This crate must have no dependencies, so that cargo can compile it at once.

#[cfg(not(target_os = "linux"))]
compile_error!(
    "Quorate requires Linux. Build and run it on a Linux machine, or in a Linux VM or container (docs/guide/docker.md)."
);

pub mod disk;
pub mod files;
pub mod memory;
pub mod tcp;
