//! The hook tools, one method each.

mod action;
mod config;
mod goal;
mod log;
mod network;
mod port;
mod reboot;
mod relation;
mod secret;
mod secret_files;
mod state;
mod status;
mod storage;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::call::Call;
use crate::error::{Error, Result};

pub use action::RESULT_BYTES_MAX;
pub use config::RESOURCE_TIME_MAX;
pub use goal::{Goal, GoalState};
pub use log::Level;
pub use network::{AddressKind, Interface, InterfaceAddress, Network};
pub use port::{Port, Protocol};
pub use reboot::Reboot;
pub use relation::{Bag, Changes};
pub use secret::{Rotation, SecretContent, SecretInfo, SecretOptions, SecretRef, SecretView};
pub use status::{ApplicationStatus, ReportedStatus, Status};
pub use storage::Storage;

/// Default timeout of a tool call. A controller round trip takes milliseconds, so a tool that takes this long is stuck.
pub const CALL_TIME_MAX: Duration = Duration::from_secs(60);

/// Default limit on a tool's output. It is above Juju's own limits for a databag or a document.
pub const OUTPUT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Maximum length of a status or log message, in characters. A longer message is truncated and ends in `…`.
pub const MESSAGE_CHARS_MAX: usize = 2000;

/// The hook tools that Juju puts on `PATH`.
///
/// This type holds only the settings for running them and caches nothing: each method spawns one process. Every method
/// can fail with an [`Error`] for a missing tool, a failed tool, unparsable output, too much output or a timeout.
/// Methods document any further errors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tools {
    directory: Option<PathBuf>,
    scratch: Option<PathBuf>,
    time_max: Duration,
    output_bytes_max: usize,
}

/// Whether a databag, status or secret belongs to the unit or to the application.
///
/// Only the Juju leader may write in application scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Scope {
    /// This unit's scope.
    Unit,
    /// The application's scope.
    App,
}

impl Default for Tools {
    fn default() -> Self {
        Self::new()
    }
}

impl Tools {
    /// The tools found on `PATH`, as in a hook.
    pub fn new() -> Self {
        Self {
            directory: None,
            scratch: None,
            time_max: CALL_TIME_MAX,
            output_bytes_max: OUTPUT_BYTES_MAX,
        }
    }

    /// The tools in `directory` and nowhere else.
    pub fn in_directory(directory: impl Into<PathBuf>) -> Self {
        Self { directory: Some(directory.into()), ..Self::new() }
    }

    /// Sets the timeout of each call (default: [`CALL_TIME_MAX`]).
    #[must_use]
    pub fn with_time_max(self, time_max: Duration) -> Self {
        Self { time_max, ..self }
    }

    /// Sets the output limit of each call (default: [`OUTPUT_BYTES_MAX`]).
    #[must_use]
    pub fn with_output_bytes_max(self, output_bytes_max: usize) -> Self {
        Self { output_bytes_max, ..self }
    }

    /// Sets the directory for the temporary files that pass secrets to the tools (default: the system's temporary
    /// directory). Only their owner can read the files.
    #[must_use]
    pub fn with_scratch(self, directory: impl Into<PathBuf>) -> Self {
        Self { scratch: Some(directory.into()), ..self }
    }

    fn call(&self, tool: &'static str) -> Call<'_> {
        self.call_within(tool, self.time_max)
    }

    fn call_within(&self, tool: &'static str, time_max: Duration) -> Call<'_> {
        Call::new(tool, self.directory.as_deref(), time_max, self.output_bytes_max)
    }

    fn scratch(&self) -> PathBuf {
        self.scratch.as_deref().map_or_else(std::env::temp_dir, Path::to_path_buf)
    }

    /// Whether this unit is the Juju leader: `is-leader --format=json`.
    ///
    /// A true result is valid for 30 s. Juju checks leadership again when it commits the hook's writes. On a Juju
    /// without leader election, the error satisfies [`Error::is_not_supported`].
    pub fn is_leader(&self) -> Result<bool> {
        self.call("is-leader").arg("--format=json").json()
    }
}

/// Truncates a message to [`MESSAGE_CHARS_MAX`] characters.
fn bounded(message: &str) -> String {
    match message.char_indices().nth(MESSAGE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &message[..end]),
        None => message.to_owned(),
    }
}

fn invalid(tool: &'static str, why: String) -> Error {
    Error::Invalid { tool, why }
}
