//! How the parts of a member start, and how they stop.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::future::BoxFuture;
use host::task::{SpawnBoxed, blocking};
use openraft::errors::{InitializeError, RaftError};
use parking_lot::Mutex as SyncMutex;
use storage::{BootRecord, DataDir};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinSet;
use transport::scheduling::in_turn;

use super::Node;
use super::call_back::{CALLS_QUEUED_MAX, Call, answer_calls};
use super::server::serve;
use crate::bootstrap::config::Config;
use crate::bootstrap::error::StartError;
use crate::bootstrap::start::OpenedStorage;
use crate::consensus::Shared;
use crate::consensus::backoff::Backoff;
use crate::consensus::candidacy::{Candidacy, pause_after_votes};
use crate::consensus::contact::monitor_peers;
use crate::consensus::departure::Departure;
use crate::consensus::failover::{Failover, replace_exited_leaders};
use crate::consensus::forks::track_forks;
use crate::consensus::group_commit::GroupCommit;
use crate::consensus::guard::guard;
use crate::consensus::leader_transfer::LEADER_TRANSFER_TIMEOUT;
use crate::consensus::leadership::{Leadership, observe};
use crate::consensus::peer_urls::note_peers;
use crate::consensus::placements::Placements;
use crate::consensus::read_index::{ReadIndex, ReadIndexTask};
use crate::consensus::retention::{LogLimits, make_snapshots};
use crate::consensus::sampler::{LongestSync, Sampler};
use crate::consensus::service::{ServiceState, commit_when_asked};
use crate::membership::Controller;
use crate::membership::tasks;
use crate::membership::{
    MoveHold, announce_addresses, ask_missing_members, ask_seeds_for_successor,
    ask_seeds_when_forgotten, run_leader_loop, tend_lineage, watch_first_sync,
};
use crate::model::condition::judge::Judge;
use crate::model::condition::thresholds::Thresholds;
use crate::model::hooks::Hooks;
use crate::model::participation::{Action, Restriction};
use crate::model::placement::{Placement, WantedRole};
use crate::model::types::Peer;
use crate::peer::PeerListener;
use crate::peer::snapshot_space::SnapshotSpace;
use crate::peer::{InstallLock, LinkPool, LocalMember, Notice, keep_notes};
use crate::state_machine::Machine;
use crate::state_machine::Raft;
use crate::state_machine::skipped_values::read_skipped_values;

impl Node {
    /// Opens the data directory, joins or bootstraps the cluster, and starts serving peers.
    ///
    /// # Errors
    /// When the directory cannot be used, is another member's, or is damaged; when an existing
    /// cluster cannot be reached or does not know this member.
    // Boxed, like `join`: an async function is compiled in the crate that awaits it, so the agent's build would
    // compile all of openraft again.
    pub fn start(
        config: Config,
        hooks: Arc<dyn Hooks>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(Self::assemble(config, hooks))
    }

