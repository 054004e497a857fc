//! Juju's machine lock: each machine runs at most one hook or action at a time.

use std::collections::BTreeSet;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The machines that run a hook or an action.
#[derive(Debug, Default)]
pub(crate) struct MachineLocks {
    machines: Mutex<Machines>,
    ended: Condvar,
}

#[derive(Debug, Default)]
struct Machines {
    running: BTreeSet<u32>,
    /// Machines that an action is waiting for, one entry per action. No new hook starts on them.
    claimed: Vec<u32>,
}

impl MachineLocks {
    /// The machines that run something now.
    pub(crate) fn running(&self) -> BTreeSet<u32> {
        self.lock().running.clone()
    }

    /// The machines on which no hook may start.
    pub(crate) fn taken(&self) -> BTreeSet<u32> {
        let machines = self.lock();
        machines.running.iter().chain(&machines.claimed).copied().collect()
    }

    /// Marks the machine as running a hook until the returned guard is dropped.
    pub(crate) fn begin(self: &Arc<Self>, machine: u32) -> Running {
        self.lock().running.insert(machine);
        Running { busy: self.clone(), machine }
    }

    /// Reserves the machine for an action, so that no further hook is scheduled on it.
    pub(crate) fn claim(self: &Arc<Self>, machine: u32) -> Reservation {
        self.lock().claimed.push(machine);
        Reservation { busy: self.clone(), machine }
    }

    /// Waits until the set of running machines differs from `before`, or until `limit`. Returns false if nothing is
    /// running.
    pub(crate) fn wait(&self, before: &BTreeSet<u32>, limit: Duration) -> bool {
        let machines = self.lock();
        if machines.running.is_empty() && before.is_empty() {
            return false;
        }
        let all_run = |now: &mut Machines| before.is_subset(&now.running);
        drop(self.ended.wait_timeout_while(machines, limit, all_run));
        true
    }

    fn lock(&self) -> MutexGuard<'_, Machines> {
        self.machines.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An action's reservation of a machine.
#[must_use]
pub(crate) struct Reservation {
    busy: Arc<MachineLocks>,
    machine: u32,
}

impl Reservation {
    /// Waits until the machine is idle, then marks it as running.
    pub(crate) fn begin(self) -> Running {
        let Self { busy, machine } = self;
        let is_busy = |now: &mut Machines| now.running.contains(&machine);
        let free = busy.ended.wait_while(busy.lock(), is_busy);
        let mut machines = free.unwrap_or_else(PoisonError::into_inner);
        machines.running.insert(machine);
        let own = machines.claimed.iter().position(|claimed| *claimed == machine);
        machines.claimed.swap_remove(own.expect("claimed until now"));
        drop(machines);
        Running { busy, machine }
    }
}

/// A guard for a running hook or action.
pub(crate) struct Running {
    busy: Arc<MachineLocks>,
    machine: u32,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.busy.lock().running.remove(&self.machine);
        self.busy.ended.notify_all();
    }
}
