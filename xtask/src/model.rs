//! `cargo xtask model`: deploys the charm on this machine in `quorate-model`, the stand-in for Juju.

use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::Result;
use clap::Args;

use crate::charm::{self, Profile};
use crate::step::{self, cargo, must, target_dir};

/// The `quorate-model` subcommand that deploys a charm.
const UP: &str = "up";

/// What `cargo xtask model` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// Build profile of the deployed charm; `dev` builds faster and runs slower.
    #[arg(long, value_enum, default_value_t = Profile::Dev)]
    profile: Profile,
    /// A quorate-model command and its arguments. Default: `up`.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGS")]
    args: Vec<String>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let stand_in = target_dir().join("debug/quorate-model");
    let charm = target_dir().join("charm").join("model");
    match (deploys_own_charm(&options.args), options.profile) {
        (true, Profile::Dev) => charm::write_tree(Profile::Played, &charm)?,
        (true, profile) => {
            build_simulator()?;
            charm::write_tree(profile, &charm)?;
        }
        (false, _) if !is_for_running(&options.args) || !stand_in.exists() => build_simulator()?,
        (false, _) => (),
    }
    let mut command = Command::new(stand_in);
    step::run(command.args(arguments(&options.args, &charm)))
}

/// Builds only `quorate-model`, not the charm's programs.
fn build_simulator() -> Result<()> {
    must(&mut cargo(["build", "--locked", "--package", "quorate-model", "--bins"]))
}

/// Whether the arguments address an already running model, so that the existing `quorate-model` binary can handle them.
fn is_for_running(args: &[String]) -> bool {
    !args.is_empty() && !args.iter().any(|arg| arg == UP)
}

/// Whether the arguments deploy without `--charm`, so that this workspace's charm is used.
fn deploys_own_charm(args: &[String]) -> bool {
    let names_charm = |arg: &String| arg == "--charm" || arg.starts_with("--charm=");
    args.first().is_none_or(|first| first == UP) && !args.iter().any(names_charm)
}

fn arguments(args: &[String], charm: &Path) -> Vec<String> {
    if !deploys_own_charm(args) {
        return args.to_vec();
    }
    let own = [UP.to_owned(), "--charm".to_owned(), charm.to_string_lossy().into_owned()];
    own.into_iter().chain(args.iter().skip(1).cloned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(args: &[&str]) -> String {
        let args: Vec<_> = args.iter().map(|&arg| arg.to_owned()).collect();
        arguments(&args, Path::new("T")).join(" ")
    }

    #[test]
    fn our_charm_is_deployed_unless_another_is_named() {
        assert_eq!(given(&[]), "up --charm T");
        assert_eq!(given(&["up", "-n", "1"]), "up --charm T -n 1");
        assert_eq!(given(&["up", "--charm", "X"]), "up --charm X");
        assert_eq!(given(&["up", "--charm=X"]), "up --charm=X");
    }

    #[test]
    fn only_starting_a_new_model_triggers_a_build() {
        let is_for_running = |args: &[&str]| {
            let args: Vec<_> = args.iter().map(|&arg| arg.to_owned()).collect();
            super::is_for_running(&args)
        };
        assert!(is_for_running(&["status"]) && is_for_running(&["--dir", "D", "log"]));
        assert!(!is_for_running(&[]) && !is_for_running(&["--dir", "D", "up", "--charm", "X"]));
    }

    #[test]
    fn other_commands_are_passed_through() {
        assert_eq!(given(&["--dir", "D", "status"]), "--dir D status");
        assert_eq!(given(&["run", "etcd/0", "health"]), "run etcd/0 health");
    }
}