    async fn assemble(mut config: Config, hooks: Arc<dyn Hooks>) -> Result<Self, StartError> {
        let longest_sync = LongestSync::observe(&mut config.observers);
        let opened = OpenedStorage::open(&config, hooks.clone()).await?;
        let snapshot_trigger = opened.snapshot_trigger.clone();
        let machine = opened.machine.clone();
        let mut local = LocalMember::new(
            opened.cluster,
            opened.member.0,
            opened.incarnation,
            machine.clone(),
            opened.data_dir.clone(),
            hooks,
            config.dialer(),
        );
        // Release 0.6 pins no member when it is admitted.
        local.was_admitted =
            opened.data_dir.has_asked_to_join()? && !opened.data_dir.pins().is_empty();
        let local = Arc::new(local);
        // Before raft can open a connection.
        local.restrict(Restriction::Held, true);
        local.restrict(Restriction::NotCaughtUp, true);
        let pause = config.controller_config.timers.note_pause();
        let notes = config.join.is_some().then(|| keep_notes(local.clone(), pause));
        let log_store = opened.log_store.recording(local.load_history(&opened.log)?);
        let waiting = machine.clone();
        let (called, calls) = mpsc::channel(CALLS_QUEUED_MAX);
        let pool = Arc::new(LinkPool::new(local.clone(), move |by, notice| match notice {
            Notice::NotProposed(sequence) => waiting.waiters.not_proposed(sequence),
            // If the queue is full, the peer repeats its request.
            Notice::CallBack(number) => drop(called.try_send(Call { by, number })),
        }));
        let (log_reader, term) = (log_store.reader(), log_store.term());
        let machine = Machine(machine, log_reader.clone());
        assert!(!local.may(Action::Connect), "a member is held until it is known not to be a copy");
        let raft = Raft::new(
            opened.member.0,
            opened.raft_config.clone(),
            crate::peer::NetworkFactory(pool.clone()),
            log_store,
            machine,
        )
        .await
        .map_err(|error| StartError::Raft(error.to_string()))?;
        let (leadership, leadership_seen) =
            watch::channel(Leadership { term, ..Leadership::default() });
        let (group_commit, proposals) = GroupCommit::new();
        let is_self_healing = config.join.is_some() && !config.controller_config.is_paused;
        let limits = Thresholds::new(
            config.election_timeout,
            config.controller_config.timers,
            is_self_healing,
        );
        let placement = effective_placement(&config, &local.data_dir);
        let placements = Arc::new(Placements::new(local.member, placement));
        let shared = Arc::new(Shared {
            role: crate::consensus::leadership::follow_role(&raft),
            raft,
            group_commit,
            local,
            pool,
            log: opened.log,
            log_reader,
            write_progress: opened.write_progress,
            stalls: AtomicU64::new(0),
            leadership: leadership.clone(),
            stall_until_transfer: AtomicU64::new(0),
            failover: Failover::default(),
            candidacy: Candidacy::default(),
            caught_up_alone: AtomicU64::new(0),
            snapshot_trigger,
            install_lock: InstallLock::default(),
            snapshot_space: SnapshotSpace::default(),
            departure: Departure::default(),
            leading: SyncMutex::default(),
            suspension: SyncMutex::default(),
            peer_progress: Default::default(),
            placements,
            backoff: Arc::new(Backoff::new(limits.backoff, limits.links_backoff)),
            service: ServiceState::new(limits),
            request_timeout: config.request_timeout(),
            election_timeout: config.election_timeout,
            waits: config.controller_config.waits.clone(),
            stopping: AtomicBool::new(false),
        });
        let controller = Arc::new(Controller {
            shared: shared.clone(),
            changing: Mutex::default(),
            hold: MoveHold::new(
                config.advertise_peer_urls.clone(),
                config.initial_peer_urls().to_vec(),
                config.join.as_ref().map(|join| join.seeds.clone()),
            ),
            max_learners: config.max_learners,
            strict_reconfig_check: config.strict_reconfig_check,
            config: config.controller_config.clone(),
            is_self_healing: config.join.is_some(),
            joining_progress: SyncMutex::default(),
            refusal_logged: SyncMutex::default(),
        });
        let (read_index, reads) = ReadIndex::new();
        learn_members(&controller, &config).await?;
        shared.local.data_dir.forget_refusal();
        let monitor = crate::bootstrap::join::BootMonitor::new(&shared, &config);
        let log_limits =
            LogLimits { entries: config.snapshot_catchup_entries, bytes: config.log_bytes_max };
        let mut tasks = spawn_tasks(&controller, leadership, reads, config.peer_listeners);
        let judge = Judge::new(limits, config.sheds_clients);
        tasks.spawn_boxed(guard(shared.clone(), sampler(&shared, longest_sync), judge));
        tasks.spawn_boxed(in_turn(proposals.run(shared.clone())));
        tasks.spawn_boxed(make_snapshots(shared.clone(), log_limits));
        tasks.spawn_boxed(answer_calls(controller.clone(), calls));
        tasks.spawn_boxed(announce_addresses(controller.clone()));
        if let Some((join, notes)) = config.join.zip(notes) {
            tasks.spawn_boxed(notes);
            tasks.spawn_boxed(note_peers(shared.clone()));
            tasks.spawn_boxed(run_leader_loop(controller.clone()));
            tasks.spawn_boxed(ask_seeds_when_forgotten(shared.clone(), join.seeds.clone()));
            tasks.spawn_boxed(ask_seeds_for_successor(shared.clone(), join.seeds.clone()));
            tasks.spawn_boxed(watch_first_sync(controller.clone(), join.seeds));
        }
        if let Some(monitor) = monitor {
            tasks.spawn_boxed(monitor.run());
        }
        if let Some(initial_members) = opened.initial_members {
            bootstrap(&shared, initial_members).await?;
        }
        let tasks = Arc::new(Mutex::new(tasks));
        Ok(Self {
            shared,
            controller,
            read_index,
            leadership: leadership_seen,
            tasks,
            origin: opened.origin,
        })
    }

    /// Transfers leadership, stops, and makes everything applied durable. Further calls do nothing.
    pub async fn shutdown(&self) {
        let shared = &self.shared;
        if shared.stopping.swap(true, Ordering::AcqRel) {
            return;
        }
        // Let a membership change in progress finish: no other member may be left to send the removal notice.
        let finished =
            tokio::time::timeout(LEADER_TRANSFER_TIMEOUT, self.controller.changing.lock()).await;
        // If the transfer fails, this member must not win the election that follows.
        shared.stand_for_election(false);
        shared.hand_over().await;
        drop(finished);
        // Anything that a full disk keeps out of the database is still in the log.
        shared.local.machine.backend.drain();
        if let Err(error) = shared.raft.shutdown().await {
            tracing::warn!(%error, "raft did not shut down cleanly");
        }
        shared.local.machine.waiters.give_up();
        self.tasks.lock().await.shutdown().await;
        if let Err(error) = shared.local.machine.flush().await {
            tracing::warn!(%error, "cannot flush the database; no data is lost, because the raft log still has every entry");
        }
        shared.log.close();
        shared.local.machine.backend.close();
    }
}

