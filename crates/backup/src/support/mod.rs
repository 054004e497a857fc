//! File ownership, threads, progress bars and printed sizes. Knows nothing of backups.

pub(crate) mod owner;
pub(crate) mod parallel;
#[cfg(feature = "stores")]
pub mod progress;
pub(crate) mod size;
