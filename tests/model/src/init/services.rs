//! The services of a machine by their unit files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::conditions;
use super::service::{Phase, Service};
use super::unit_file::UnitFile;

/// The services that have been loaded so far.
#[derive(Debug)]
pub(super) struct Services {
    root: PathBuf,
    all: BTreeMap<String, Service>,
}

impl Services {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { root, all: BTreeMap::new() }
    }

    /// The directory of unit files.
    pub(super) fn files(&self) -> PathBuf {
        self.root.join("etc/systemd/system")
    }

    /// Where `systemctl enable` puts its links.
    pub(super) fn wants(&self) -> PathBuf {
        self.files().join("multi-user.target.wants")
    }

    /// Names of the enabled services.
    pub(super) fn enabled(&self) -> Vec<String> {
        let links = std::fs::read_dir(self.wants()).into_iter().flatten().flatten();
        links.map(|link| link.file_name().to_string_lossy().into_owned()).collect()
    }

    /// A service by its unit file; the file is read the first time and at daemon-reload.
    pub(super) fn load(&mut self, name: &str) -> Result<&mut Service, String> {
        if !self.all.contains_key(name) {
            let path = self.files().join(name);
            if !path.exists() {
                return Err(format!("Unit {name} could not be found."));
            }
            let unit = read(&path)
                .map_err(|error| format!("Unit {name} has a bad unit file setting: {error}"))?;
            self.all.insert(name.into(), Service::new(name, &self.root, unit));
        }
        self.all.get_mut(name).ok_or_else(|| format!("Unit {name} could not be found."))
    }

    /// Adds a service without a unit file, in place of one that has ended.
    pub(super) fn add_transient(&mut self, name: &str, text: &str) -> Result<&mut Service, String> {
        if self.get(name).is_some_and(|old| !matches!(old.phase, Phase::Inactive | Phase::Failed)) {
            return Err(format!("Unit {name} was already loaded"));
        }
        let service = Service::new(name, &self.root, UnitFile::parse(text)?);
        Ok(self.all.entry(name.into()).insert_entry(service).into_mut())
    }

    /// `systemctl daemon-reload`.
    pub(super) fn reload_files(&mut self) {
        let dir = self.files();
        for (name, service) in &mut self.all {
            match read(&dir.join(name)) {
                Ok(unit) => service.unit = unit,
                Err(error) => eprintln!("{name}: {error}"),
            }
        }
        self.all
            .retain(|name, service| service.phase != Phase::Inactive || dir.join(name).exists());
    }

    pub(super) fn get(&self, name: &str) -> Option<&Service> {
        self.all.get(name)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Service> {
        self.all.values_mut()
    }
}

fn read(path: &Path) -> Result<UnitFile, String> {
    let unit = UnitFile::read(path)?;
    match conditions::unknown(&unit) {
        Some(setting) => Err(format!("the simulator does not support {setting}=")),
        None => Ok(unit),
    }
}
