//! Fault injection for hooks, machines and addresses.

use std::net::Ipv4Addr;

use super::Model;
use super::machines::machine_named;
use crate::error::{Error, Result};
use crate::init::control;
use crate::journal::Fault;
use crate::run::reboot;
use crate::server::lock;
use crate::{server, uniter};

impl Model {
    /// Injects a one-time fault into a hook.
    pub fn inject(&self, fault: Fault) {
        lock(&self.state).faults.push(fault);
    }

    /// Cuts the power of a machine, given by unit name or machine number. All its processes get SIGKILL, no hook runs
    /// there until [`Model::start_machine`], and Juju leadership moves to another unit.
    pub fn kill_machine(&self, name: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let machine = machine_named(&state, name)?;
        server::kill_hooks(&mut state, machine);
        state.machines.get_mut(&machine).ok_or_else(|| Error::new("no machine"))?.power_off();
        Ok(())
    }

    /// Power is back: enabled services start, then disks are mounted; started units get a `start`
    /// hook.
    pub fn start_machine(&self, name: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let machine = machine_named(&state, name)?;
        reboot(&mut state, machine)
    }

    /// `systemctl restart jujud-machine-N`. Triggers no hook by itself, but the unit agent resynchronises and runs
    /// hooks for the events that it missed.
    pub fn restart_agent(&self, unit: &str) -> Result<()> {
        let mut state = lock(&self.state);
        state.unit(unit)?;
        uniter::restart_agent(&mut state, unit);
        Ok(())
    }

    /// Gives the machine a new address. Triggers config-changed on the unit and relation-changed on its peers. The old
    /// address stays reachable until its listener restarts.
    pub fn change_address(&self, unit: &str) -> Result<Ipv4Addr> {
        let address =
            self.network.lock().unwrap_or_else(std::sync::PoisonError::into_inner).address()?;
        let mut state = lock(&self.state);
        let number = state.unit(unit)?.machine;
        let machine = state.machines.get_mut(&number).ok_or_else(|| Error::new("no machine"))?;
        machine.address = address;
        if machine.is_up {
            control::ask(&machine.root, &["address".into(), address.to_string()])?;
        }
        let units: Vec<String> = state
            .units
            .iter()
            .filter(|(_, unit)| unit.machine == number)
            .map(|(name, _)| name.clone())
            .collect();
        for unit in units {
            let keys = state.network_keys(&unit);
            for relation in state.relations.values_mut() {
                if let Some(bag) = relation.bags.get_mut(&unit) {
                    bag.apply(&keys);
                }
            }
        }
        Ok(address)
    }
}
