//! What the rules check, in the order in which it has happened.

use std::cell::{Cell, RefCell};

use raft::Milestone;

use crate::machine::network::MachineId;

thread_local! {
    /// The simulation empties this queue at every observation.
    static EVENTS: RefCell<Vec<Event>> = const { RefCell::new(Vec::new()) };
    static RUNNING: Cell<MachineId> = const { Cell::new(0) };
}

pub enum Event {
    /// A fault has begun or ended.
    FaultChanged,
    Milestone(MachineId, Milestone),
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
    Milestone::observe(|milestone| add(Event::Milestone(RUNNING.get(), milestone)));
}

/// Attributes the following milestones to a machine.
pub fn set_machine(id: MachineId) {
    RUNNING.set(id);
}

pub fn add(event: Event) {
    EVENTS.with_borrow_mut(|events| events.push(event));
}

/// The events since the last call.
pub fn take() -> Vec<Event> {
    EVENTS.take()
}
