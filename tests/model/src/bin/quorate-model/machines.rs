//! Commands for applications, machines and storage.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use model::{Error, Model, Result};

use super::pairs;

/// Placement and storage of new units.
#[derive(Args)]
pub struct Placement {
    /// How many units.
    #[arg(short, long, default_value_t = 1)]
    n: u32,
    /// Existing machines, one for each unit: `--to 0,1`.
    #[arg(long, value_delimiter = ',')]
    to: Vec<u32>,
    /// Storage for each unit: `data`, `data=rootfs`.
    #[arg(long)]
    storage: Vec<String>,
    /// A detached storage instance for the single new unit: `data/0`.
    #[arg(long, conflicts_with_all = ["to", "storage"])]
    attach_storage: Option<String>,
}

impl Placement {
    /// Adds the units and returns their names.
    pub fn add(&self, model: &Model, app: &str) -> Result<String> {
        let storage: Vec<&str> = self.storage.iter().map(String::as_str).collect();
        let names = match &self.attach_storage {
            Some(id) => vec![model.add_unit_with_storage(app, id)?],
            None if self.to.is_empty() => model.add_units(app, self.n, &storage)?,
            None => model.add_units_to(app, &self.machines()?, &storage)?,
        };
        Ok(format!("{}\n", names.join(" ")))
    }

    /// In Juju, `-n 3 --to 0` puts two of the units on new machines. Here `--to` must list a machine for each unit.
    fn machines(&self) -> Result<Vec<u32>> {
        if self.n > 1 && self.n as usize != self.to.len() {
            return Err(Error::new(format!("-n {}: list one machine per unit in --to", self.n)));
        }
        Ok(self.to.clone())
    }
}

/// Commands for a running model's applications and storage.
#[derive(Subcommand)]
pub enum Command {
    /// Deploy an unpacked charm: `deploy DIR etcd2 -n 3 --to 0,1,2`.
    Deploy {
        /// Directory of the unpacked charm.
        charm: PathBuf,
        /// Name of the application.
        app: String,
        /// Options of the charm, `name=value`.
        #[arg(long)]
        config: Vec<String>,
        #[command(flatten)]
        placement: Placement,
    },
    /// Remove an application with all its units; their machines stay.
    RemoveApplication {
        /// The application.
        app: String,
        /// Delete its storage.
        #[arg(long)]
        destroy_storage: bool,
    },
    /// Show machines, also those without a unit.
    Machines,
    /// Show storage, including detached instances.
    Storage,
    /// Give a unit new storage: `add-storage etcd/0 data=rootfs`.
    AddStorage {
        /// Unit.
        unit: String,
        /// Storage name, and a pool.
        storage: String,
    },
    /// Attach a detached storage instance to a unit: `attach-storage etcd/0 data/1`.
    AttachStorage {
        /// Unit.
        unit: String,
        /// Storage.
        #[arg(required = true)]
        storage: Vec<String>,
    },
    /// Detach storage from its unit: `detach-storage data/0`.
    DetachStorage {
        /// Storage.
        #[arg(required = true)]
        storage: Vec<String>,
    },
}

/// Executes the command and returns its output.
pub fn run(model: &Model, command: Command) -> Result<String> {
    match command {
        Command::Deploy { charm, app, config, placement } => {
            model.deploy(&charm, &app, 0, &pairs(&config)?, &[])?;
            return placement.add(model, &app);
        }
        Command::RemoveApplication { app, destroy_storage: true } => {
            model.remove_app_destroying_storage(&app)?
        }
        Command::RemoveApplication { app, destroy_storage: false } => model.remove_app(&app)?,
        Command::Machines => return Ok(machines(model)),
        Command::Storage => return Ok(storages(model)),
        Command::AddStorage { unit, storage } => model.add_storage(&unit, &storage)?,
        Command::AttachStorage { unit, storage } => {
            storage.iter().try_for_each(|id| model.attach_storage(&unit, id))?
        }
        Command::DetachStorage { storage } => {
            storage.iter().try_for_each(|id| model.detach_storage(id))?
        }
    }
    Ok(String::new())
}

fn machines(model: &Model) -> String {
    let line = |machine: model::MachineStatus| {
        let state = if machine.is_up { "started" } else { "down" };
        let (number, units) = (machine.number, machine.units.join(" "));
        format!("{number:<7}  {state:<7}  {:<15}  {units}\n", machine.address)
    };
    let lines: String = model.machines().into_iter().map(line).collect();
    format!("Machine  State    Address          Units\n{lines}")
}

fn storages(model: &Model) -> String {
    let line = |(id, unit): (String, Option<String>)| {
        let place = model.storage_location(&id).unwrap_or_default();
        format!("{id:<10}  {:<10}  {}\n", unit.unwrap_or_default(), place.display())
    };
    let lines: String = model.storages().into_iter().map(line).collect();
    format!("Storage     Unit        Mount point\n{lines}")
}
