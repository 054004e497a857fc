//! State shared by all commands: the global flags and the output printer.

use crate::flags::Global;
use crate::model::failure::Failure;
use crate::output::{Format, Printer};
use crate::session::Session;
use crate::session::target::Target;

/// The global flags and the printer, passed to each command.
pub struct Context {
    /// The global flags.
    pub global: Global,
    /// Writes to stdout in the selected format.
    pub printer: Printer,
}

impl Context {
    /// Builds the context from the global flags.
    ///
    /// # Errors
    /// When there is no such output format.
    pub fn new(global: Global) -> Result<Self, Failure> {
        let format = Format::named(&global.write_out)?;
        let printer = Printer::new(format, global.hex);
        Ok(Self { global, printer })
    }

    /// The connection settings from the global flags. Prompts for a missing password.
    ///
    /// # Errors
    /// When certificates, endpoints or the user cannot be used.
    pub async fn target(&self) -> Result<Target, Failure> {
        Target::of(&self.global).await
    }

    /// Opens a session with the cluster that the global flags select.
    ///
    /// # Errors
    /// As [`target`](Self::target); also when authentication fails.
    pub async fn session(&self) -> Result<Session, Failure> {
        self.target().await?.open().await
    }
}
