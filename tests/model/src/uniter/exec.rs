//! `juju-exec`, the only way for a machine to run a hook by itself. The command waits in the unit agent's queue.

use std::collections::BTreeMap;

use crate::server::failure;
use crate::state::State;
use crate::uniter::{Call, Kind};
use crate::wire::Answer;

/// The name of a `juju-exec` run in the journal.
pub const EXEC_HOOK: &str = "juju-exec";

/// The commands of all units.
#[derive(Debug, Default)]
pub(crate) struct Commands {
    last_id: u64,
    /// A command stays queued even if its caller is killed.
    queued: Vec<Command>,
    /// What `juju-exec` prints and exits with, until its caller has taken it.
    results: BTreeMap<u64, Answer>,
}

/// One call of `juju-exec`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Command {
    id: u64,
    unit: String,
    /// The shell command to run in the unit's hook context.
    pub script: String,
}

impl Commands {
    pub(crate) fn is_empty(&self) -> bool {
        self.queued.is_empty()
    }

    /// The command that `unit` runs next, if any.
    pub(crate) fn next(&self, unit: &str) -> Option<Call> {
        let command = self.queued.iter().find(|command| command.unit == unit)?;
        Some(Call { hook: EXEC_HOOK.into(), kind: Kind::Exec(command.clone()) })
    }

    pub(crate) fn begin(&mut self, command: &Command) {
        self.queued.retain(|other| other != command);
    }

    pub(crate) fn finish(&mut self, command: &Command, result: Answer) {
        self.results.insert(command.id, result);
    }

    /// `None` while the command is queued or runs.
    pub(crate) fn take_result(&mut self, id: u64) -> Option<Answer> {
        self.results.remove(&id)
    }
}

/// Queues `juju-exec UNIT SCRIPT`, and returns the ID of its result. Without an agent it has failed already.
pub(crate) fn submit(state: &mut State, unit: &str, script: &str) -> u64 {
    state.commands.last_id += 1;
    let id = state.commands.last_id;
    state.commands.queued.push(Command { id, unit: unit.into(), script: script.into() });
    fail_without_agent(state);
    id
}

/// Fails the commands of the units whose agent is gone. An agent listens only while it reaches the controller.
pub(crate) fn fail_without_agent(state: &mut State) {
    for command in std::mem::take(&mut state.commands.queued) {
        if state.has_agent(&command.unit) {
            state.commands.queued.push(command);
        } else {
            state.commands.finish(&command, failure("dial unix: connect: connection refused"));
        }
    }
}
