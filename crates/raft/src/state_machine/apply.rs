//! Applying committed entries.

use std::io;
use std::time::Duration;

use api::Error;
use futures::{Stream, TryStreamExt};
use host::task::blocking;
use lineage::Amendment;
use openraft::EntryPayload;
use openraft::storage::{ApplyResponder, EntryResponder};
use storage::Batch;
use store::{Change, Command, MemberId, Op, Outcome, Reply};
use tokio::time::Instant;

use super::history::is_client_write;
use super::state::MachineState;
use crate::log::to_position;
use crate::model::codec::Wire;
use crate::model::operation::Record;
use crate::model::participation::Restriction;
use crate::model::types::{LogId, Membership, StoredMembership, TypeConfig};

/// Maximum commands applied per acquisition of the store's lock, so that readers can run in between.
const COMMANDS_PER_LOCK: usize = 256;

/// How long to wait for the lock before handing this thread's tasks to another. A compaction step is usually
/// quicker than that handover.
const LOCK_TIMEOUT: Duration = Duration::from_millis(2);

/// The error for a membership record that lost its compare-and-swap.
const OPERATION_CONFLICT: &str = "etcdserver: another membership operation was recorded first";

/// Bytes of commands after which they are applied, however few they are.
const COMMAND_BYTES_PER_LOCK: usize = 4 << 20;

/// An entry that changes the stored membership state.
enum MembershipEntry {
    Membership(Membership),
    Record(Command),
}

/// Entries taken from the stream that are applied as one batch.
#[derive(Default)]
struct ApplyBatch {
    last: Option<LogId>,
    /// The first of these entries is the first of its term.
    begins_term: bool,
    /// A leader has begun that term. A bootstrap or a recovery begins its own with a membership.
    follows_election: bool,
    commands: Vec<Command>,
    bytes: usize,
    responders: Vec<ApplyResponder<TypeConfig>>,
}

impl ApplyBatch {
    /// The lineage records the position of a change of a limit, so such a change ends its batch.
    fn ends_with_limit(&self) -> bool {
        self.commands.last().is_some_and(|command| matches!(command.op(), Op::Limit(_)))
    }

    fn is_full(&self) -> bool {
        let commands_max = host::limit("apply batch commands", COMMANDS_PER_LOCK, 1..=4);
        self.commands.len() >= commands_max || self.bytes >= COMMAND_BYTES_PER_LOCK
    }
}

impl MachineState {
    /// The command with which this member begins a term as the leader, if any. It keeps the lease checkpoints valid
    /// even if the term ends at once.
    pub(crate) fn first_command(&self) -> Option<Command> {
        if !self.hooks.maintains_lease_checkpoints() {
            return None;
        }
        let entry = self.store.read(|store| store.lease_checkpoints().confirmation())?;
        Some(Command::new(self.waiters.next_id(), Op::LeaseCheckpoint(entry)))
    }

    /// Applies entries in order until the stream ends.
    pub(crate) async fn apply_all<S>(&self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin,
    {
        host::step("entries committed").await;
        let mut pending = ApplyBatch::default();
        let mut term = self.applied().map(|id| id.leader_id.term);
        while let Some((entry, responder)) = entries.try_next().await? {
            let entry_term = Some(entry.log_id.leader_id.term);
            if entry_term != term {
                term = entry_term;
                self.apply_commands(&mut pending, None)?;
                pending.begins_term = true;
                pending.follows_election = !matches!(entry.payload, EntryPayload::Membership(_));
            }
            pending.last = Some(entry.log_id);
            pending.responders.extend(responder);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(command)
                    if matches!(command.op(), Op::MembershipRecord(_)) =>
                {
                    self.apply_commands(&mut pending, Some(MembershipEntry::Record(command)))?;
                }
                EntryPayload::Normal(command) => {
                    pending.bytes += command.memory_bytes();
                    // The size of this command does not bound its output, which stays in memory until the batch is
                    // handed to the database.
                    if command.op().copies_values() {
                        pending.bytes += COMMAND_BYTES_PER_LOCK;
                    }
                    pending.commands.push(command);
                }
                EntryPayload::Membership(membership) => {
                    self.apply_commands(
                        &mut pending,
                        Some(MembershipEntry::Membership(membership)),
                    )?;
                }
            }
            if pending.is_full() || pending.ends_with_limit() {
                self.apply_commands(&mut pending, None)?;
                host::step("full batch applied").await;
            }
        }
        self.apply_commands(&mut pending, None)
    }

