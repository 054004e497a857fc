//! The state of this member at one moment, for a backup.

use std::io;
use std::time::Duration;

use lineage::{HexId, Record};
use serde::{Deserialize, Serialize};
use storage::{Export, Health};
use store::{MemberId, RowLength};

use super::snapshot::stored_membership;
use super::state::MachineState;
use crate::model::member_info::{MemberInfo, listed};

/// How long a backup waits for the database's writer, and for the entries that are being applied. Either may be blocked
/// by a full disk. Without them the backup is complete too, but needs more memory.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// A consistent view of a member's applied state: the rows and the membership.
pub struct FrozenState {
    /// Keys, leases, users, alarms.
    pub rows: Export,
    /// The members at that moment, by id.
    pub members: Vec<MemberInfo>,
    /// The IDs of removed members, which are never reused.
    pub removed: Vec<MemberId>,
    /// `None` if the cluster is not known.
    pub lineage: Option<SnapshotLineage>,
}

/// The cluster whose state a snapshot file has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotLineage {
    /// The cluster's ID.
    pub cluster_id: HexId,
    /// The cluster's record.
    #[serde(flatten)]
    pub record: Record,
}

impl MachineState {
    /// Freezes the state, with everything that was acknowledged here before the call. Needs no disk space.
    /// Blocks.
    pub(crate) fn freeze(&self, cluster: u64) -> io::Result<FrozenState> {
        let trimmed_at = self.trimmed_at();
        if self.backend.health() != Health::DiskFull {
            self.try_flush()?;
        }
        let rows = self.backend.export(trimmed_at).map_err(io::Error::other)?;
        let membership = stored_membership(rows.membership())?;
        let attributes = rows.members().map_err(io::Error::other)?;
        Ok(FrozenState {
            members: listed(&membership.stored, &attributes),
            removed: membership.tombstones.keys().copied().map(MemberId).collect(),
            lineage: Some(SnapshotLineage {
                cluster_id: HexId(cluster),
                record: membership.lineage.record.lasting(),
            }),
            rows,
        })
    }

    /// As [`Self::freeze`], with the lengths of the frozen rows. Fails with `Interrupted` while a snapshot is installed.
    pub(crate) fn freeze_with_lengths(
        &self,
        cluster: u64,
    ) -> io::Result<(FrozenState, Vec<RowLength>)> {
        let pause = self.store.pause_trimming();
        let mut frozen = self.freeze(cluster)?;
        let (compacted, last) = (frozen.rows.compacted_revision(), frozen.rows.last_revision());
        let Some(lengths) = self.store.row_lengths(pause, compacted, last) else {
            let text = "this member is installing a snapshot; retry the request";
            return Err(io::Error::new(io::ErrorKind::Interrupted, text));
        };
        frozen.rows.expect_rows(&lengths);
        Ok((frozen, lengths))
    }

    /// The compacted revision, if the removal of every compacted row has been queued for the database.
    fn trimmed_at(&self) -> Option<i64> {
        let removals = self.changing.try_lock_for(WAIT_MAX)?;
        let trimmed_at =
            self.store.read(|store| store.is_trimmed().then(|| store.compact_revision()));
        if removals.is_empty() { trimmed_at } else { None }
    }

