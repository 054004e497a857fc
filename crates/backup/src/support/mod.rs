//! File ownership, progress bars and printed sizes. Knows nothing of backups.

pub(crate) mod owner;
#[cfg(feature = "stores")]
pub mod progress;
pub(crate) mod size;