    /// Applies the pending commands, then the membership entry that ended the batch, if any.
    fn apply_commands(
        &self,
        pending: &mut ApplyBatch,
        special: Option<MembershipEntry>,
    ) -> io::Result<()> {
        let Some(last) = pending.last.take() else {
            assert!(pending.commands.is_empty() && special.is_none(), "an entry has no log ID");
            return Ok(());
        };
        let is_special = special.is_some();
        let is_conceded = self.participation.has(Restriction::Conceded);
        let (commands, begin) = (pending.commands.len(), Instant::now());
        let mut recorded = None;
        let mut outcomes: Vec<Outcome> = Vec::with_capacity(pending.commands.len());
        let mut changes: Vec<Change> = Vec::with_capacity(pending.commands.len());
        let mut ends: Vec<Instant> = Vec::with_capacity(pending.commands.len());
        let first;
        {
            let _no_compaction = self
                .changing
                .try_lock_for(LOCK_TIMEOUT)
                .unwrap_or_else(|| blocking(|| self.changing.lock()));
            if std::mem::take(&mut pending.begins_term) {
                self.store.begin_term(&mut changes);
            }
            let follows_election = std::mem::take(&mut pending.follows_election);
            if follows_election {
                self.note_quiet(self.mark());
            }
            let quiet_since = (!pending.commands.iter().any(is_client_write)).then(|| self.mark());
            first = Instant::now();
            let applied = || ends.push(Instant::now());
            let delivery = |command: &Command| self.waiters.delivery(command.id());
            self.store
                .apply_each(&pending.commands, &mut outcomes, &mut changes, delivery, applied)
                .map_err(io::Error::other)?;
            assert_eq!(outcomes.len(), commands, "the outcomes do not match the commands");
            let expired_since = quiet_since.filter(|before| before.change != self.mark().change);
            if let Some(before) = expired_since {
                self.note_quiet(before);
            }
            let has_changed_limit = pending.ends_with_limit();
            if has_changed_limit {
                self.note_limit_change(last);
            }
            // Apply this after the commands, in log order: one of them may come from a member that is being
            // removed.
            let membership = match special {
                None if follows_election || expired_since.is_some() || has_changed_limit => {
                    Some(self.membership.read().to_bytes())
                }
                None => None,
                Some(MembershipEntry::Membership(membership)) => {
                    Some(self.advance_membership(last, membership, &mut changes))
                }
                Some(MembershipEntry::Record(command)) => {
                    let (outcome, stored) = self.apply_record(&command)?;
                    recorded = Some((command, outcome));
                    Some(stored)
                }
            };
            // The store keeps the rows of this slice in memory until they are with the database.
            let position = to_position(last);
            self.hand_over(Batch { position, membership, changes: changes.clone() });
            let is_alarm =
                |it: &Change| matches!(it, Change::AlarmRaised(_) | Change::AlarmCleared(_));
            if recorded.is_some() || changes.iter().any(is_alarm) {
                self.derive_restrictions();
            }
            if !changes.is_empty() {
                self.hooks.applied(&changes, self.store.current_revision());
            }
            self.advance(last);
        }
        if is_special {
            self.membership_applied.notify_one();
            self.members_to_tend.notify_one();
            self.lineage_to_tend.notify_one();
        }
        pending.bytes = 0;
        self.hooks.apply_took(commands, begin.elapsed());
        let begins = std::iter::once(&first).chain(&ends);
        for ((command, outcome), (begin, end)) in
            pending.commands.iter().zip(&outcomes).zip(begins.zip(&ends))
        {
            self.hooks.command_took(command.op(), outcome, *end - *begin);
        }
        for (command, outcome) in pending.commands.drain(..).zip(outcomes) {
            // The write was admitted before this member had applied the choice. It lasts only if that is undone.
            let is_in_doubt = is_conceded && is_client_write(&command);
            let outcome = if is_in_doubt { Err(Error::Timeout) } else { outcome };
            self.waiters.complete(command.id(), outcome);
        }
        if let Some((command, outcome)) = recorded {
            self.waiters.complete(command.id(), outcome);
        }
        // Must come after all outcomes up to `last` have been delivered.
        self.waiters.applied_in(last.leader_id.term);
        pending.responders.drain(..).for_each(|responder| responder.send(()));
        Ok(())
    }

    /// Queues a batch for the database. A slow database or a full disk blocks applying, but not the heartbeats that
    /// share this thread.
    fn hand_over(&self, batch: Batch) {
        if self.backend.has_room_for(&batch) {
            self.backend.enqueue(batch);
        } else {
            blocking(|| self.backend.enqueue(batch));
        }
    }

    /// Changes the open operation or the lineage. Returns the proposer's outcome and the encoded membership state to store.
    fn apply_record(&self, command: &Command) -> io::Result<(Outcome, bytes::Bytes)> {
        let Op::MembershipRecord(body) = command.op() else {
            return Err(io::Error::other("a command classified as a membership record is not one"));
        };
        let mut body = body.clone();
        let record = Record::parse(&mut body).map_err(io::Error::other)?;
        let mut current = self.membership.write();
        let outcome = if !body.is_empty() {
            current.lineage.record.amend(Amendment::parse(&mut body).map_err(io::Error::other)?);
            Ok(Reply::Empty)
        } else if current.record(record) {
            Ok(Reply::Empty)
        } else {
            Err(Error::Unavailable(OPERATION_CONFLICT.to_owned()))
        };
        Ok((outcome, current.to_bytes()))
    }

    /// Applies a new membership and returns the encoded membership state to store.
    fn advance_membership(
        &self,
        log_id: LogId,
        membership: Membership,
        changes: &mut Vec<Change>,
    ) -> bytes::Bytes {
        let mut current = self.membership.write();
        let attributes = self.store.read(|store| store.members());
        let name_of = |id: MemberId| {
            attributes.iter().find(|known| known.member == id).map(|known| known.name.clone())
        };
        current.advance(StoredMembership::new(Some(log_id), membership), name_of);
        let keep: Vec<MemberId> = current.stored.nodes().map(|(id, _)| MemberId(*id)).collect();
        self.store.members_retain(&keep, changes);
        current.to_bytes()
    }
}