/// The configured placement, in which a member that may have to wait for a vacancy wants either role. That is so under a
/// limit on the voters, and for a former replica. Its record tells it from a learner that an operator will promote.
fn effective_placement(config: &Config, directory: &DataDir) -> Placement {
    let mut placement = config.placement.clone();
    let was_replica =
        matches!(blocking(|| directory.boot_record(BootRecord::Replica)), Ok(Some(_)));
    if placement.role == WantedRole::Voter && (was_replica || placement.voters_max.is_some()) {
        placement.role = WantedRole::Either;
    }
    if placement.role != WantedRole::Voter
        && !was_replica
        && let Err(error) = blocking(|| directory.set_boot_record(BootRecord::Replica, Some("yes")))
    {
        tracing::warn!(%error, "cannot record that this member may be a replica; to make it vote later, run member promote");
    }
    placement
}

/// Loads the members and their incarnations from the log, before any peer may connect.
///
/// # Errors
/// If the membership records a different incarnation for this member.
async fn learn_members(controller: &Controller, config: &Config) -> Result<(), StartError> {
    let shared = &controller.shared;
    let newest = shared
        .raft
        .with_raft_state(|state| state.membership_state.effective().as_ref().clone())
        .await
        .map_err(|error| StartError::Raft(error.to_string()))?;
    for (id, peer) in newest.nodes() {
        shared.pool.learn(*id, peer);
    }
    if let Some(reason) = shared.local.incarnation_mismatch(&newest) {
        return Err(StartError::IncarnationMismatch(reason));
    }
    controller.release_unless_moved(&newest, &config.peer_listeners);
    Ok(())
}

fn sampler(shared: &Shared, longest_sync: Arc<LongestSync>) -> Sampler {
    Sampler {
        local: shared.local.clone(),
        log: shared.log.clone(),
        write_progress: shared.write_progress.clone(),
        longest_sync,
        leadership: shared.leadership.subscribe(),
        role: shared.role.clone(),
        backlog: shared.group_commit.backlog.clone(),
        placements: shared.placements.clone(),
        backoff: shared.backoff.clone(),
        reports: shared.service.peers.clone(),
        request_timeout: shared.request_timeout,
        limits: shared.service.limits,
    }
}

fn spawn_tasks(
    controller: &Arc<Controller>,
    leadership: watch::Sender<Leadership>,
    reads: ReadIndexTask,
    listeners: Vec<PeerListener>,
) -> JoinSet<()> {
    let (shared, mut tasks) = (&controller.shared, JoinSet::new());
    tasks.spawn_boxed(observe(shared.clone(), leadership));
    tasks.spawn_boxed(replace_exited_leaders(shared.clone()));
    tasks.spawn_boxed(pause_after_votes(shared.clone()));
    tasks.spawn_boxed(reads.run(shared.clone()));
    tasks.spawn_boxed(tasks::expire_proposals(shared.clone()));
    tasks.spawn_boxed(tasks::maintain_members(controller.clone()));
    tasks.spawn_boxed(tasks::follow_membership(shared.clone()));
    tasks.spawn_boxed(tasks::follow_removals(shared.clone()));
    tasks.spawn_boxed(tasks::ask_when_forgotten(shared.clone()));
    tasks.spawn_boxed(monitor_peers(shared.clone()));
    tasks.spawn_boxed(track_forks(shared.clone()));
    tasks.spawn_boxed(tend_lineage(shared.clone()));
    tasks.spawn_boxed(ask_missing_members(shared.clone()));
    tasks.spawn_boxed(read_skipped_values(shared.local.machine.clone()));
    let committer = shared.clone();
    tasks.spawn_boxed(commit_when_asked(shared.service.checks.clone(), move |limit| {
        let shared = committer.clone();
        async move { shared.commit_empty_entry(limit).await }
    }));
    for listener in listeners {
        tasks.spawn_boxed(serve(controller.clone(), listener));
    }
    tasks
}

/// Writes the initial membership, which is the same on every initial member. Each member writes it once; one that
/// crashed before that writes it at its next start.
async fn bootstrap(
    shared: &Shared,
    initial_members: BTreeMap<u64, Peer>,
) -> Result<(), StartError> {
    match shared.raft.initialize(initial_members).await {
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
        Err(error) => Err(StartError::Raft(io::Error::other(error).to_string())),
    }
}
