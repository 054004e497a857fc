//! The signals that end a member.

use std::io;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

/// Signals this close together count as one: `timeout` signals the process and then its group, and a
/// wrapper forwards a signal that the terminal has already sent to both.
const DUPLICATE_SIGNAL_WINDOW: Duration = Duration::from_secs(1);

/// Subscribes to SIGHUP, which then no longer terminates the process.
///
/// # Errors
/// When signals cannot be received at all.
pub fn hangups() -> io::Result<Signal> {
    if host::simulation::is_active() {
        return Err(io::ErrorKind::Unsupported.into());
    }
    signal(SignalKind::hangup())
}

/// SIGTERM and SIGINT, from now on. One value for the whole life of the process: a signal that comes
/// while nobody waits is not lost.
pub struct Signals {
    /// SIGTERM and SIGINT; `None` on a simulated host.
    handlers: Option<(Signal, Signal)>,
}

impl Signals {
    /// Installs the handlers, so that these signals no longer terminate the process.
    ///
    /// # Errors
    /// When signals cannot be received at all.
    pub fn receive() -> io::Result<Self> {
        if host::simulation::is_active() {
            return Ok(Self { handlers: None });
        }
        Ok(Self {
            handlers: Some((signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?)),
        })
    }

    /// Waits for the next signal and returns its name. Cancel safe.
    pub async fn next(&mut self) -> &'static str {
        let Some((terminate, interrupt)) = &mut self.handlers else {
            let terminated = host::simulation::current().map(|host| host.terminated());
            terminated.expect("only a simulated process has no handlers").await;
            return "SIGTERM";
        };
        tokio::select! {
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
        }
    }

    /// Exits immediately on a second signal, skipping the graceful shutdown.
    pub fn exit_on_next_signal(mut self) {
        let asked = Instant::now();
        host::task::spawn(async move {
            self.next().await;
            while asked.elapsed() < DUPLICATE_SIGNAL_WINDOW {
                self.next().await;
            }
            eprintln!("quorate: received a second signal, exiting immediately");
            std::process::exit(1);
        });
    }
}
