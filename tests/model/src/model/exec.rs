//! `juju exec`, on machines that are directories.

use std::path::PathBuf;
use std::process::Command;

use super::Model;
use crate::error::{Error, ErrorContext, Result};
use crate::run::SYSTEM_PATH;
use crate::server::lock;
use crate::wire::Answer;

impl Model {
    /// `juju exec --unit`: one word is a script, and several are a command with its arguments. Paths are those of this
    /// host, not of the unit's machine.
    pub fn exec(&self, unit: &str, words: &[String]) -> Result<Answer> {
        self.shell(unit, &script_of(words), &[("JUJU_UNIT_NAME", unit)])
    }

    /// Runs a script in the root directory of the unit's machine, with further `variables`.
    pub(crate) fn shell(
        &self,
        unit: &str,
        script: &str,
        variables: &[(&str, &str)],
    ) -> Result<Answer> {
        let root = self.root_of_running(unit)?;
        let (own, tools) = (root.join("usr/local/bin"), self.runner.dir.join("bin"));
        let mut command = Command::new("bash");
        command
            .args(["-c", script])
            .current_dir(&root)
            .env_clear()
            .env("QUORATE_CHARM_ROOT", &root);
        command.env("PATH", format!("{}:{}:{SYSTEM_PATH}", tools.display(), own.display()));
        let output = command.envs(variables.iter().copied()).output().at("bash")?;
        Ok(Answer {
            code: output.status.code().and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
            ..Answer::printing(String::from_utf8_lossy(&output.stdout).into_owned())
        })
    }

    pub(crate) fn root_of_running(&self, unit: &str) -> Result<PathBuf> {
        match lock(&self.state).machine_of(unit) {
            Some(machine) if machine.is_up => Ok(machine.root.clone()),
            _ => Err(Error::new(format!("unit {unit:?} has no running machine"))),
        }
    }
}

fn script_of(words: &[String]) -> String {
    if let [script] = words {
        return script.clone();
    }
    let quoted = words.iter().map(|word| format!("'{}'", word.replace('\'', r"'\''")));
    Vec::from_iter(quoted).join(" ")
}
