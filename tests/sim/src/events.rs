//! What the rules check, in the order in which it has happened.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use raft::{Milestone, RecoveryPlan};

use crate::contents::Contents;
use crate::machine::network::MachineId;

thread_local! {
    /// The simulation empties this queue at every observation.
    static EVENTS: RefCell<Vec<Event>> = const { RefCell::new(Vec::new()) };
    /// The inheritance rule empties this queue after every tick.
    static REPLACEMENTS: RefCell<Vec<Replacement>> = const { RefCell::new(Vec::new()) };
    /// By cluster ID. The inheritance rule empties this too.
    static FIRST_STATES: RefCell<BTreeMap<u64, (MachineId, Contents)>> = RefCell::default();
    static RUNNING: Cell<MachineId> = const { Cell::new(0) };
    /// The action of each machine's latest startup decision.
    static LAST_ACTIONS: RefCell<BTreeMap<MachineId, String>> = RefCell::default();
}

/// A startup decision, by the names of raft's `DirectoryState` and `JoinAction` variants.
pub struct Decision {
    pub directory: String,
    pub action: String,
}

/// A recovery on `machine` has built `cluster` from data of `parent`.
#[derive(Clone, Copy)]
pub struct Replacement {
    pub machine: MachineId,
    pub parent: u64,
    pub cluster: u64,
}

pub enum Event {
    /// A fault has begun or ended.
    FaultChanged,
    Milestone(MachineId, Milestone),
    Decision(MachineId, Decision),
    /// A member has shown this plan to the operator.
    RecoveryPlan(RecoveryPlan),
    /// A process has exited because its disk is another member's. Holds the line of the timeline.
    WrongDiskExit(String),
    /// The operator's removal of a member has ended. Holds the error if that was a timeout.
    Removal {
        timeout: Option<String>,
    },
    /// A member was asked to remove itself, and knows that it has been removed.
    OwnRemoval {
        is_confirmed: bool,
    },
}

/// Starts to record the members' milestones.
pub fn start() {
    Milestone::observe(|milestone| {
        let machine = RUNNING.get();
        if let Milestone::Replaced { parent, cluster } = milestone {
            REPLACEMENTS.with_borrow_mut(|all| all.push(Replacement { machine, parent, cluster }));
        }
        add(Event::Milestone(machine, milestone));
    });
}

/// Attributes the following milestones to a machine.
pub fn set_machine(id: MachineId) {
    RUNNING.set(id);
}

pub fn add(event: Event) {
    EVENTS.with_borrow_mut(|events| events.push(event));
}

/// Records a decision of the machine that runs.
pub fn add_decision(decision: Decision) {
    LAST_ACTIONS.with_borrow_mut(|actions| actions.insert(RUNNING.get(), decision.action.clone()));
    add(Event::Decision(RUNNING.get(), decision));
}

/// A machine whose latest decision since [`clear_last_actions`] is `action`.
pub fn machine_deciding(action: &str) -> Option<MachineId> {
    LAST_ACTIONS.with_borrow(|actions| actions.keys().copied().find(|id| actions[id] == action))
}

pub fn clear_last_actions() {
    LAST_ACTIONS.with_borrow_mut(BTreeMap::clear);
}

/// The replacements since the last call.
pub fn take_replacements() -> Vec<Replacement> {
    REPLACEMENTS.take()
}

/// Records the state with which the machine that runs has begun `cluster`, unless one is recorded already.
pub fn add_first_state(cluster: u64, read: impl FnOnce() -> Contents) {
    FIRST_STATES.with_borrow_mut(|states| {
        states.entry(cluster).or_insert_with(|| (RUNNING.get(), read()));
    });
}

/// The first states since the last call, by cluster ID.
pub fn take_first_states() -> BTreeMap<u64, (MachineId, Contents)> {
    FIRST_STATES.take()
}

/// The events since the last call.
pub fn take() -> Vec<Event> {
    EVENTS.take()
}
