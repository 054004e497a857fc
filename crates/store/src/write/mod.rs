//! Applies commands under the exclusive lock, and runs the other steps that produce a [`Change`].

pub(crate) mod apply;
mod transaction;
mod txn;

use parking_lot::RwLockWriteGuard;

use crate::model::change::Change;
use crate::model::command::Command;
use crate::model::history::HistoryError;
use crate::model::ids::MemberId;
use crate::read::reply::Outcome;
use crate::read::response::{Collector, Delivery};
use crate::state::shared::SharedStore;

impl SharedStore {
    /// Applies commands in log order under one exclusive lock. One outcome per command is appended
    /// to `outcomes`; what the commands changed is appended to `changes`, in order.
    ///
    /// The rows in `changes` must be readable from the history before the next call. Until then the store keeps them in
    /// memory; afterwards it may load them from the history.
    ///
    /// # Errors
    /// When a version that is not in memory cannot be loaded. The state is then half changed and the member must exit.
    pub fn apply(
        &self,
        commands: &[Command],
        outcomes: &mut Vec<Outcome>,
        changes: &mut Vec<Change>,
    ) -> Result<(), HistoryError> {
        let whole = |_: &Command| Delivery::Send { inline_bytes_max: usize::MAX };
        self.apply_each(commands, outcomes, changes, whole, || {})
    }

    /// As [`Self::apply`], which builds every response whole, but with bounded memory: `delivery`
    /// says what to do with the response of a command that can return stored data. `applied` is
    /// called after every command. Both run under the lock.
    ///
    /// # Errors
    /// As [`Self::apply`].
    pub fn apply_each(
        &self,
        commands: &[Command],
        outcomes: &mut Vec<Outcome>,
        changes: &mut Vec<Change>,
        delivery: impl Fn(&Command) -> Delivery,
        mut applied: impl FnMut(),
    ) -> Result<(), HistoryError> {
        let mut store = self.store.write();
        store.begin_slice();
        for command in commands {
            let returns_data = command.op().returns_stored_data();
            let delivery = if returns_data { delivery(command) } else { Delivery::Discard };
            let mut collector = Collector::new(delivery, store.current);
            let outcome = store.apply(command, self.history(), changes, &mut collector)?;
            let outcome =
                outcome.map(|reply| collector.finish(reply, |main| self.pins().pin(main)));
            outcomes.push(outcome);
            applied();
        }
        self.publish(&store);
        // Reads that wait go first, also if the next batch is ready.
        RwLockWriteGuard::unlock_fair(store);
        Ok(())
    }

    /// After a membership change, deletes the published attributes of all members that are not in `keep`.
    pub fn members_retain(&self, keep: &[MemberId], changes: &mut Vec<Change>) {
        self.store.write().members_retain(keep, changes);
    }

    /// Tells the store that the next log entry is the first of a new term.
    pub fn begin_term(&self, changes: &mut Vec<Change>) {
        self.store.write().lease_checkpoints.begin_term(changes);
    }

    /// One step of physical compaction: drops from the index at most `rows_max` rows compacted at or below `upto`, and
    /// lists them in `changes` for the database to delete. Returns `false` when nothing is left to do for now. Call
    /// from the task that calls `apply`, so that the deletion reaches the database after the rows themselves.
    pub fn compact_step(&self, upto: i64, rows_max: usize, changes: &mut Vec<Change>) -> bool {
        let mut store = self.store.write();
        // The exclusive lock prevents a reader from pinning a revision between this check and the removal.
        let upto = self.pins().lowest().map_or(upto, |pin| pin.min(upto));
        let has_more = store.compact_step(upto, rows_max, changes);
        self.retain_from(store.trim.begun());
        has_more
    }
}
