//! `recover`

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Args;

use crate::model::failure::Failure;

/// The server binary, which performs the recovery.
const SERVER_BINARY: &str = "quorate";

/// Passes the arguments to `quorate recover`, which reads the member's configuration.
#[derive(Args, Debug)]
#[command(disable_help_flag = true)]
pub struct Recover {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<OsString>,
}

impl Recover {
    /// Replaces this process with `quorate recover`; returns only if the exec fails.
    pub fn run(self) -> Result<(), Failure> {
        let program = std::env::current_exe().ok().and_then(|own| beside(&own));
        let program = program.unwrap_or_else(|| SERVER_BINARY.into());
        let error = Command::new(&program).arg("recover").args(self.words).exec();
        Err(Failure::Other(format!(
            "cannot run {} recover: {error}; run this command on a host where the quorate server is installed",
            program.display()
        )))
    }
}

/// The `quorate` binary in the same directory as this tool, if there is one.
fn beside(own: &Path) -> Option<PathBuf> {
    Some(own.with_file_name(SERVER_BINARY)).filter(|program| program.is_file())
}
