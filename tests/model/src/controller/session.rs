//! Executes `juju` commands on the model.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Parser;
use zip::ZipArchive;

use super::command::{Command, Format, Pair};
use super::{remote, report, task};
use crate::error::{Error, ErrorContext, Result};
use crate::model::Model;
use crate::wire::{Answer, Request};

/// The model, and what the controller knows besides.
pub(super) struct Session {
    model: Arc<Model>,
    /// The model's name, from `add-model` until `destroy-model`.
    name: Option<String>,
    has_ssh_key: bool,
}

impl Session {
    pub(super) fn new(model: Arc<Model>) -> Self {
        Self { name: None, has_ssh_key: model.options.juju.adds_ssh_key(), model }
    }

    /// As in Juju, an invalid command line exits with 2, and a failed command with 1.
    pub(super) fn answer(&mut self, request: &Request) -> Answer {
        let (code, error) = match Command::try_parse_from(&request.args) {
            Ok(command) => match self.execute(command, request) {
                Ok(answer) => return answer,
                Err(error) => (1, error.to_string()),
            },
            Err(error) => (2, format!("the stand-in does not take this command line: {error}")),
        };
        Answer { code, stderr: format!("ERROR {error}\n"), ..Answer::default() }
    }

    fn execute(&mut self, command: Command, request: &Request) -> Result<Answer> {
        self.admit(&command, &request.context)?;
        let (model, dir) = (&*self.model, Path::new(&request.dir));
        match command {
            Command::AddModel { name, .. } => self.name = Some(name),
            Command::DestroyModel { .. } => self.name = None,
            Command::AddSshKey { key } => self.has_ssh_key |= key.starts_with("ssh-"),
            Command::Deploy { charm, app, num_units, config, to }
                if charm.starts_with(['.', '/']) =>
            {
                let app = app.ok_or_else(|| Error::new("name the application"))?;
                let charm = upload(model, &dir.join(charm))?;
                let _no_hooks = model.turn();
                let machines = place(model, num_units, &to)?;
                model.deploy_to(&charm, &app, &machines, &borrowed(&config), &[])?;
            }
            Command::Deploy { charm, .. } if charm.contains(['.', '/']) => {
                return Err(Error::new(format!("{charm:?} is ambiguous: write ./{charm}")));
            }
            Command::Deploy { charm, app, num_units, .. } => {
                model.deploy_consumer(&app.unwrap_or(charm), num_units)?;
            }
            Command::Refresh { app, path, resource } => {
                refresh(model, dir, &app, &path, &resource)?
            }
            Command::AddMachine { manual } if manual.starts_with("ssh:") => {
                model.add_machine("")?;
            }
            Command::AddMachine { .. } => return Err(Error::new("expected ssh:USER@HOST")),
            Command::AddUnit { app, num_units, to } => {
                model.add_units_to(&app, &place(model, num_units, &to)?, &[])?;
            }
            Command::RemoveUnit { unit, force, no_prompt } => {
                let reply = if no_prompt { Some("yes") } else { request.stdin.as_deref() };
                return remove_unit(model, &unit, force, reply);
            }
            Command::Config { app, options } => model.set_config(&app, &borrowed(&options))?,
            Command::Integrate { one, other } => drop(model.relate(&one, &other)?),
            Command::Status { format: Format::Json } => return Ok(report::status(model)),
            Command::ShowUnit { unit, format: Format::Json } => return report::unit(model, &unit),
            Command::DebugLog { .. } => return Ok(report::failed_hooks(model)),
            Command::Run(run) => return task::run(model, &run),
            Command::Exec { unit, words } => return remote::exec(model, &unit, &words),
            Command::Ssh { words, .. } => {
                return remote::ssh(model, &words[0], &words[1..].join(" "));
            }
            Command::Scp { source, target } => remote::scp(model, &source, &dir.join(target))?,
        }
        Ok(Answer::default())
    }

    /// Checks that the command addresses the model, and may log in to its machines. `current` is `JUJU_MODEL`.
    fn admit(&self, command: &Command, current: &str) -> Result<()> {
        let addressed = match command {
            Command::AddModel { .. } if self.name.is_none() => return Ok(()),
            Command::AddModel { .. } => return Err(Error::new("the stand-in has only one model")),
            Command::Ssh { .. } | Command::Scp { .. } if !self.has_ssh_key => {
                return Err(Error::new("Permission denied (publickey)."));
            }
            Command::DestroyModel { name, .. } => name.as_str(),
            _ => current,
        };
        if self.name.as_deref() != Some(addressed) {
            return Err(Error::new(format!("model {addressed:?} not found")));
        }
        Ok(())
    }
}

/// The machines of `count` new units. Each of `directives` is a machine's number or `zone=NAME`.
fn place(model: &Model, count: u32, directives: &[String]) -> Result<Vec<u32>> {
    let machine = |directive: Option<&String>| match directive {
        None => model.add_machine(""),
        Some(text) if let Some(zone) = text.strip_prefix("zone=") => model.add_machine(zone),
        Some(text) => text.parse().map_err(|_| Error::new(format!("invalid --to {text:?}"))),
    };
    (0..count as usize).map(|at| machine(directives.get(at))).collect()
}

/// The directory of a local charm. A directory stands for its archive, because packing a debug build takes long.
fn upload(model: &Model, charm: &Path) -> Result<PathBuf> {
    if charm.is_dir() {
        return Ok(charm.into());
    }
    let unpacked = tempfile::tempdir_in(&model.runner.dir).at("temporary directory")?.keep();
    let archive = ZipArchive::new(File::open(charm).at(charm.display())?);
    archive.and_then(|mut archive| archive.extract(&unpacked)).at(charm.display())?;
    Ok(unpacked)
}

fn refresh(model: &Model, dir: &Path, app: &str, charm: &str, resources: &[Pair]) -> Result<()> {
    let mut files = Vec::new();
    for (name, file) in resources {
        files.push((name.as_str(), dir.join(file).canonicalize().at(file)?));
    }
    let files = Vec::from_iter(files.iter().map(|(name, file)| (*name, file.as_path())));
    model.refresh_with(app, &upload(model, &dir.join(charm))?, &files)
}

/// Juju asks for confirmation, also without a terminal.
fn remove_unit(model: &Model, unit: &str, is_forced: bool, reply: Option<&str>) -> Result<Answer> {
    match reply.map(str::trim) {
        None => return Ok(Answer { wants_stdin: true, ..Answer::default() }),
        Some("y" | "yes") if is_forced => model.force_remove_unit(unit)?,
        Some("y" | "yes") => model.remove_unit(unit)?,
        Some(_) => return Err(Error::new("unit removal: aborted")),
    }
    Ok(Answer::printing(format!("will remove unit {unit}\n")))
}

fn borrowed(pairs: &[Pair]) -> Vec<(&str, &str)> {
    pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}