    /// Commits the earlier deletions, so that the export need not filter their rows out. A timeout is not an error.
    fn try_flush(&self) -> io::Result<()> {
        let (sender, receiver) = host::thread::oneshot();
        self.backend.flush(Box::new(move |outcome| sender.send(outcome)));
        match receiver.wait_for(WAIT_MAX) {
            Ok(Some(outcome)) => outcome.map(drop).map_err(io::Error::other),
            Ok(None) => Err(io::Error::other("the database thread has stopped")),
            Err(_) => Ok(()),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;

    use api::etcdserverpb::{CompactionRequest, DeleteRangeRequest, PutRequest};
    use bytes::Bytes;
    use openraft::EntryPayload;
    use storage::{BackendError, ExportedRow, LogPosition};
    use store::{Op, RowKind};

    use super::*;
    use crate::model::codec::log_id;
    use crate::model::types::{Entry, Membership, Peer};
    use crate::state_machine::tests::{Compactor, apply, entry, machine, put};

    fn members(index: u64, ids: &[u64]) -> Entry {
        let peer = |id: u64| Peer { peer_urls: vec![format!("http://{id}")], ..Peer::default() };
        let nodes: BTreeMap<u64, Peer> = ids.iter().map(|id| (*id, peer(*id))).collect();
        let membership =
            Membership::new(vec![ids.iter().copied().collect()], nodes).expect("all have nodes");
        Entry { log_id: log_id(1, index), payload: EntryPayload::Membership(membership) }
    }

    pub(in crate::state_machine) fn mains(frozen: &FrozenState) -> Vec<i64> {
        let mut mains = Vec::new();
        let note = |row: ExportedRow<'_>| {
            mains.push(row.revision.main);
            Ok::<_, BackendError>(())
        };
        frozen.rows.each_row(note).expect("readable");
        mains
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn frozen_state_lists_current_and_removed_members() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let machine = machine(directory.path());
        let empty = machine.freeze(7).expect("frozen");
        assert!(empty.members.is_empty() && empty.removed.is_empty() && mains(&empty).is_empty());
        apply(&machine, [members(1, &[1, 2]), put(2), members(3, &[1])]).await;
        let frozen = machine.freeze(7).expect("frozen");
        let ids: Vec<MemberId> = frozen.members.iter().map(|member| member.id).collect();
        assert_eq!((ids, &frozen.removed[..]), (vec![MemberId(1)], &[MemberId(2)][..]));
        assert_eq!(frozen.members[0].peer_urls, ["http://1"]);
        assert_eq!(frozen.rows.position(), Some(LogPosition::new(1, 3)));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn frozen_state_has_applied_rows_without_compacted_ones() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let machine = machine(directory.path());
        let compactor = Compactor::start(&machine, 3);
        let mut index = 0;
        for round in 1..40 {
            let puts: Vec<Entry> = (index + 1..=index + 20).map(put).collect();
            index += 21;
            let compaction = CompactionRequest { revision: round * 20 - 5, physical: false };
            apply(&machine, puts).await;
            apply(&machine, [entry(index, Op::Compact(compaction))]).await;
            let (frozen, lengths) = machine.freeze_with_lengths(7).expect("frozen");
            let expected: Vec<i64> = (round * 20 - 5..=round * 20 + 1).collect();
            assert_eq!(mains(&frozen), expected, "round {round}");
            let listed: Vec<i64> = lengths.iter().map(|row| row.revision().main).collect();
            assert_eq!(listed, expected, "round {round}");
        }
        compactor.stop();
    }

    /// Rewrites and deletes a few keys, and compacts now and then.
    fn churn(index: u64, revision: i64) -> Entry {
        let key = Bytes::from(format!("key-{}", index * index % 17));
        let value = vec![7; index as usize * 37 % 3_000].into();
        let op = match index % 23 {
            0 => Op::Compact(CompactionRequest { revision: revision - 3, physical: false }),
            5 | 11 | 20 => Op::DeleteRange(DeleteRangeRequest { key, ..Default::default() }),
            _ => Op::Put(PutRequest { key, value, ..Default::default() }),
        };
        entry(index, op)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn lengths_match_the_rows_at_every_stage_of_a_compaction() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let machine = machine(directory.path());
        let read = |frozen: &FrozenState| {
            let mut rows = Vec::new();
            let note = |row: ExportedRow<'_>| {
                let bytes = if row.kind == RowKind::Put { row.record } else { row.key };
                rows.push(RowLength::new(row.revision, row.kind, bytes.len()));
                Ok::<_, BackendError>(())
            };
            frozen.rows.each_row(note).expect("readable");
            rows
        };
        for index in 1..150 {
            apply(&machine, [churn(index, machine.store.current_revision())]).await;
            machine.compact_step(i64::MAX, 2);
            let (frozen, lengths) = machine.freeze_with_lengths(7).expect("frozen");
            assert_eq!(read(&frozen), lengths, "entry {index}");
            assert_eq!(read(&machine.freeze(7).expect("frozen")), lengths, "entry {index}");
        }
        assert!(machine.store.read(|store| store.trimmed_revision()) > 50);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn lengths_are_refused_while_a_snapshot_is_installed() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let machine = machine(directory.path());
        let _replacing = machine.store.begin_replacement();
        let refusal = machine.freeze_with_lengths(7).err().expect("refused");
        assert_eq!(refusal.kind(), io::ErrorKind::Interrupted);
    }
}
