//! Entry point of all hooks and actions.

use hooks::Unit;
use juju::{Hook, Level, Parameters};

use crate::outcome::{Failure, Outcome};

/// An action: takes the unit and the parameters, returns results or a failure.
type Action = fn(&Unit, &Parameters) -> Outcome;

/// Why the charm's program exits with a failure. The message is the line for standard error.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A hook failed, and Juju will retry it.
    #[error("{hook}: {error}")]
    Hook {
        /// The hook that was running.
        hook: Hook,
        /// The cause.
        error: Box<hooks::Error>,
    },
    /// The charm does not implement the action.
    #[error("unknown action {name:?}")]
    UnknownAction {
        /// The action's name.
        name: String,
    },
    /// A hook tool failed to read an action's parameters or to report its outcome.
    #[error(transparent)]
    Tool(juju::Error),
}

/// Runs the hook or action that `unit` names.
///
/// # Errors
///
/// When the hook fails. A failed action is reported through Juju, unless a hook tool fails.
pub fn run(unit: &Unit) -> Result<(), RunError> {
    let _announcement = unit.tolerate(unit.watcher().announce_hook());
    let hook = &unit.environment.hook;
    let Hook::Action(name) = hook else {
        // Juju's log has levels, unlike standard error.
        let reconciled = hooks::reconcile(unit)
            .map_err(|error| RunError::Hook { hook: hook.clone(), error: Box::new(error) });
        return reconciled.inspect_err(|error| unit.log(Level::Error, &error.to_string()));
    };
    let action = action(name).ok_or_else(|| RunError::UnknownAction { name: name.clone() })?;
    let tools = &unit.tools;
    let reported = tools.action_get().and_then(|parameters| match action(unit, &parameters) {
        Ok(results) => tools.action_set(&results),
        Err(Failure { message, results }) => {
            tools.action_set(&results).and_then(|()| tools.action_fail(&message))
        }
    });
    reported.map_err(RunError::Tool)
}

fn action(name: &str) -> Option<Action> {
    Some(match name {
        "alarm-disarm" => crate::alarms::alarm_disarm,
        "alarm-list" => crate::alarms::alarm_list,
        "cluster-string" => crate::members::cluster_string,
        "compact" => crate::space::compact,
        "create-backup" => crate::backups::create_backup,
        "defrag" => crate::space::defrag,
        "health" => crate::health::health,
        "limit" => crate::limit::limit,
        "list-backups" => crate::backups::list_backups,
        "member-list" => crate::members::member_list,
        "package-client-credentials" => crate::credentials::package_client_credentials,
        "pre-refresh-check" => crate::upgrade::pre_refresh_check,
        "rebuild-cluster" => crate::rebuild::rebuild_cluster,
        "renew-certificates" => crate::certificates::renew_certificates,
        "restore" => crate::restore::restore,
        "resume-refresh" => crate::upgrade::resume_refresh,
        "rollback-release" => crate::release::rollback_release,
        "undo-deletion" => crate::backups::undo_deletion,
        "usage" => crate::usage::usage,
        _ => return None,
    })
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
