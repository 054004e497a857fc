//! Operations on machines and storage.

use std::net::Ipv4Addr;

use super::Model;
use crate::error::{Error, Result};
use crate::server::lock;
use crate::state::State;
use crate::storage::{self, Directive};

/// The status of one machine. A machine remains when its units are removed.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct MachineStatus {
    /// The machine number, as used by `--to`.
    pub number: u32,
    /// Its address.
    pub address: Ipv4Addr,
    /// Whether the machine is powered on.
    pub is_up: bool,
    /// Names of the units on it.
    pub units: Vec<String>,
}

impl Model {
    /// `juju machines`.
    pub fn machines(&self) -> Vec<MachineStatus> {
        let state = lock(&self.state);
        let of = |number: u32| {
            let units = state.units.iter().filter(|(_, unit)| unit.machine == number);
            units.map(|(name, _)| name.clone()).collect()
        };
        let machines = state.machines.iter().map(|(number, machine)| MachineStatus {
            number: *number,
            address: machine.address,
            is_up: machine.is_up,
            units: of(*number),
        });
        machines.collect()
    }

    /// `juju add-machine zone=NAME`, or a manual machine if `zone` is empty. Returns the machine's number.
    pub fn add_machine(&self, zone: &str) -> Result<u32> {
        let number = self.new_machine()?;
        lock(&self.state).machines.get_mut(&number).expect("it was just added").zone = zone.into();
        Ok(number)
    }

    /// `juju bind app endpoint=space`, for one unit: its machine gets another address, which `network-get` reports for
    /// that endpoint. A service that listens on the wildcard address is not reachable there.
    pub fn bind(&self, unit: &str, endpoint: &str) -> Result<Ipv4Addr> {
        let address =
            self.network.lock().unwrap_or_else(std::sync::PoisonError::into_inner).address()?;
        let mut state = lock(&self.state);
        let number = state.unit(unit)?.machine;
        let machine = state.machines.get_mut(&number).ok_or_else(|| Error::new("no machine"))?;
        machine.bindings.insert(endpoint.into(), address);
        Ok(address)
    }

    /// `juju add-storage unit data=rootfs`.
    pub fn add_storage(&self, unit: &str, directive: &str) -> Result<()> {
        let directive = Directive::parse(directive)?;
        storage::add(&mut lock(&self.state), unit, &directive)
    }

    /// `juju attach-storage unit data/0`: attaches detached storage to an existing unit. Pending hooks run before it is
    /// mounted.
    pub fn attach_storage(&self, unit: &str, id: &str) -> Result<()> {
        storage::attach(&mut lock(&self.state), unit, id)
    }

    /// `juju detach-storage data/0`: the unit stays. The storage can be attached again once its
    /// hook has run and nothing on the machine has a file open there.
    pub fn detach_storage(&self, id: &str) -> Result<()> {
        storage::begin_detach(&mut lock(&self.state), id)
    }

    /// Sets whether a storage's disk is present on later boots. An absent disk is mounted as soon as it reappears;
    /// until then its mount point is a directory on the root disk.
    pub fn show_disk(&self, id: &str, is_there: bool) -> Result<()> {
        let mut state = lock(&self.state);
        storage::show_disk(&mut state, id, is_there)
    }
}

/// Resolves a unit name or machine number to a machine.
pub(super) fn machine_named(state: &State, name: &str) -> Result<u32> {
    match name.parse() {
        Ok(number) if state.machines.contains_key(&number) => Ok(number),
        Ok(number) => Err(Error::new(format!("machine {number} not found"))),
        Err(_) => Ok(state.unit(name)?.machine),
    }
}
