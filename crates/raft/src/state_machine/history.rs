//! Keeps the record of lineage up to date, so that it tells a client's last write from later expiries and elections.

use lineage::{History, Mark, change_count};
use openraft::EntryPayload;
use storage::{LogError, LogPosition, LogRecord};
use store::v2::Write;
use store::{Command, Op, Origin, SharedStore};

use super::state::MachineState;
use crate::log::{decode, to_position};
use crate::model::types::LogId;

/// Whether the command may change keys, users, roles or limits for a client.
pub(crate) fn is_client_write(command: &Command) -> bool {
    match command.op() {
        Op::Put(_) | Op::DeleteRange(_) | Op::Txn(_) | Op::Auth(_) | Op::Limit(_) => true,
        Op::LeaseRevoke(_) => !matches!(command.origin(), Origin::Member),
        Op::V2(request) => !matches!(request.write, Write::Expire(_)),
        Op::Compact(_)
        | Op::LeaseGrant(_)
        | Op::LeaseCheckpoint(_)
        | Op::Alarm(_)
        | Op::MemberAttributes(_)
        | Op::ClusterVersion(_)
        | Op::MembershipRecord(_)
        | Op::Downgrade(_) => false,
    }
}

/// The most by which the command raises the change count. The other cluster's count includes the expiries that it has
/// applied, so a lower figure would hide the writes that follow them.
fn changes_max(command: &Command) -> u64 {
    match command.op() {
        Op::LeaseRevoke(leases) => leases.len() as u64,
        Op::V2(request) if let Write::Expire(nodes_max) = request.write => nodes_max.into(),
        _ => is_client_write(command).into(),
    }
}

/// Moves `last_write` over the log entries after the applied state, which ends at `end`. Any of their writes may have
/// been acknowledged. `read` returns the next records from an index on.
///
/// # Errors
/// Those of `read`.
pub(crate) fn add_unapplied_writes(
    mut end: Mark,
    read: impl Fn(u64) -> Result<Vec<LogRecord>, LogError>,
    last_write: &mut Mark,
) -> Result<(), LogError> {
    let mut next = end.position.map_or(0, |(_, index)| index + 1);
    loop {
        let records = read(next)?;
        let Some(last) = records.last() else { return Ok(()) };
        next = last.position.index + 1;
        for entry in records.into_iter().filter_map(|record| decode(record).ok()) {
            let EntryPayload::Normal(command) = &entry.payload else { continue };
            let changes = changes_max(command);
            end = Mark {
                revision: end.revision.saturating_add_unsigned(changes),
                change: end.change + changes,
                position: Some((entry.log_id.leader_id.term, entry.log_id.index)),
            };
            if is_client_write(command) {
                *last_write = end;
            }
        }
    }
}

/// The end of the state in `store`, whose last log entry is at `position`.
pub(crate) fn mark_at(store: &SharedStore, position: Option<LogPosition>) -> Mark {
    let (revision, change) = store.read(|store| {
        let revision = store.current_revision();
        (revision, change_count(revision, store.v2().index().0, store.auth().revision()))
    });
    Mark { revision, change, position: position.map(|position| (position.term, position.index)) }
}

impl MachineState {
    /// Where the applied state ends.
    pub(crate) fn mark(&self) -> Mark {
        mark_at(&self.store, self.applied().map(to_position))
    }

    /// The history of the applied state. It does not wait for applying, which a full disk can block, and so may count an
    /// expiry that is being applied as a write.
    pub(crate) fn history(&self, cluster: u64) -> History {
        let now = self.mark();
        let record = &self.membership.read().lineage.record;
        record.history(cluster, record.last_write(now))
    }

    /// Records that the entry `id`, the last one applied, has changed a limit. No counter shows that.
    pub(super) fn note_limit_change(&self, id: LogId) {
        let now = Mark { position: Some((id.leader_id.term, id.index)), ..self.mark() };
        self.membership.write().lineage.record.note_uncounted_write(now);
    }

    /// Records that no client has written since the state was at `before`.
    pub(super) fn note_quiet(&self, before: Mark) {
        let after = self.mark();
        self.membership.write().lineage.record.note_quiet(before, after);
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::PutRequest;
    use store::v2::{Request, UnixNanos};
    use store::{CommandId, LeaseId, MemberId};

    use super::*;
    use crate::model::codec::encode_payload;

    #[test]
    fn write_after_an_entry_with_several_expiries_is_counted_beyond_them() {
        let leases = Op::LeaseRevoke([1, 2, 3].map(LeaseId).into());
        let nodes = Op::V2(Request { at: UnixNanos(0), write: Write::Expire(3) });
        for expiry in [leases, nodes] {
            let put = Op::Put(PutRequest { key: "k".into(), ..PutRequest::default() });
            let record = |(index, op)| {
                let command = Command::new(CommandId { member: MemberId(1), sequence: index }, op);
                let (kind, payload) = encode_payload(&EntryPayload::Normal(command));
                LogRecord { position: LogPosition { term: 1, index }, kind, payload }
            };
            let log = [(6, expiry), (7, put)].map(record);
            let read =
                |next| Ok(log.iter().filter(|it| it.position.index >= next).cloned().collect());
            let end = Mark { revision: 10, change: 11, position: Some((1, 5)) };
            let mut last_write = end;
            add_unapplied_writes(end, read, &mut last_write).expect("the log is readable");
            assert_eq!(last_write, Mark { revision: 14, change: 15, position: Some((1, 7)) });
        }
    }
}
