//! The hook tools, one method each.

mod action;
mod config;
mod goal;
mod log;
mod network;
mod port;
mod relation;
mod secret;
mod secret_files;
mod status;
mod storage;

use std::sync::Arc;
use std::time::Duration;

use crate::call::Call;
use crate::error::{Error, Result};
use crate::process::Programs;

pub use action::RESULT_BYTES_MAX;
pub use log::Level;
pub use network::{AddressKind, Network};
pub use relation::{Bag, Changes};
pub use secret::{SecretContent, SecretInfo, SecretOptions, SecretRef, SecretView};
pub use status::{ReportedStatus, Status};

/// Timeout of a tool call. A controller round trip takes milliseconds, so a tool that takes this long is stuck.
const CALL_TIME_MAX: Duration = Duration::from_secs(60);

/// Maximum length of a status or log message, in characters. A longer message is truncated and ends in `…`.
pub const MESSAGE_CHARS_MAX: usize = 2000;

/// The hook tools that Juju puts on `PATH`.
///
/// This type caches nothing: each method runs one program. Every method can fail with an [`Error`] for a missing tool, a
/// failed tool, unparsable output, too much output or a timeout. Methods document any further errors.
#[derive(Debug, Clone)]
pub struct Tools(Arc<dyn Programs>);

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

impl Tools {
    /// The tools that `programs` runs.
    pub fn new(programs: Arc<dyn Programs>) -> Self {
        Self(programs)
    }

    fn call(&self, tool: &'static str) -> Call<'_> {
        self.call_within(tool, CALL_TIME_MAX)
    }

    fn call_within(&self, tool: &'static str, time_max: Duration) -> Call<'_> {
        Call::new(tool, &*self.0, time_max)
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
