//! The lifecycle of storage instances: creation, attachment, mounting, detachment and deletion.

use std::path::PathBuf;

use crate::disk::Disk;
use crate::error::{Error, ErrorContext, Result};
use crate::random::Random;
use crate::state::{Lifecycle, State, app_of};
use crate::uniter;

/// The pool whose storage is a bind-mounted directory of the machine and cannot move to another machine.
const ROOTFS: &str = "rootfs";
/// The default pool, as on a cloud with block storage.
const DEFAULT_POOL: &str = "ebs";
/// Juju pools that the simulator does not support.
const UNKNOWN_POOLS: &[&str] = &["loop", "tmpfs"];

/// A storage instance's attachment state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Belongs to no unit.
    Free,
    /// Given to a unit and not mounted yet: `storage-list` names it, `storage-get` fails.
    Pending,
    /// Mounted: storage-attached is due.
    Mounted,
    /// storage-attached has run.
    Attached,
    /// Being detached from a unit that remains: storage-detaching is pending.
    Dying,
}

/// A storage instance.
#[derive(Debug)]
pub(crate) struct Storage {
    /// Its name in the charm.
    pub name: String,
    pub unit: Option<String>,
    pub stage: Stage,
    pub disk: Disk,
    /// The machine that holds the disk, possibly after the unit has released it.
    machine: Option<u32>,
    /// Whether to delete the storage once it is detached from its machine.
    is_marked_for_deletion: bool,
    /// The last mount or unmount error, kept so that it is logged only once.
    problem: String,
}

impl Storage {
    /// Whether storage-attached has run and storage-detaching has not.
    pub(crate) fn is_attached(&self) -> bool {
        matches!(self.stage, Stage::Attached | Stage::Dying)
    }

    fn is_detachable(&self) -> bool {
        self.disk.has_mount_unit
    }
}

/// What `--storage` asks for: `data`, `data=rootfs`, `data=ebs,2,20G`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Directive {
    pub name: String,
    pub count: u32,
    pool: String,
}

impl Directive {
    /// Storages from the default pool.
    pub(crate) fn new(name: &str, count: u32) -> Self {
        Self { name: name.into(), count, pool: DEFAULT_POOL.into() }
    }

    /// The directive that Juju assumes for required storage that the operator did not specify.
    pub(crate) fn implied(name: &str, count: u32) -> Self {
        Self { pool: ROOTFS.into(), ..Self::new(name, count) }
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        let (name, rest) = text.split_once('=').unwrap_or((text, ""));
        let mut directive = Self::new(name, 1);
        for part in rest.split(',').filter(|part| !part.is_empty()) {
            let unit = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
            match (part.parse(), unit.len() < part.len()) {
                (Ok(count), _) => directive.count = count,
                // Ignore a size: directories have none.
                (Err(_), true) => {}
                (Err(_), false) => directive.pool = part.into(),
            }
        }
        if UNKNOWN_POOLS.contains(&directive.pool.as_str()) {
            return Err(Error::new(format!(
                "the simulator does not support pool \"{}\"",
                directive.pool
            )));
        }
        Ok(directive)
    }
}

/// New storages for a unit.
pub(crate) fn add(state: &mut State, unit: &str, directive: &Directive) -> Result<()> {
    check_count_limit(state, unit, &directive.name, directive.count)?;
    for _ in 0..directive.count {
        add_one(state, unit, directive)?;
    }
    Ok(())
}

fn add_one(state: &mut State, unit: &str, directive: &Directive) -> Result<()> {
    let number = state.counters.storage;
    let id = format!("{}/{number}", directive.name);
    let root = root_of(state, unit)?;
    let is_bound = directive.pool == ROOTFS;
    let away = if is_bound {
        root.join("var/lib/juju/storage/rootfs").join(number.to_string())
    } else {
        state.disks.join(id.replace('/', "-"))
    };
    let disk = Disk::new(&id, location(&root, &id), away, !is_bound)?;
    state.counters.storage += 1;
    let storage = Storage {
        name: directive.name.clone(),
        unit: Some(unit.into()),
        stage: Stage::Pending,
        disk,
        machine: None,
        is_marked_for_deletion: false,
        problem: String::new(),
    };
    state.storages.insert(id, storage);
    Ok(())
}

