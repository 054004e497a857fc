//! Tracks free disk space. Some is reserved for operations that free space, because deletions and compactions write
//! too.

#[cfg(test)]
mod tests;

use std::sync::atomic::Ordering;
use std::time::Duration;

use host::Instant;
use host::files::free_bytes;

use super::{FULL_RETRY, Writer};
use crate::backend::error::BackendError;
use crate::backend::state::shared::{Health, RESERVE_BYTES_MIN};

/// How often `on_short` is called while disk space is low.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The result of the last check of free disk space.
#[derive(Default)]
pub(super) struct FreeSpace {
    /// The time of the next check. Set only while disk space is low.
    pub recheck_at: Option<Instant>,
    checked_at: Option<Instant>,
}

impl FreeSpace {
    /// Whether disk space is so low that only writes that free space should be accepted.
    pub fn is_short(&self) -> bool {
        self.recheck_at.is_some()
    }
}

impl Writer {
    /// Checks free disk space after a successful transaction.
    pub(super) fn check_free_space(&mut self) {
        let free_bytes = self.free_bytes();
        self.shared.free_space_bytes.store(free_bytes, Ordering::Relaxed);
        let margin_bytes = if self.free_space.is_short() { RESERVE_BYTES_MIN } else { 0 };
        if free_bytes < self.shared.reserve_bytes() + margin_bytes {
            return self.refuse_growth();
        }
        self.free_space.recheck_at = None;
        self.shared.set_health(Health::Good);
    }

    #[cfg(not(test))]
    fn free_bytes(&self) -> u64 {
        free_bytes(&self.shared.directory)
    }

    #[cfg(test)]
    fn free_bytes(&self) -> u64 {
        let told = self.shared.free_bytes.load(Ordering::Relaxed);
        told.min(free_bytes(&self.shared.directory))
    }

    /// Marks the disk as full and asks the caller to free space.
    pub(super) fn refuse_growth(&mut self) {
        let now = Instant::now();
        self.free_space.recheck_at = Some(now + FULL_RETRY);
        self.shared.set_health(Health::DiskFull);
        if self.free_space.checked_at.is_none_or(|asked| now >= asked + CHECK_INTERVAL) {
            self.free_space.checked_at = Some(now);
            if let Some(on_short) = &self.shared.on_short {
                on_short();
            }
        }
    }

    /// While disk space is low: truncates the write-ahead file, and checks again.
    pub(super) fn recheck_free_space_if_due(&mut self) -> Result<(), BackendError> {
        if self.free_space.recheck_at.is_some_and(|at| at <= Instant::now()) {
            self.shorten_log()?;
            self.check_free_space();
        }
        Ok(())
    }
}
