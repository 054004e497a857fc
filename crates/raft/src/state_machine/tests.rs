//! Regression tests for the state machine's effects on the database and the log.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use api::etcdserverpb::{CompactionRequest, DeleteRangeRequest, PutRequest};
use futures::stream;
use lineage::{Amendment, Concession, HexId};
use openraft::EntryPayload;
use openraft::storage::{RaftLogReader, RaftLogStorage, StorageHelper};
use storage::{Backend, BackendOptions, Batch, Log, LogOptions, LogPosition, LogRecord};
use store::{Command, CommandId, MemberAttributes, MemberId, Op};

use super::waiters::WaiterSignal;
use super::{Machine, MachineState};
use crate::model::codec::{ENTRY_BLANK, Wire, log_id};
use crate::model::operation::Record;
use crate::model::participation::Action;
use crate::model::types::{Entry, Membership, Peer, Vote};
use crate::node::suite::{NoHooks, parts};

pub(super) fn machine(directory: &Path) -> Arc<MachineState> {
    parts(directory, Arc::new(NoHooks)).1
}

pub(super) fn entry(index: u64, op: Op) -> Entry {
    let id = CommandId { member: MemberId(9), sequence: index };
    Entry { log_id: log_id(1, index), payload: EntryPayload::Normal(Command::new(id, op)) }
}

pub(super) fn put(index: u64) -> Entry {
    let request =
        PutRequest { key: "k".into(), value: index.to_string().into(), ..PutRequest::default() };
    entry(index, Op::Put(request))
}

fn members(index: u64, ids: &[u64]) -> Entry {
    let nodes: BTreeMap<u64, Peer> = ids.iter().map(|id| (*id, Peer::default())).collect();
    let membership =
        Membership::new(vec![ids.iter().copied().collect()], nodes).expect("all have nodes");
    Entry { log_id: log_id(1, index), payload: EntryPayload::Membership(membership) }
}

pub(super) async fn apply(machine: &MachineState, entries: impl IntoIterator<Item = Entry>) {
    let entries: Vec<_> = entries.into_iter().map(|entry| Ok((entry, None))).collect();
    machine.apply_all(stream::iter(entries)).await.expect("valid entries");
}

/// Runs compaction steps continuously on a background thread.
pub(super) struct Compactor {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl Compactor {
    pub(super) fn start(machine: &Arc<MachineState>, rows_max: usize) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let (machine, stopped) = (machine.clone(), stop.clone());
        let thread = std::thread::spawn(move || {
            while !stopped.load(Ordering::Relaxed) {
                machine.compact_step(i64::MAX, rows_max);
            }
        });
        Self { stop, thread }
    }

    pub(super) fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("no panic");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_that_follows_the_choice_of_an_older_cluster_is_not_acknowledged() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let amend = |index, amendment: Amendment| {
        let body = [Record { expected: None, next: None }.to_bytes(), amendment.to_bytes()];
        entry(index, Op::MembershipRecord(body.concat().into()))
    };
    let write = |index| {
        let (id, deadline) = (machine.waiters.next_id(), Instant::now() + Duration::from_hours(1));
        let waiting = machine.waiters.register(id, 1, deadline.into(), None).expect("room");
        let put = Op::Put(PutRequest { key: "k".into(), ..PutRequest::default() });
        let payload = EntryPayload::Normal(Command::new(id, put));
        (Entry { log_id: log_id(1, index), payload }, waiting)
    };
    let [(first, mut before), (second, mut after), (third, mut after_undo)] = [1, 3, 5].map(write);
    let cluster_id = HexId(7);
    let concession = Concession {
        cluster_id,
        peer_urls: Vec::new(),
        recovering_member: Some(HexId(1)),
        revision: 2,
    };

    apply(&machine, [first, amend(2, Amendment::Concede(concession)), second]).await;
    assert!(matches!(before.receiver.try_recv(), Ok(WaiterSignal::Applied(Ok(_)))));
    let outcome = after.receiver.try_recv();
    assert!(matches!(outcome, Ok(WaiterSignal::Applied(Err(api::Error::Timeout)))), "{outcome:?}");
    assert!(!machine.participation.may(Action::ServeKeys));

