//! What the services of a machine share.

use super::mounts::Mounts;

/// The machine state that services see.
#[derive(Debug)]
pub(super) struct Host {
    /// The machine's only address.
    pub address: String,
    /// The machine's mounts.
    pub mounts: Mounts,
}
