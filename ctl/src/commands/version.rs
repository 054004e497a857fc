//! `version`

use api::ETCD_VERSION;
use clap::Args;

use super::NoArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::program;

/// Prints the version of this tool and of the etcd API that it implements.
#[derive(Args, Debug)]
pub struct Version {
    #[command(flatten)]
    nothing: NoArgs,
}

impl Version {
    /// Prints the program and API versions. Under an etcd tool's name, reports the etcd release that it replaces.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        let (name, version) = (program::name(), program::version());
        context.printer.line(&format!("{name} version: {version}"))?;
        let api = ETCD_VERSION.rsplit_once('.').map_or(ETCD_VERSION, |(minor, _)| minor);
        let rest = format!("API version: {api}\n{}", program::commit_line());
        Ok(context.printer.line(rest.trim_end())?)
    }
}