    apply(&machine, [amend(4, Amendment::Discard { cluster_id, writes: 0 }), third]).await;
    assert!(matches!(after_undo.receiver.try_recv(), Ok(WaiterSignal::Applied(Ok(_)))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compaction_never_moves_the_applied_position_back() {
    // Regression test: the position fell back to the last synced one. After a crash the later commands would have
    // been applied again, on top of their own rows.
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    apply(&machine, (1..5).map(put)).await;
    machine.flush().await.expect("on disk");
    let compaction = CompactionRequest { revision: 4, physical: false };
    apply(&machine, [entry(5, Op::Compact(compaction))]).await;
    apply(&machine, (6..9).map(put)).await;
    while machine.compact_step(i64::MAX, 1) {}
    let durable = machine.flush().await.expect("on disk");
    assert_eq!(durable, Some(LogPosition::new(1, 8)));
    assert!(machine.store.read(|store| store.is_trimmed()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_removed_while_commands_are_applied_do_not_come_back() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let compactor = Compactor::start(&machine, 7);
    let mut index = 0;
    for round in 1..200 {
        // Every slice compacts rows of its own.
        let puts: Vec<Entry> = (0..10)
            .map(|_| {
                index += 1;
                put(index)
            })
            .collect();
        index += 1;
        let compaction = CompactionRequest { revision: round * 10, physical: false };
        apply(&machine, puts.into_iter().chain([entry(index, Op::Compact(compaction))])).await;
    }
    compactor.stop();
    while machine.compact_step(i64::MAX, 1_000) {}
    machine.flush().await.expect("on disk");
    let rows = stored_revisions(&machine);
    assert_eq!(rows, [1990, 1991], "what revision 1990 sees and what came after");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attributes_published_just_before_removal_are_dropped_on_every_member() {
    // Regression test: members apply the log in batches of different sizes, and the outcome differed between them.
    let attributes = MemberAttributes { member: MemberId(2), ..MemberAttributes::default() };
    let entries =
        [members(1, &[1, 2]), entry(2, Op::MemberAttributes(attributes)), members(3, &[1])];
    let directory = tempfile::tempdir().expect("a temporary directory");
    let (at_once, one_by_one) =
        (machine(&directory.path().join("a")), machine(&directory.path().join("b")));
    apply(&at_once, entries.clone()).await;
    for entry in entries {
        apply(&one_by_one, [entry]).await;
    }
    for machine in [at_once, one_by_one] {
        assert_eq!(machine.store.read(|store| store.members()), []);
        assert!(machine.is_removed(2) && !machine.is_removed(1));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_may_be_purged_up_to_a_snapshot_because_all_of_it_is_synced() {
    // Regression test: a commit between the sync and opening the snapshot was included in it but not synced.
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    apply(&machine, [put(1)]).await;
    let stop = Arc::new(AtomicBool::new(false));
    let writer = host::task::spawn({
        let (machine, stop) = (machine.clone(), stop.clone());
        async move {
            let mut index = 1;
            while !stop.load(Ordering::Relaxed) {
                index += 1;
                apply(&machine, [put(index)]).await;
                // The database's thread commits immediately when a flush is waiting.
                machine.flush().await.expect("on disk");
            }
        }
    });
    for _ in 0..100 {
        let (meta, _) = machine.open_for_transfer().await.expect("readable");
        let durable = machine.backend.durable().map(crate::log::from_position);
        assert!(durable >= meta.last_log_id);
    }
    stop.store(true, Ordering::Relaxed);
    writer.await.expect("no panic");
}

/// openraft applies nothing while it asks for a snapshot, so that call must not wait for the disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshot_for_a_follower_is_flushed_only_when_it_is_opened() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    apply(&machine, [put(1)]).await;
    machine.flush().await.expect("on disk");
    apply(&machine, [put(2)]).await;
    let offered = machine.current_snapshot().expect("readable").expect("durable").meta;
    let (opened, _) = machine.open_for_transfer().await.expect("readable");
    assert_eq!([offered, opened].map(|it| it.last_log_id.map(|id| id.index)), [Some(1), Some(2)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_resumes_from_a_database_that_is_ahead_of_its_log() {
    // The other members committed entries that this member had not yet synced to its log. It applied them, the
    // database happened to be synced, and then the power failed.
    let directory = tempfile::tempdir().expect("a temporary directory");
    let vote = Vote::new_committed(3, 1);
    let (log, _) = Log::open(LogOptions::new(directory.path().join("wal"))).expect("a log");
    let records = (0..5).map(|index| LogRecord {
        position: LogPosition::new(1, index),
        kind: ENTRY_BLANK,
        payload: bytes::Bytes::new(),
    });
    log.append(records.collect(), Box::new(|done| done.expect("written")));
    log.save_committed(LogPosition::new(1, 8));
    log.save_vote(vote.to_bytes(), Box::new(|done| done.expect("written")));
    log.close();
    let backend =
        Backend::open(BackendOptions::new(directory.path().join("db"))).expect("a database");
    let position = LogPosition::new(2, 8);
    backend.enqueue(Batch { position, membership: None, changes: Vec::new() });
    backend.close();
    drop(backend);

    for _ in 0..2 {
        let (mut log_store, machine) = parts(directory.path(), Arc::new(NoHooks));
        assert_eq!(machine.applied(), Some(log_id(2, 8)));
        let mut machine = Machine(machine, log_store.reader());
        let state = StorageHelper::new(&mut log_store, &mut machine)
            .with_id(1)
            .get_initial_state()
            .await
            .expect("a state to resume from");
        assert_eq!(state.vote_ref(), &vote);
        assert_eq!(
            state.log_ids.last(),
            Some(&log_id(2, 8)),
            "the member must not vote with a shorter log"
        );
        assert_eq!(state.local_committed(), Some(&log_id(2, 8)));
        let log = log_store.get_log_state().await.expect("readable");
        assert_eq!(log.last_log_id, Some(log_id(2, 8)));
        assert_eq!(log.last_purged_log_id, Some(log_id(2, 8)));
        assert!(log_store.try_get_log_entries(0..20).await.expect("readable").is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn stalled_database_blocks_only_applying() {
    // Applying runs on raft's own thread, which would send no heartbeats while blocked.
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let (go_on, held) = mpsc::channel::<()>();
    machine.backend.flush(Box::new(move |_| {
        // Dropping the sender unblocks this.
        let _ = held.recv();
    }));
    let big = |index| {
        let request =
            PutRequest { key: "k".into(), value: vec![7; 1 << 20].into(), ..PutRequest::default() };
        entry(index, Op::Put(request))
    };
    let applying = host::task::spawn({
        let machine = machine.clone();
        async move { apply(&machine, (1..=40).map(big)).await }
    });
    let deadline = Instant::now() + Duration::from_secs(20);
    while machine.applied_index() < Some(8) {
        assert!(Instant::now() < deadline, "the queue does not fill");
        std::thread::sleep(Duration::from_millis(1));
    }
    for _ in 0..100 {
        let other = host::task::spawn(std::future::ready(()));
        tokio::time::timeout(Duration::from_secs(20), other).await.expect("in time").expect("runs");
    }
    assert!(!applying.is_finished());
    drop(go_on);
    applying.await.expect("no panic");
    assert_eq!(machine.applied_index(), Some(40));
}

fn stored_revisions(machine: &MachineState) -> Vec<i64> {
    let mut rows = Vec::new();
    store::History::scan(&machine.backend, 0, i64::MAX, &mut |revision, _, _| {
        rows.push(revision.main);
        std::ops::ControlFlow::Continue(())
    })
    .expect("readable");
    rows
}

/// Regression test: rows were deleted in key order, which wrote one database page per row.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_deleted_oldest_first_and_no_restart_or_backup_resurrects_a_key() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let key = |index: u64| (99 - index % 20).to_string().into();
    let write =
        |index| entry(index, Op::Put(PutRequest { key: key(index), ..PutRequest::default() }));
    let delete = |index| {
        entry(index, Op::DeleteRange(DeleteRangeRequest { key: key(index), ..Default::default() }))
    };
    let compaction = entry(62, Op::Compact(CompactionRequest { revision: 62, physical: false }));
    apply(&machine, (1..=40).map(write).chain((41..=60).map(delete)).chain([put(61), compaction]))
        .await;
    let mut oldest = 2;
    loop {
        let goes_on = machine.compact_step(i64::MAX, 3);
        machine.flush().await.expect("on disk");
        let rows = stored_revisions(&machine);
        assert!(rows[0] <= oldest + 3 && rows.iter().copied().eq(rows[0]..=62), "{rows:?}");
        oldest = rows[0];
        let restarted = machine.backend.load(machine.store_options.clone()).expect("readable");
        assert_eq!(restarted.keys_total(), 1);
        assert_eq!(super::export::tests::mains(&machine.freeze(7).expect("frozen")), [62]);
        if !goes_on {
            return assert_eq!(oldest, 62);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_compaction_applied_while_rows_are_removed_is_finished_too() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let compact = |index, revision| {
        entry(index, Op::Compact(CompactionRequest { revision, physical: false }))
    };
    apply(&machine, (1..10).map(put).chain([compact(10, 5)])).await;
    assert!(machine.compact_step(i64::MAX, 1), "two of three rows are left");
    apply(&machine, [compact(11, 9)]).await;
    while machine.compact_step(i64::MAX, 1) {}
    machine.flush().await.expect("on disk");
    assert_eq!(stored_revisions(&machine), [9, 10]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_keeps_its_rows_without_delaying_compactions() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    apply(&machine, (1..10).map(put)).await;
    let frozen = machine.freeze(7).expect("frozen");
    frozen.rows.release_tables().expect("readable");
    for (index, revision) in [(10, 4), (11, 8)] {
        let compaction = CompactionRequest { revision, physical: false };
        apply(&machine, [entry(index, Op::Compact(compaction))]).await;
        while machine.compact_step(revision, 1) {}
        assert_eq!(machine.store.read(|store| store.trimmed_revision()), revision);
    }
    machine.flush().await.expect("on disk");
    assert_eq!(super::export::tests::mains(&frozen), Vec::from_iter(2..=10));
    assert_eq!(super::export::tests::mains(&machine.freeze(7).expect("frozen")), [8, 9, 10]);
    assert_eq!(stored_revisions(&machine), [8, 9, 10]);
}

/// Regression test: they were deleted together with the first compaction's rows, before they were hashed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_of_a_second_compaction_stay_until_it_runs() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let compact = |index, revision| {
        entry(index, Op::Compact(CompactionRequest { revision, physical: false }))
    };
    apply(&machine, (1..10).map(put).chain([compact(10, 4), compact(11, 8)])).await;
    for upto in [4, 8] {
        while machine.compact_step(upto, 1) {}
        machine.flush().await.expect("on disk");
        assert_eq!(stored_revisions(&machine), Vec::from_iter(upto..=10));
    }
}

/// A leader that does not confirm the checkpoints may have renewed leases without clearing them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lease_checkpoints_are_discarded_after_a_term_that_did_not_confirm_them() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let machine = machine(directory.path());
    let is_confirmed =
        || machine.store.read(|store| store.lease_checkpoints().clock).map(|it| it.is_confirmed);
    let reset = store::LeaseCheckpoint { reset: true, ..Default::default() };
    apply(&machine, [entry(1, Op::LeaseCheckpoint(reset))]).await;
    assert_eq!(is_confirmed(), Some(true));
    for (term, expected) in [(2, Some(false)), (3, None)] {
        apply(&machine, [Entry { log_id: log_id(term, term), payload: EntryPayload::Blank }]).await;
        assert_eq!(is_confirmed(), expected);
    }
}

/// Its waiter would never hear of a command that is in the snapshot, and a second proposal would apply it twice.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn command_in_flight_during_a_snapshot_is_not_proposed_again() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let [leader, follower] = ["a", "b"].map(|name| machine(&directory.path().join(name)));
    let (waiters, deadline) =
        (&follower.waiters, tokio::time::Instant::now() + Duration::from_secs(600));
    let mut waiting = waiters.register(waiters.next_id(), 1, deadline, Some(1)).expect("room");
    apply(&leader, [members(1, &[1, 2]), put(2)]).await;
    let (meta, reader) = leader.open_for_transfer().await.expect("readable");
    follower
        .install(&meta, super::SnapshotData::Outgoing(Box::new(reader)))
        .await
        .expect("installed");
    apply(&follower, [Entry { log_id: log_id(2, 3), payload: EntryPayload::Blank }]).await;
    assert!(waiting.receiver.try_recv().is_err());
}
