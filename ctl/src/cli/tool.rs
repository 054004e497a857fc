//! The whole command line, and the commands about the program itself: `completion` and `version`.

use api::ETCD_VERSION;
use clap::{Args, Command, CommandFactory, Parser};
use clap_complete::{Shell, generate};

use crate::flags::{Global, NoArgs};
use crate::model::failure::Failure;
use crate::process::program;
use crate::session::context::Context;

/// Command-line client for Quorate and etcd, with the commands and output of etcdctl
#[derive(Parser)]
#[command(name = program::name(), version, infer_subcommands = true, args_override_self = true)]
pub struct Tool {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: super::commands::Command,
    /// Flags and variables that were given and have no effect.
    #[arg(skip)]
    pub warnings: Vec<String>,
}

/// The arguments of `completion`.
#[derive(Args, Debug)]
pub struct Completion {
    /// bash, zsh, fish, powershell or elvish
    #[arg(value_enum)]
    shell: Shell,
    /// Complete commands and flags without descriptions
    #[arg(long)]
    no_descriptions: bool,
}

impl Completion {
    /// Prints the completion script for the selected shell.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        let mut script = Vec::new();
        let mut all = if self.no_descriptions { bare(complete()) } else { complete() };
        generate(self.shell, &mut all, program::name(), &mut script);
        Ok(context.printer.out().write_all(&script)?)
    }
}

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

/// As [`Tool::command`], with the global flags visible in every command.
pub fn complete() -> Command {
    Tool::command().mut_args(|arg| arg.hide(false))
}

fn bare(command: Command) -> Command {
    command.about(None::<&str>).mut_args(|flag| flag.help(None::<&str>)).mut_subcommands(bare)
}