fn root_of(state: &State, unit: &str) -> Result<PathBuf> {
    let machine = state.machine_of(unit);
    machine
        .map(|machine| machine.root.clone())
        .ok_or_else(|| Error::new(format!("unit \"{unit}\" has no machine")))
}

fn location(root: &std::path::Path, id: &str) -> PathBuf {
    root.join("var/lib/juju/storage").join(id)
}

/// Checks that adding `count` instances stays within the charm's maximum for this storage.
pub(crate) fn check_count_limit(state: &State, unit: &str, name: &str, count: u32) -> Result<()> {
    let app = app_of(unit);
    let charm = state.app(app)?.charm.as_ref();
    let range = charm
        .and_then(|charm| charm.storage.get(name))
        .ok_or_else(|| Error::new(format!("application \"{app}\" has no storage \"{name}\"")))?;
    let is_own = |storage: &&Storage| storage.unit.as_deref() == Some(unit) && storage.name == name;
    let count = state.storages.values().filter(is_own).count() + count as usize;
    match range.most {
        Some(most) if count > most as usize => Err(Error::new(format!(
            "storage attachment \"{name}\" count {count} would exceed the charm's maximum count of \
             {most}"
        ))),
        _ => Ok(()),
    }
}

/// `juju attach-storage`: attaches detached storage to a unit.
pub(crate) fn attach(state: &mut State, unit: &str, id: &str) -> Result<()> {
    let root = root_of(state, unit)?;
    let storage = find(state, id)?;
    if let Some(unit) = &storage.unit {
        return Err(Error::new(format!("storage \"{id}\" is attached to {unit}: detach it first")));
    }
    if let Some(machine) = storage.machine {
        return Err(Error::new(format!("storage \"{id}\" is still in use on machine {machine}")));
    }
    check_count_limit(state, unit, &storage.name, 1)?;
    if let Some(storage) = state.storages.get_mut(id) {
        storage.disk.location = location(&root, id);
        (storage.unit, storage.stage) = (Some(unit.into()), Stage::Pending);
    }
    Ok(())
}

/// `juju detach-storage`: the unit remains and gets storage-detaching.
pub(crate) fn begin_detach(state: &mut State, id: &str) -> Result<()> {
    let storage = find(state, id)?;
    let Some(unit) = &storage.unit else {
        return Err(Error::new(format!("storage \"{id}\" is not attached")));
    };
    if !storage.is_detachable() {
        return Err(Error::new(format!("storage \"{id}\": storage is not detachable")));
    }
    let charm = state.app(app_of(unit))?.charm.as_ref();
    let least = charm.and_then(|charm| charm.storage.get(&storage.name)).map_or(0, |r| r.least);
    let is_own = |other: &&Storage| other.unit == storage.unit && other.name == storage.name;
    if state.storages.values().filter(is_own).count() <= least as usize {
        return Err(Error::new(format!(
            "storage \"{id}\": the charm needs {least} of \"{}\"",
            storage.name
        )));
    }
    match state.storages.get_mut(id) {
        Some(storage) if storage.is_attached() => storage.stage = Stage::Dying,
        _ => release(state, id),
    }
    Ok(())
}

fn find<'a>(state: &'a State, id: &str) -> Result<&'a Storage> {
    state.storages.get(id).ok_or_else(|| Error::new(format!("storage \"{id}\" not found")))
}

