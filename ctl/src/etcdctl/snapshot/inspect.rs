//! `snapshot status`

use std::path::PathBuf;

use backup::{Format as Shown, Status};
use clap::Args;

use crate::flags::wrong;
use crate::model::failure::Failure;
use crate::process::program::usage;
use crate::session::context::Context;

/// The arguments of `snapshot status`.
#[derive(Args, Debug)]
#[command(override_usage = usage("snapshot status [flags] <file>"))]
pub struct Inspect {
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

impl Inspect {
    /// Reads all of the file. Blocks.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [path] = &self.words[..] else {
            return Err(wrong("snapshot status requires exactly one argument"));
        };
        let format = match context.global.write_out.as_str() {
            "json" => Shown::Json,
            "fields" => Shown::Fields,
            "table" => Shown::Table,
            "simple" => Shown::Simple,
            other => {
                return Err(Failure::Feature(format!(
                    "snapshot status does not support the output format {other}"
                )));
            }
        };
        let status = Status::of(path).map_err(|error| Failure::Other(error.to_string()))?;
        Ok(context.printer.line(status.to_text(format).trim_end())?)
    }
}
