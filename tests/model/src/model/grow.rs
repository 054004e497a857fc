//! Adding applications, units and machines.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use super::{Model, NO_MACHINE, link};
use crate::charm::{Charm, Role};
use crate::error::{Error, ErrorContext, Result};
use crate::machine::Machine;
use crate::server::lock;
use crate::state::{App, Bag, End, Lifecycle, Relation, State, Status, Unit, dashed};
use crate::storage::{self, Directive};
use crate::uniter::tidy;

impl Model {
    /// `juju deploy`: an application with `count` units from an unpacked charm. `config` and
    /// `storage` (`data`, `data=rootfs`) are typed as at the command line. No hook runs yet: see
    /// [`Model::step`] and [`Model::settle`].
    pub fn deploy(
        &self,
        charm: &Path,
        app: &str,
        count: u32,
        config: &[(&str, &str)],
        storage: &[&str],
    ) -> Result<Vec<String>> {
        self.deploy_app(charm, app, config)?;
        self.add_units(app, count, storage)
    }

    /// `juju deploy --to 0,1`: deploys one unit on each of these machines, which keep their existing files.
    pub fn deploy_to(
        &self,
        charm: &Path,
        app: &str,
        machines: &[u32],
        config: &[(&str, &str)],
        storage: &[&str],
    ) -> Result<Vec<String>> {
        self.deploy_app(charm, app, config)?;
        self.add_units_to(app, machines, storage)
    }

    fn deploy_app(&self, charm: &Path, app: &str, config: &[(&str, &str)]) -> Result<()> {
        let charm = Charm::read(charm)?;
        let mut values = BTreeMap::new();
        for (option, typed) in config {
            values.insert((*option).to_owned(), charm.option_value(option, typed)?);
        }
        let peers: Vec<String> = charm
            .endpoints
            .iter()
            .filter(|(_, (role, _))| *role == Role::Peer)
            .map(|(name, _)| name.clone())
            .collect();
        self.new_app(app, Some(charm), values)?;
        for endpoint in peers {
            let end = End { app: app.into(), endpoint, role: Role::Peer };
            add_relation(&mut lock(&self.state), vec![end]);
        }
        Ok(())
    }

    /// A consumer: an application without charm whose units show and write databags, and run
    /// nothing. Relate it with [`Model::relate`], read it with [`Model::databag`].
    pub fn deploy_consumer(&self, app: &str, count: u32) -> Result<Vec<String>> {
        self.new_app(app, None, BTreeMap::new())?;
        self.add_units(app, count, &[])
    }

    /// Like [`Model::deploy`], but in a second model, from which the application consumes offers. It cannot share its
    /// secrets with this model, and finds this model's secrets only by a URI that names the model.
    pub fn deploy_remote(
        &self,
        charm: &Path,
        app: &str,
        count: u32,
        config: &[(&str, &str)],
    ) -> Result<Vec<String>> {
        self.deploy_app(charm, app, config)?;
        lock(&self.state).remote_apps.insert(app.into());
        self.add_units(app, count, &[])
    }

    pub(super) fn new_app(
        &self,
        name: &str,
        charm: Option<Charm>,
        config: BTreeMap<String, Value>,
    ) -> Result<()> {
        let mut state = lock(&self.state);
        if state.apps.contains_key(name) {
            return Err(Error::new(format!("application \"{name}\" already exists")));
        }
        let app = App {
            charm,
            charm_revision: 0,
            url_revision: 0,
            config,
            reset_unannounced: BTreeMap::new(),
            resources: BTreeMap::new(),
            next_unit: 0,
            leader: None,
            lease_ends_at: None,
            status: None,
            workload_version: String::new(),
            leader_settings: Bag::new(),
            leader_settings_version: 0,
            is_dying: false,
        };
        state.apps.insert(name.into(), app);
        Ok(())
    }

    /// `juju add-unit -n`: adds units, each on a new machine, and returns their names.
    pub fn add_units(&self, app: &str, count: u32, storage: &[&str]) -> Result<Vec<String>> {
        self.place_units(app, &vec![None; count as usize], storage)
    }

    /// `juju add-unit --to 0,1`: a new unit on each of these machines. Units of one machine run
    /// their hooks one at a time.
    pub fn add_units_to(
        &self,
        app: &str,
        machines: &[u32],
        storage: &[&str],
    ) -> Result<Vec<String>> {
        let machines: Vec<Option<u32>> = machines.iter().copied().map(Some).collect();
        self.place_units(app, &machines, storage)
    }

