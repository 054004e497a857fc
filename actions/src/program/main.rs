//! `quorate-charm hook NAME` and `quorate-charm action NAME`: the program that implements the charm's hooks and
//! actions. Juju starts a launcher for each, which execs `quorate-charm launch PATH`. `quorate-charm release` fetches
//! releases for the hooks and lets an operator manage them. `quorate-charm watch` is the unit's watcher.

use std::env;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use hooks::Unit;
use hooks::machine::watcher::process::watch;
use juju::Hook;
use juju::process::Processes;

fn main() -> ExitCode {
    if env::args_os().nth(1).is_some_and(|word| word == "release") {
        return release::command(env::args_os().skip(2));
    }
    let words: Vec<String> = env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    run(&words)
}

fn run(words: &[&str]) -> ExitCode {
    match *words {
        ["launch", path] => match path.rsplit('/').collect::<Vec<_>>()[..] {
            [name, "hooks", ..] => run(&["hook", name]),
            [name, "actions", ..] => run(&["action", name]),
            _ => refuse(&format!("{path} must be run by Juju from a charm directory")),
        },
        ["hook", name] => match name.parse::<Hook>() {
            Ok(hook) => run_as(hook),
            Err(error) => refuse(&error.to_string()),
        },
        ["action", name] => run_as(Hook::Action(name.to_owned())),
        // After a refresh, systemd runs the new program with the previous charm's arguments.
        ["watch", unit, charm, root] => match unit.parse() {
            Ok(unit) => {
                watch(&Processes, &unit, Path::new(charm), Path::new(root));
                ExitCode::SUCCESS
            }
            Err(error) => refuse(&format!("watch: {error}")),
        },
        _ => refuse(
            "expected `hook NAME` or `action NAME`; only Juju runs these: use `juju run` or `quorate-charm \
             release`",
        ),
    }
}

fn run_as(hook: Hook) -> ExitCode {
    let mut unit = match Unit::new(env::vars_os().collect(), Arc::new(Processes)) {
        Ok(unit) => unit,
        Err(error) => return refuse(&format!("{hook}: {error}")),
    };
    // The executable's name determines the hook, not the environment.
    unit.environment.hook = hook;
    match actions::run(&unit) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => refuse(&error.to_string()),
    }
}

fn refuse(line: &str) -> ExitCode {
    eprintln!("quorate-charm: {line}");
    ExitCode::FAILURE
}
