//! Fault injection for hooks, machines and addresses.

use std::net::Ipv4Addr;

use super::Model;
use super::machines::machine_named;
use crate::error::{Error, Result};
use crate::journal::Fault;
use crate::run::reboot;
use crate::server::lock;
use crate::state::Failure;
use crate::tools::secret::bare;
use crate::uniter::exec;
use crate::uniter::{Call, Kind};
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
        server::kill_hooks(&mut state, machine, server::POWER_LOSS);
        state.timers.clear(machine);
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

    /// `systemctl restart jujud-machine-N`. A running hook fails. The restart triggers no hook by itself, but the unit agent
    /// resynchronises and runs hooks for the events that it missed.
    pub fn restart_agent(&self, unit: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let machine = state.unit(unit)?.machine;
        server::kill_hooks(&mut state, machine, server::AGENT_RESTART);
        uniter::restart_agent(&mut state, unit);
        Ok(())
    }

    /// `systemctl stop jujud-machine-N`. A running hook fails, and the units of the machine run nothing until
    /// [`Model::start_agent`] or a reboot. Their services keep running.
    pub fn stop_agent(&self, unit: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let machine = state.unit(unit)?.machine;
        server::kill_hooks(&mut state, machine, server::AGENT_RESTART);
        state.stopped_agents.insert(machine);
        exec::fail_without_agent(&mut state);
        Ok(())
    }

    /// `systemctl start jujud-machine-N`. Triggers no hook by itself.
    pub fn start_agent(&self, unit: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let machine = state.unit(unit)?.machine;
        if state.stopped_agents.remove(&machine) {
            let there = state.units.iter().filter(|(_, unit)| unit.machine == machine);
            for name in there.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
                uniter::restart_agent(&mut state, &name);
            }
        }
        Ok(())
    }

    /// Makes the controller unreachable. Running hooks fail, and so does every `juju-exec`.
    pub fn stop_controller(&self) {
        let mut state = lock(&self.state);
        state.is_controller_down = true;
        for machine in state.machines.keys().copied().collect::<Vec<_>>() {
            server::kill_hooks(&mut state, machine, server::AGENT_RESTART);
        }
        exec::fail_without_agent(&mut state);
    }

    /// Lets the agents reconnect. Triggers no hook by itself.
    pub fn start_controller(&self) {
        let mut state = lock(&self.state);
        state.is_controller_down = false;
        for name in state.units.keys().cloned().collect::<Vec<_>>() {
            uniter::restart_agent(&mut state, &name);
        }
    }

    /// Runs `secret-remove` again for a revision that may be gone, as Juju 3 sometimes does (juju/juju#19036).
    pub fn repeat_secret_remove(&self, unit: &str, uri: &str, revision: u32) -> Result<()> {
        let call =
            Call { hook: "secret-remove".into(), kind: Kind::SecretRemove(bare(uri), revision) };
        lock(&self.state).unit_mut(unit)?.error = Some(Failure { call, tries: 0 });
        Ok(())
    }

    /// Makes every call of a hook tool fail with `error`, or work again.
    pub fn break_tool(&self, tool: &str, error: Option<&str>) {
        let tools = &mut lock(&self.state).broken_tools;
        match error {
            Some(error) => tools.insert(tool.into(), error.into()),
            None => tools.remove(tool),
        };
    }

    /// Sets whether the controller drops the grant of a secret that the same hook creates, as some builds of Juju 4.0 do
    /// (juju/juju#23022).
    pub fn drop_grants(&self, is_dropping: bool) {
        lock(&self.state).drops_grants = is_dropping;
    }

    /// Gives the machine a new address. Triggers config-changed on the unit, and after that hook relation-changed on its
    /// peers. The old address stays reachable until its listener restarts.
    pub fn change_address(&self, unit: &str) -> Result<Ipv4Addr> {
        let address =
            self.network.lock().unwrap_or_else(std::sync::PoisonError::into_inner).address()?;
        let mut state = lock(&self.state);
        let number = state.unit(unit)?.machine;
        let machine = state.machines.get_mut(&number).ok_or_else(|| Error::new("no machine"))?;
        machine.set_address(address)?;
        Ok(address)
    }
}
