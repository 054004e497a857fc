//! Locks the process's memory to prevent swapping.

use anyhow::Context;
use rustix::mm::{MlockAllFlags, mlockall};

/// From now on pages stay in memory once they are used. Pages that are only reserved are left
/// alone: the allocator reserves far more than it uses.
///
/// # Errors
/// When this process may not lock that much.
pub fn lock() -> anyhow::Result<()> {
    mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT).context(
        "--memory-mlock: cannot lock memory; raise the limit (LimitMEMLOCK=infinity in the systemd unit, or \
         ulimit -l) or remove the flag",
    )
}
