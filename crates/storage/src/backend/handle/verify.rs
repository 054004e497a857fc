//! Compares all rows with the digests in the background, after a read has missed a row.
//!
//! A miss alone proves nothing: compaction or a snapshot installation may have removed the row just before, and
//! reporting that as damage would have a sound member rebuilt.

use std::time::Duration;

use host::Instant;
use host::thread::{self, JoinHandle};
use rusqlite::InterruptHandle;

use super::Backend;
use crate::backend::error::BackendError;
use crate::backend::schema;
use crate::backend::schema::digest::Digests;

/// A verification reads the whole database, so at most one starts in this time.
const VERIFY_PAUSE: Duration = Duration::from_secs(60);

/// The verification that was started last.
pub(super) struct Verification {
    started: Instant,
    interrupt: InterruptHandle,
    thread: JoinHandle,
}

impl Verification {
    /// Interrupts the scan and waits until its connection is closed.
    pub fn stop(self) {
        self.interrupt.interrupt();
        self.thread.join();
    }
}

impl Backend {
    /// Starts a verification unless one is running or has started lately. Damage is reported through `on_fatal`.
    pub(super) fn verify_soon(&self) {
        let mut last = self.0.verification.lock();
        let is_recent = |last: &Verification| {
            !last.thread.is_finished() || last.started.elapsed() < VERIFY_PAUSE
        };
        if !last.as_ref().is_some_and(is_recent) {
            *last = self.start_verification().inspect_err(warn).ok();
        }
    }

    fn start_verification(&self) -> Result<Verification, BackendError> {
        let generation = self.generation();
        let (report, path) = (self.corruption_report(&generation), generation.path.clone());
        let connection = schema::open_reader(&path)?;
        let interrupt = connection.get_interrupt_handle();
        let verify = move || {
            let outcome = connection.execute_batch("BEGIN").and_then(|()| {
                generation.baseline.expected(&connection)?.check_all(&Digests::scan(&connection)?)
            });
            if let Err(error) = outcome
                && error.sqlite_error_code() != Some(rusqlite::ErrorCode::OperationInterrupted)
            {
                warn(&report.pass(BackendError::sqlite_read("reading", &generation.path, &error)));
            }
        };
        let thread = thread::spawn("db-verify", verify);
        let thread = thread.map_err(|error| BackendError::io("verifying", &path, error))?;
        Ok(Verification { started: Instant::now(), interrupt, thread })
    }
}

fn warn(error: &BackendError) {
    tracing::warn!(%error, "database verification failed");
}
