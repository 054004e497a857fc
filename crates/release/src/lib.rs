//! Fetch, verify, unpack, switch and roll back a release of the agent.
//!
//! The crate has two parts. [`Releases`] manages one unit's directory of unpacked releases: the current and the
//! previous one, switching, rollback and pruning. It is synchronous, small and uses no network, so hooks can call it.
//! [`fetch()`] gets a release over HTTP or HTTPS or from a file, verifies its checksum and unpacks it into such a
//! directory. Only [`command`] calls it, in a separate process that a hook can terminate.
//!
//! The crate must never leave a half-written release under a name that [`Releases`] would list, write outside the given
//! directory, switch to a release that does not exist, or unpack data with an unverified checksum (unless explicitly
//! allowed for a local file).
//!
//! Called by the charm's program: by its hooks and actions (`Releases`), and as
//! `quorate-charm release` (everything).
//!
//! - [`ReleaseId`], [`Release`], [`Releases`], [`ReleaseError`]: the releases directory
//! - [`Sum`]: a SHA-1, SHA-256 or SHA-512 checksum, distinguished by length
//! - [`archive`]: which archives are unpacked and which are rejected
//! - [`fetch`](mod@fetch): the download, its limits and its progress reports
//! - [`digest`]: detects changed builds
//! - [`command`]: the command-line interface

pub mod archive;
mod command;
mod command_line;
pub mod digest;
mod error;
pub mod fetch;
mod id;
mod releases;
mod sum;
mod written;

pub use command::command;
pub use error::ReleaseError;
pub use fetch::{FetchError, fetch};
pub use id::ReleaseId;
pub use releases::{Lock, Release, Releases, Switched};
pub use sum::{Sum, SumError};

/// Name of the agent's executable inside a release.
pub const EXECUTABLE: &str = "quorate";
