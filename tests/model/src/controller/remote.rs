//! `juju exec`, `ssh` and `scp`, on machines that are directories.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::task;
use crate::error::{Error, ErrorContext, Result};
use crate::model::Model;
use crate::run::SYSTEM_PATH;
use crate::server::lock;
use crate::wire::Answer;

/// Juju 2.9 and 3.6 store a task's output in one MongoDB document. The manual's commands must work there, so the limit
/// applies to every simulated version.
const EXEC_OUTPUT_BYTES_MAX: usize = 16 << 20;

/// Runs a script as root. Juju prints its standard error to standard output too.
pub(super) fn exec(model: &Model, unit: &str, script: &str) -> Result<Answer> {
    let Answer { code, stdout, stderr, .. } = shell(model, unit, script)?;
    if stdout.len() + stderr.len() > EXEC_OUTPUT_BYTES_MAX {
        return Err(Error::new("the task's output exceeds Juju's limit of 16 MB: use juju ssh"));
    }
    let lines = stdout.lines().chain(stderr.lines());
    Ok(task::finished(lines.flat_map(|line| [line, "\n"]).collect(), code.into()))
}

/// Juju logs in as ubuntu, whose shell can neither read a member's files nor expand their names. Users are not
/// simulated, so only a script for root is accepted.
pub(super) fn ssh(model: &Model, unit: &str, command: &str) -> Result<Answer> {
    match Vec::from_iter(command.split('\''))[..] {
        ["sudo sh -c ", script, ""] => shell(model, unit, script),
        _ => Err(Error::new("the stand-in has no user ubuntu: write sudo sh -c 'SCRIPT'")),
    }
}

/// Fetches a file of the user ubuntu into a directory.
pub(super) fn scp(model: &Model, source: &str, directory: &Path) -> Result<()> {
    let Some((unit, name)) = source.split_once(":/home/ubuntu/") else {
        return Err(Error::new("the stand-in copies only from UNIT:/home/ubuntu"));
    };
    let file = root_of_running(model, unit)?.join("home/ubuntu").join(name);
    std::fs::copy(file, directory.join(name)).map(drop).at(source)
}

/// Runs a script in which each absolute path follows a space, and is moved below the machine's root directory.
fn shell(model: &Model, unit: &str, script: &str) -> Result<Answer> {
    let root = root_of_running(model, unit)?;
    let script = format!(" {script}").replace(" /", &format!(" {}/", root.display()));
    let mut command = Command::new("bash");
    command.args(["-c", &script]).current_dir(&root).env_clear().env("QUORATE_CHARM_ROOT", &root);
    command.env("PATH", format!("{}/bin:{SYSTEM_PATH}", model.runner.dir.display()));
    let output = command.output().at("bash")?;
    Ok(Answer {
        code: output.status.code().and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        ..Answer::printing(String::from_utf8_lossy(&output.stdout).into_owned())
    })
}

fn root_of_running(model: &Model, unit: &str) -> Result<PathBuf> {
    match lock(&model.state).machine_of(unit) {
        Some(machine) if machine.is_up => Ok(machine.root.clone()),
        _ => Err(Error::new(format!("unit {unit:?} has no running machine"))),
    }
}
