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
use crate::backend::state::pending::{Batch, weight_of};
use crate::backend::state::shared::{Health, RESERVE_BYTES_MIN};

/// A transaction uses at most this fraction of the free space.
const LOG_DIVISOR: u64 = 8;
/// How often `on_short` is called while disk space is low.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The result of the last check of free disk space.
pub(super) struct FreeSpace {
    free_bytes: u64,
    /// The time of the next check. Set only while disk space is low.
    pub recheck_at: Option<Instant>,
    checked_at: Option<Instant>,
}

impl Default for FreeSpace {
    fn default() -> Self {
        Self { free_bytes: u64::MAX, recheck_at: None, checked_at: None }
    }
}

impl FreeSpace {
    /// Whether disk space is so low that only writes that free space should be accepted.
    pub fn is_short(&self) -> bool {
        self.recheck_at.is_some()
    }

    /// How many batches go into one transaction, so that free space is checked again in time. Only one if space is
    /// low, because the write-ahead file is truncated in between.
    pub fn fitting(&self, batches: &[Batch]) -> usize {
        let mut bytes_left = if self.is_short() { 0 } else { self.free_bytes / LOG_DIVISOR };
        let fits = |batch: &&Batch| {
            let bytes = weight_of(std::slice::from_ref(*batch)).bytes as u64;
            let fits = bytes <= bytes_left;
            bytes_left = bytes_left.saturating_sub(bytes);
            fits && !self.is_short()
        };
        batches.iter().take_while(fits).count().max(1)
    }
}

impl Writer {
    /// Checks free disk space after a successful transaction. A shortage lasts while free pages are being released.
    pub(super) fn check_free_space(&mut self) {
        self.free_space.free_bytes = self.free_bytes();
        self.shared.free_space_bytes.store(self.free_space.free_bytes, Ordering::Relaxed);
        let kept = self.shared.reserve_bytes();
        let is_short = if self.free_space.is_short() {
            self.free_space.free_bytes < kept + RESERVE_BYTES_MIN || self.housekeeping
        } else {
            self.free_space.free_bytes < kept
        };
        if is_short {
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

    /// Frees the disk space that the database does not need, and checks again.
    pub(super) fn reclaim_space(&mut self) -> Result<(), BackendError> {
        if self.vacuum_step()? {
            // Release the remaining pages between commits, as after a deletion, then try this again.
            self.housekeeping = true;
            return Ok(());
        }
        self.shorten_log()?;
        self.check_free_space();
        Ok(())
    }

    /// Checkpoints and truncates the write-ahead file. If the database cannot grow, the remaining pages stay there.
    pub(super) fn shorten_log(&mut self) -> Result<(), BackendError> {
        match self.end_write_ahead_file() {
            Err(BackendError::DiskFull { .. }) => Ok(()),
            outcome => outcome,
        }
    }
}
