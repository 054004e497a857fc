//! `completion`

use clap::{Args, Command};
use clap_complete::{Shell, generate};

use crate::cli;
use crate::context::Context;
use crate::failure::Failure;
use crate::program;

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
        let mut all = if self.no_descriptions { bare(cli::complete()) } else { cli::complete() };
        generate(self.shell, &mut all, program::name(), &mut script);
        Ok(context.printer.out().write_all(&script)?)
    }
}

fn bare(command: Command) -> Command {
    command.about(None::<&str>).mut_args(|flag| flag.help(None::<&str>)).mut_subcommands(bare)
}
