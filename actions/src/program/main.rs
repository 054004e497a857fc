//! `quorate-charm hook NAME` and `quorate-charm action NAME`: the program that implements the charm's hooks and
//! actions. Juju starts a launcher for each, which execs `quorate-charm launch PATH`. `quorate-charm release` fetches
//! releases for the hooks and lets an operator manage them.

use std::env;
use std::process::ExitCode;

use actions::Action;
use juju::Hook;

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
            Ok(hook) => hooks::run(hook),
            Err(error) => refuse(&error.to_string()),
        },
        ["action", name] => match action(name) {
            Some(action) => actions::run(action),
            None => refuse(&format!("unknown action {name:?}")),
        },
        _ => refuse(
            "expected `hook NAME` or `action NAME`; only Juju runs these: use `juju run` or `quorate-charm \
             release`",
        ),
    }
}

fn action(name: &str) -> Option<Action> {
    Some(match name {
        "alarm-disarm" => actions::alarm_disarm,
        "alarm-list" => actions::alarm_list,
        "cluster-string" => actions::cluster_string,
        "compact" => actions::compact,
        "create-backup" => actions::create_backup,
        "defrag" => actions::defrag,
        "health" => actions::health,
        "list-backups" => actions::list_backups,
        "member-list" => actions::member_list,
        "package-client-credentials" => actions::package_client_credentials,
        "pre-refresh-check" => actions::pre_refresh_check,
        "rebuild-cluster" => actions::rebuild_cluster,
        "renew-certificates" => actions::renew_certificates,
        "restore" => actions::restore,
        "resume-refresh" => actions::resume_refresh,
        "rollback-release" => actions::rollback_release,
        "usage" => actions::usage,
        _ => return None,
    })
}

fn refuse(line: &str) -> ExitCode {
    eprintln!("quorate-charm: {line}");
    ExitCode::FAILURE
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    fn launchers(package: &str) -> Vec<String> {
        let directory =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(package).join("src/bin");
        let names = fs::read_dir(directory).expect("launchers").map(|file| {
            let path = file.expect("a launcher").path();
            path.file_stem().expect("a name").to_string_lossy().into_owned()
        });
        names.collect()
    }

    #[test]
    fn every_launcher_maps_to_a_hook_or_action() {
        let (hooks, actions) = (launchers("hooks"), launchers("actions"));
        assert!(hooks.len() > 20 && actions.len() > 9);
        for name in hooks {
            let hook: Hook = name.parse().expect("a hook");
            assert_eq!(hook.to_string(), name);
        }
        assert!(actions.iter().all(|name| action(name).is_some()), "{actions:?}");
    }
}
