//! Read-only queries of the model.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde_json::Value;

use super::Model;
use crate::error::{Error, Result};
use crate::journal::Entry;
use crate::server::lock;
use crate::state::Bag;
use crate::status::ModelStatus;

/// An option of an application, as `juju config` shows it.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Setting {
    /// Its name.
    pub name: String,
    /// The value that hooks read, as text; empty if there is neither a value nor a default.
    pub value: String,
    /// The value's origin: `user`, `default` or `unset`.
    pub source: &'static str,
}

impl Model {
    /// `juju config app`: all options, by name.
    pub fn config(&self, app: &str) -> Result<Vec<Setting>> {
        let state = lock(&self.state);
        let set = &state.app(app)?.config;
        let setting = |(name, value): (String, Option<Value>)| {
            let source = match &value {
                None => "unset",
                Some(_) if set.contains_key(&name) => "user",
                Some(_) => "default",
            };
            let value = match value {
                Some(Value::String(text)) => text,
                value => value.map(|value| value.to_string()).unwrap_or_default(),
            };
            Setting { name, value, source }
        };
        Ok(state.config_of(app).into_iter().map(setting).collect())
    }

    /// Resolves `app/leader` to a unit name and returns any other name unchanged. Fails if there is no leader.
    pub fn unit_named(&self, word: &str) -> Result<String> {
        let state = lock(&self.state);
        let app = word.strip_suffix("/leader").and_then(|app| Some((app, state.apps.get(app)?)));
        let Some((name, app)) = app else { return Ok(word.into()) };
        app.leader
            .clone()
            .ok_or_else(|| Error::new(format!("application \"{name}\" has no leader")))
    }

    /// What `juju status` shows.
    pub fn status(&self) -> ModelStatus {
        ModelStatus::of(&lock(&self.state))
    }

    /// The application's leader.
    pub fn leader(&self, app: &str) -> Option<String> {
        lock(&self.state).apps.get(app)?.leader.clone()
    }

    /// Names of the application's units, by number.
    pub fn units(&self, app: &str) -> Vec<String> {
        lock(&self.state).units_of(app)
    }

    /// Address of a unit's machine.
    pub fn address(&self, unit: &str) -> Result<Ipv4Addr> {
        let state = lock(&self.state);
        state
            .machine_of(unit)
            .map(|machine| machine.address)
            .ok_or_else(|| Error::new(format!("unit \"{unit}\" not found")))
    }

    /// Root directory of a unit's machine (`QUORATE_CHARM_ROOT`).
    pub fn root(&self, unit: &str) -> Result<PathBuf> {
        let state = lock(&self.state);
        state
            .machine_of(unit)
            .map(|machine| machine.root.clone())
            .ok_or_else(|| Error::new(format!("unit \"{unit}\" not found")))
    }

    /// Number of a unit's machine.
    pub fn machine(&self, unit: &str) -> Result<u32> {
        Ok(lock(&self.state).unit(unit)?.machine)
    }

    /// Runs the simulated `systemctl` on a machine, given by unit name or number, and returns its exit code and output.
    pub fn systemctl(&self, unit: &str, args: &[&str]) -> Result<(u8, String)> {
        let mut state = lock(&self.state);
        let machine = super::machines::machine_named(&state, unit)?;
        let words: Vec<String> = args.iter().map(|word| (*word).to_owned()).collect();
        let answer = match state.transients.systemctl(machine, &words) {
            Some(answer) => answer,
            None => state
                .machines
                .get(&machine)
                .ok_or_else(|| Error::new("no machine"))?
                .systemctl(args)?,
        };
        Ok((answer.code, format!("{}{}", answer.stdout, answer.stderr)))
    }

    /// The committed databag of `of` in the first relation at `endpoint` (`app:endpoint`) that has one. `of` is a unit
    /// or application on either side, and may have departed.
    pub fn databag(&self, endpoint: &str, of: &str) -> Bag {
        let state = lock(&self.state);
        let (app, endpoint) = endpoint.split_once(':').unwrap_or((endpoint, ""));
        state
            .relations
            .values()
            .filter(|relation| !relation.is_gone)
            .filter(|relation| relation.end(app).is_some_and(|end| end.endpoint == endpoint))
            .find_map(|relation| relation.bags.get(of).map(|bag| bag.values.clone()))
            .unwrap_or_default()
    }

    /// The committed databag of `of` in the relation with this number.
    pub fn databag_in(&self, relation: u32, of: &str) -> Bag {
        let state = lock(&self.state);
        let bag = state.relations.get(&relation).and_then(|relation| relation.bags.get(of));
        bag.map(|bag| bag.values.clone()).unwrap_or_default()
    }

    /// Units in the relation's scope at the endpoint `app:endpoint`, both sides.
    pub fn related_units(&self, endpoint: &str) -> Vec<String> {
        let state = lock(&self.state);
        let (app, endpoint) = endpoint.split_once(':').unwrap_or((endpoint, ""));
        let relations = state
            .relations
            .values()
            .filter(|relation| relation.end(app).is_some_and(|end| end.endpoint == endpoint));
        relations.flat_map(|relation| relation.in_scope.iter().cloned()).collect()
    }

    /// Ids of the storages, with the unit each is attached to.
    pub fn storages(&self) -> BTreeMap<String, Option<String>> {
        lock(&self.state)
            .storages
            .iter()
            .map(|(id, storage)| (id.clone(), storage.unit.clone()))
            .collect()
    }

    /// Where a storage is mounted.
    pub fn storage_location(&self, id: &str) -> Option<PathBuf> {
        lock(&self.state).storages.get(id).map(|storage| storage.disk.location.clone())
    }

    /// Every hook and action that was run, oldest first.
    pub fn journal(&self) -> Vec<Entry> {
        lock(&self.state).journal.clone()
    }

    /// The length of [`Model::journal`].
    pub fn hook_count(&self) -> usize {
        lock(&self.state).journal.len()
    }

    /// Names of the hooks a unit has run, oldest first; remote unit after a space.
    pub fn hooks(&self, unit: &str) -> Vec<String> {
        let of_unit = |entry: &&Entry| entry.unit == unit;
        let text = |entry: &Entry| format!("{} {}", entry.hook, entry.about).trim_end().to_owned();
        lock(&self.state).journal.iter().filter(of_unit).map(text).collect()
    }

    /// What was logged and printed (`juju debug-log`), oldest first.
    pub fn log(&self) -> Vec<String> {
        lock(&self.state).log.clone()
    }

    /// The last lines of the log, for messages of failed tests.
    pub fn journal_text(&self, lines: usize) -> String {
        let log = &lock(&self.state).log;
        log[log.len().saturating_sub(lines)..].join("\n")
    }
}