    fn place_units(
        &self,
        app: &str,
        machines: &[Option<u32>],
        storage: &[&str],
    ) -> Result<Vec<String>> {
        let directives = storage_of(&lock(&self.state), app, storage)?;
        let mut names = Vec::new();
        for machine in machines {
            let name = self.new_unit(app, *machine)?;
            let mut state = lock(&self.state);
            directives.iter().try_for_each(|asked| storage::add(&mut state, &name, asked))?;
            names.push(name);
        }
        // Elect a leader only after all units exist, so that the seed can pick any of them.
        tidy(&mut lock(&self.state));
        Ok(names)
    }

    /// `juju add-unit --attach-storage data/0`: adds a unit with a detached storage instance.
    pub fn add_unit_with_storage(&self, app: &str, id: &str) -> Result<String> {
        let name = self.new_unit(app, None)?;
        storage::attach(&mut lock(&self.state), &name, id)?;
        Ok(name)
    }

    pub(super) fn new_unit(&self, app: &str, machine: Option<u32>) -> Result<String> {
        let (name, has_charm) = {
            let mut state = lock(&self.state);
            if let Some(number) = machine.filter(|number| !state.machines.contains_key(number)) {
                return Err(Error::new(format!("machine {number} not found")));
            }
            let app_state = state.app_mut(app)?;
            let name = format!("{app}/{}", app_state.next_unit);
            app_state.next_unit += 1;
            (name, app_state.charm.is_some())
        };
        if has_charm {
            let tools = self.runner.dir.join("tools").join(dashed(&name));
            std::fs::create_dir_all(&tools).at(tools.display())?;
            for tool in self.options.juju.tools() {
                link(&self.programs.join("hook-tool"), &tools.join(tool))?;
            }
        }
        let machine = match machine {
            Some(machine) => machine,
            None if has_charm => self.new_machine()?,
            None => NO_MACHINE,
        };
        let unit = Unit {
            app: app.into(),
            machine,
            life: Lifecycle::Alive,
            is_installed: false,
            is_started: false,
            is_stopped: false,
            must_start: false,
            must_update_status: false,
            update_status_at: lock(&self.state).clock.next_update_status(),
            config_seen: None,
            config_at_start: None,
            config_again: false,
            charm_revision: 0,
            is_leader_seen: None,
            leader_settings_seen: 0,
            scopes: BTreeMap::new(),
            error: None,
            status: if has_charm {
                Status::new("waiting", "installing agent")
            } else {
                Status::new("active", "")
            },
            ports: std::collections::BTreeSet::new(),
            state: Bag::new(),
            tracked: BTreeMap::new(),
            announced: BTreeMap::new(),
            labels: BTreeMap::new(),
            keeps_storage: true,
        };
        lock(&self.state).units.insert(name.clone(), unit);
        Ok(name)
    }

    pub(super) fn new_machine(&self) -> Result<u32> {
        let address =
            self.network.lock().unwrap_or_else(std::sync::PoisonError::into_inner).address()?;
        let number = {
            let mut state = lock(&self.state);
            state.counters.machine += 1;
            state.counters.machine - 1
        };
        let root = self.runner.dir.join(format!("m{number}"));
        let machine = Machine::start(
            &self.programs.join("machine-init"),
            root,
            address,
            self.options.simulation.clone(),
        )?;
        lock(&self.state).machines.insert(number, machine);
        Ok(number)
    }
}

/// The requested storage, plus any storage that the charm requires.
fn storage_of(state: &State, app: &str, asked: &[&str]) -> Result<Vec<Directive>> {
    let charm = state.app(app)?.charm.as_ref();
    let ranges = charm.map(|charm| charm.storage.clone()).unwrap_or_default();
    let mut found = Vec::new();
    for text in asked {
        let directive = Directive::parse(text)?;
        if !ranges.contains_key(&directive.name) {
            let name = &directive.name;
            return Err(Error::new(format!("application \"{app}\" has no storage \"{name}\"")));
        }
        found.push(directive);
    }
    for (name, range) in &ranges {
        let of_name = found.iter().filter(|directive| directive.name == *name);
        let count: u32 = of_name.map(|directive| directive.count).sum();
        if count < range.least {
            found.push(Directive::implied(name, range.least - count));
        }
    }
    Ok(found)
}

pub(super) fn add_relation(state: &mut State, ends: Vec<End>) -> u32 {
    let id = state.counters.relation;
    state.counters.relation += 1;
    let relation = Relation {
        ends,
        bags: BTreeMap::new(),
        in_scope: std::collections::BTreeSet::new(),
        is_gone: false,
        is_dying: false,
    };
    state.relations.insert(id, relation);
    tidy(state);
    id
}