/// Releases storage from its unit. Deletes it if it is bound to the machine or marked for destruction.
pub(crate) fn release(state: &mut State, id: &str) {
    let State { storages, units, .. } = state;
    let Some(storage) = storages.get_mut(id) else { return };
    let unit = storage.unit.take().and_then(|unit| units.get(&unit));
    let is_kept = unit.is_none_or(|unit| unit.keeps_storage || unit.life == Lifecycle::Alive);
    storage.is_marked_for_deletion = !is_kept || !storage.is_detachable();
    storage.stage = Stage::Free;
}

/// Advances background storage work: mounts, unmounts and deletions.
pub(crate) fn settle(state: &mut State) {
    let ids: Vec<String> = state.storages.keys().cloned().collect();
    for id in ids {
        let stage = state.storages[&id].stage;
        let done = match stage {
            Stage::Pending if is_time_to_mount(state, &id) => mount(state, &id),
            Stage::Free => unmount(state, &id),
            _ => Ok(()),
        };
        let problem = done.err().map(|error| error.to_string()).unwrap_or_default();
        let Some(storage) = state.storages.get_mut(&id) else { continue };
        let is_news = !problem.is_empty() && storage.problem != problem;
        storage.problem.clone_from(&problem);
        if is_news {
            state.note(format!("{id}: {problem}"));
        }
    }
}

/// Simulates a slow mount: pending hooks run first and see the storage as missing. A hook that fails for that reason
/// finds the storage on its retry. A unit with no pending hooks waits for the mount.
fn is_time_to_mount(state: &State, id: &str) -> bool {
    let Some(name) = &state.storages[id].unit else { return false };
    let is_up = state.machine_of(name).is_some_and(|machine| machine.is_up);
    let has_failed = state.units.get(name).is_some_and(|unit| unit.error.is_some());
    is_up && (has_failed || uniter::next(state, &mut Random::new(0), name).is_none())
}

fn mount(state: &mut State, id: &str) -> Result<()> {
    let State { storages, units, machines, .. } = state;
    let Some(storage) = storages.get_mut(id) else { return Ok(()) };
    let number = storage.unit.as_ref().and_then(|unit| units.get(unit)).map(|unit| unit.machine);
    let machine = number.and_then(|number| machines.get_mut(&number));
    machine.ok_or_else(|| Error::new("no machine"))?.attach(storage.disk.clone())?;
    (storage.machine, storage.stage) = (number, Stage::Mounted);
    Ok(())
}

/// Sets whether the storage's disk is present, now and on later boots of its machine.
pub(crate) fn show_disk(state: &mut State, id: &str, is_there: bool) -> Result<()> {
    let State { storages, machines, .. } = state;
    let machine = storages.get(id).and_then(|storage| machines.get_mut(&storage.machine?));
    let machine =
        machine.ok_or_else(|| Error::new(format!("storage \"{id}\" is on no machine")))?;
    machine.show_disk(id, is_there)
}

/// Fails, and is retried later, while a process on the machine uses the disk.
fn unmount(state: &mut State, id: &str) -> Result<()> {
    let State { storages, machines, .. } = state;
    let Some(storage) = storages.get_mut(id) else { return Ok(()) };
    if let Some(machine) = storage.machine.and_then(|number| machines.get_mut(&number)) {
        machine.detach(id)?;
    }
    storage.machine = None;
    if storage.is_marked_for_deletion
        && let Some(storage) = storages.remove(id)
        && storage.is_detachable()
    {
        // Juju leaves the directories of its pool rootfs on the machine.
        std::fs::remove_dir_all(&storage.disk.away).at(storage.disk.away.display())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directive_has_pool_count_and_size_in_any_order() {
        let parse = |text| Directive::parse(text).unwrap();
        assert_eq!(parse("data"), Directive::new("data", 1));
        assert_eq!(parse("data=20G"), Directive::new("data", 1));
        assert_eq!(parse("data=rootfs"), Directive::implied("data", 1));
        let expected = Directive { name: "data".into(), count: 2, pool: "ssd".into() };
        assert_eq!(parse("data=2,ssd,1.5T"), expected);
        assert!(Directive::parse("data=tmpfs").is_err());
    }
}
