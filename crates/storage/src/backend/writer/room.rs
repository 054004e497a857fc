//! What the disk has left. The last of it is for what makes room: deletions and compactions write too.

#[cfg(test)]
mod tests;

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::{FULL_RETRY, Writer};
use crate::backend::pending::{Batch, weight_of};
use crate::backend::{BackendError, Health, Shared};
use crate::files::free_bytes;

/// Room that is kept beside any database, bytes. Once there was too little, as much again makes it enough: the
/// next writes must not be refused again.
const ROOM_KEPT_BYTES_MIN: u64 = 4 << 20;
/// A deletion writes a row for each key: this part of the database's size is kept too, up to this many bytes.
const DATABASE_PART: u64 = 8;
const ROOM_KEPT_BYTES_MAX: u64 = 64 << 20;
/// A transaction takes at most this part of the room that is left.
const LOG_PART: u64 = 8;
/// While there is no room, others are asked this often for what they do not need.
const ASK_EVERY: Duration = Duration::from_secs(5);

/// What the last look found.
pub(super) struct Room {
    free_bytes: u64,
    /// While there is too little: when the disk is looked at the next time.
    pub look_again_at: Option<Instant>,
    asked_at: Option<Instant>,
}

impl Default for Room {
    fn default() -> Self {
        Self { free_bytes: u64::MAX, look_again_at: None, asked_at: None }
    }
}

impl Room {
    /// Whether only what makes room is welcome.
    pub fn is_short(&self) -> bool {
        self.look_again_at.is_some()
    }

    /// How many of the batches go into one transaction, so that the next look at the disk does not come
    /// too late; with little room one, as the write-ahead file is emptied in between.
    pub fn fitting(&self, batches: &[Batch]) -> usize {
        let mut bytes_left = if self.is_short() { 0 } else { self.free_bytes / LOG_PART };
        let fits = |batch: &&Batch| {
            let bytes = weight_of(std::slice::from_ref(*batch)).bytes as u64;
            let fits = bytes <= bytes_left;
            bytes_left = bytes_left.saturating_sub(bytes);
            fits && !self.is_short()
        };
        batches.iter().take_while(fits).count().max(1)
    }
}

impl Shared {
    /// With less room than this the database takes nothing that makes it grow.
    pub(in crate::backend) fn room_kept_bytes(&self) -> u64 {
        let part = self.allocated_bytes.load(Ordering::Relaxed) / DATABASE_PART;
        (ROOM_KEPT_BYTES_MIN + part).min(ROOM_KEPT_BYTES_MAX)
    }
}

impl Writer {
    /// After a transaction, which has found room: is there any left? While free pages are given back,
    /// there is too little as before.
    pub(super) fn look_at_room(&mut self) {
        self.room.free_bytes = self.free_bytes();
        self.shared.room_bytes.store(self.room.free_bytes, Ordering::Relaxed);
        let kept = self.shared.room_kept_bytes();
        let is_short = if self.room.is_short() {
            self.room.free_bytes < kept + ROOM_KEPT_BYTES_MIN || self.housekeeping
        } else {
            self.room.free_bytes < kept
        };
        if is_short {
            return self.refuse_growth();
        }
        self.room.look_again_at = None;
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

    /// There is too little room.
    pub(super) fn refuse_growth(&mut self) {
        let now = Instant::now();
        self.room.look_again_at = Some(now + FULL_RETRY);
        self.shared.set_health(Health::DiskFull);
        if self.room.asked_at.is_none_or(|asked| now >= asked + ASK_EVERY) {
            self.room.asked_at = Some(now);
            if let Some(on_short) = &self.shared.on_short {
                on_short();
            }
        }
    }

    /// Gives back what the database itself does not need, and looks again.
    pub(super) fn make_room(&mut self) -> Result<(), BackendError> {
        if self.vacuum_step()? {
            // The rest between commits, as after a deletion; then this is tried again.
            self.housekeeping = true;
            return Ok(());
        }
        self.shorten_log()?;
        self.look_at_room();
        Ok(())
    }

    /// Empties the write-ahead file as far as the database has room for what is in it; the rest stays
    /// there.
    pub(super) fn shorten_log(&mut self) -> Result<(), BackendError> {
        match self.end_write_ahead_file() {
            Err(BackendError::DiskFull { .. }) => Ok(()),
            outcome => outcome,
        }
    }
}
