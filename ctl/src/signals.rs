//! Handles SIGINT (Ctrl-C) and SIGTERM.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Catches SIGINT and SIGTERM, which would otherwise terminate the process immediately.
pub struct Interrupt {
    typed: Signal,
    sent: Signal,
}

impl Interrupt {
    /// Installs the signal handlers.
    ///
    /// # Errors
    /// When a handler cannot be installed.
    pub fn new() -> io::Result<Self> {
        let (typed, sent) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        Ok(Self { typed, sent })
    }

    /// Waits for SIGINT or SIGTERM.
    pub async fn received(&mut self) {
        tokio::select! {
            _ = self.typed.recv() => {}
            _ = self.sent.recv() => {}
        }
    }
}
