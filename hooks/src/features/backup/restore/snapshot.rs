//! Restores the application from the snapshot file in resource `snapshot`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use json_types::quoratectl::{RestoreWarnings, SnapshotStatus};

use super::attempt::{Staging, Target, replace_data};
use super::error::{RestoreError, in_juju_terms};
use crate::features::backup::{BackupError, QuoratectlError};
use crate::machine::unit::Unit;
use crate::model::restore::RestoreAttempt;

/// Name of the resource in metadata.yaml.
const RESOURCE: &str = "snapshot";

/// Timeout for reading the whole snapshot once.
const READ_MAX: Duration = Duration::from_secs(6 * 3600);

/// Restores the attached snapshot on this unit and announces it. The caller's duties are those of [`super::restore`].
/// Also returns quoratectl's warnings.
///
/// # Errors
///
/// When no snapshot is attached, it cannot be read, or the restored member does not become ready.
pub fn restore_snapshot(
    unit: &Unit,
    target: &Target<'_>,
    skips_hash_check: bool,
) -> Result<(Vec<String>, RestoreAttempt), BackupError> {
    unit.show_progress("fetching resource snapshot");
    let file = attached(unit)?;
    let stage = |staging: &Staging<'_>| -> Result<Vec<String>, BackupError> {
        unit.show_progress("verifying and converting the snapshot");
        let (name, url) = (unit.paths.unit(), staging.peer_url);
        let bump = staging.bump_from(revision_of(unit, &file).unwrap_or(0));
        let mut command = quoratectl(unit, "restore", &file);
        command.arg("--data-dir").arg(staging.data_dir).args(["--name", name]);
        command.args(["--initial-cluster", &format!("{name}={url}")]);
        command.args(["--initial-advertise-peer-urls", url]);
        command.args(["--initial-cluster-token", staging.token]);
        command.args(["--bump-revision", &bump.to_string(), "--mark-compacted"]);
        command.args(skips_hash_check.then_some("--skip-hash-check"));
        let stdout = run(unit, command).map_err(|error| RestoreError::Snapshot {
            file: file.clone(),
            error: Box::new(error),
        })?;
        Ok(warnings(&stdout).iter().map(|line| in_juju_terms(line, &file)).collect::<Vec<_>>())
    };
    replace_data(unit, target, stage)
}

/// The attached file. An empty file is the placeholder that Charmhub needs for an optional resource.
fn attached(unit: &Unit) -> Result<PathBuf, BackupError> {
    let is_placeholder = |path: &PathBuf| fs::metadata(path).is_ok_and(|file| file.len() == 0);
    let file = unit.tools.resource_get(RESOURCE)?.filter(|path| !is_placeholder(path));
    file.ok_or_else(|| {
        let app = unit.environment.unit.app();
        RestoreError::NoSnapshot { app: app.to_owned() }.into()
    })
}

/// The snapshot's revision; `None` if it cannot be read, in which case the restore reports why.
fn revision_of(unit: &Unit, file: &Path) -> Option<u64> {
    let mut command = quoratectl(unit, "status", file);
    command.arg("--write-out=json");
    let stdout = run(unit, command).ok()?;
    let status: SnapshotStatus = serde_json::from_str(&stdout).ok()?;
    Some(status.revision)
}

fn quoratectl(unit: &Unit, subcommand: &str, file: &Path) -> Command {
    let mut command = Command::new(unit.paths.bundled_quoratectl());
    command.env_clear().args(["snapshot", subcommand]).arg(file);
    command.env("QUORATECTL_ERROR_FORMAT", "json");
    command
}

fn run(unit: &Unit, command: Command) -> Result<String, QuoratectlError> {
    let finished = unit.host.output(command, READ_MAX)?;
    if finished.is_success() {
        return Ok(finished.stdout);
    }
    Err(QuoratectlError::of_failed(&finished.stdout, finished.reason(), RESOURCE, true))
}

/// The warnings in the last line of a successful restore's output.
fn warnings(stdout: &str) -> Vec<String> {
    let last_line = stdout.lines().last().unwrap_or_default();
    serde_json::from_str::<RestoreWarnings>(last_line).unwrap_or_default().warnings
}

#[cfg(test)]
mod tests {
    #[test]
    fn warnings_come_from_the_last_line() {
        assert_eq!(super::warnings("restored\n{\"warnings\":[\"no v2\"]}\n"), ["no v2"]);
        assert!(super::warnings("restored\n").is_empty());
    }
}
