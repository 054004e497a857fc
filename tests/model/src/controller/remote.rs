//! `juju exec`, `ssh` and `scp`, on machines that are directories.

use std::path::Path;

use super::task;
use crate::error::{Error, ErrorContext, Result};
use crate::model::Model;
use crate::wire::Answer;

/// Juju 2.9 and 3.6 store a task's output in one MongoDB document. The manual's commands must work there, so the limit
/// applies to every simulated version.
const EXEC_OUTPUT_BYTES_MAX: usize = 16 << 20;

/// Runs a script as root. Juju prints its standard error to standard output too.
pub(super) fn exec(model: &Model, unit: &str, words: &[String]) -> Result<Answer> {
    let words =
        words.iter().map(|word| below_root(model, unit, word)).collect::<Result<Vec<_>>>()?;
    let Answer { code, stdout, stderr, .. } = model.exec(unit, &words)?;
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
        ["sudo sh -c ", script, ""] => model.shell(unit, &below_root(model, unit, script)?, &[]),
        _ => Err(Error::new("the stand-in has no user ubuntu: write sudo sh -c 'SCRIPT'")),
    }
}

/// Fetches a file of the user ubuntu into a directory.
pub(super) fn scp(model: &Model, source: &str, directory: &Path) -> Result<()> {
    let Some((unit, name)) = source.split_once(":/home/ubuntu/") else {
        return Err(Error::new("the stand-in copies only from UNIT:/home/ubuntu"));
    };
    let file = model.root_of_running(unit)?.join("home/ubuntu").join(name);
    std::fs::copy(file, directory.join(name)).map(drop).at(source)
}

/// Moves each absolute path that starts the text or follows a space below the machine's root directory.
fn below_root(model: &Model, unit: &str, text: &str) -> Result<String> {
    let root = model.root_of_running(unit)?;
    Ok(format!(" {text}").replace(" /", &format!(" {}/", root.display())).split_off(1))
}
