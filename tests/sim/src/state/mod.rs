//! Checks each rule of replication where it is kept: in the members' memory, on their synced disks and in their messages.
//!
//! The checks run after every tick. No fault begins and no message arrives within a tick, so a broken rule is found when
//! it is broken, whether or not a later fault turns it into a wrong response.

mod applied_entries;
pub mod database;
mod fingerprint;
pub mod freshness;
mod history;
mod leadership;
pub mod lease_promises;
mod leases;
mod local_state;
mod promises;
mod proposals;
pub mod synced_log;
pub mod v2_freshness;
mod watch_hub;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agent::member::Member;
use storage::LogPosition;
use store::{HashKv, SharedStore};

pub use self::applied_entries::Fork;
use self::fingerprint::Fingerprint;
use self::freshness::Progress;
use self::history::ClusterHistory;
use self::leases::{LeaseChecker, LessorHistory};
use self::local_state::{LocalState, REPLACEMENT_STEP};
use self::promises::{Conversations, Promise};
use self::synced_log::SyncedLog;
use self::watch_hub::HubActivity;
use crate::cluster::Cluster;
use crate::machine::network::MachineId;
use crate::machine::{clock, steps};
use crate::server::Server;
use crate::trace;

/// The names under which the summary counts how often each rule was applied.
pub const PROMISE_RULE: &str = "promise-on-disk";
pub const FRESHNESS_RULE: &str = "linearizable-response";
pub const SAME_STATE_RULE: &str = "same-state";
pub const STORED_STATE_RULE: &str = "stored-state";
pub const SYNCED_DATABASE_RULE: &str = "synced-database";

/// The keys are hashed at the multiples of this revision.
const HASHED_REVISIONS_APART: i64 = 50;

/// How often one member's database is loaded, and how often at most each member's synced database is read.
const LOAD_EVERY: Duration = Duration::from_secs(10);
const SYNCED_DATABASE_EVERY: Duration = Duration::from_secs(8);

#[derive(Default)]
pub struct StateChecker {
    /// By cluster ID.
    histories: BTreeMap<u64, ClusterHistory>,
    /// By server and cluster ID: the latest member of that cluster there, also after it has stopped.
    replicas: BTreeMap<(MachineId, u64), Replica>,
    conversations: Conversations,
    leases: LeaseChecker,
    next_load_at: Duration,
    /// The servers whose disk may have a flipped bit. A database that cannot be read is no violation there.
    pub flipped_disks: BTreeSet<MachineId>,
    /// When a rule was last broken while the history could fork.
    pub contradicted_at: Duration,
    /// The first violation since the last verdict.
    violation: Option<String>,
    /// How often each rule was applied since the last verdict.
    counts: BTreeMap<&'static str, u64>,
}

/// One member in one process.
struct Replica {
    /// See [`Server::starts`].
    process: u64,
    member: u64,
    log: SyncedLog,
    lessor: LessorHistory,
    local: LocalState,
    hub: HubActivity,
    applied: Option<Progress>,
    /// The index up to which the member takes its database to be durable.
    durable: Option<u64>,
    /// The last such index that was verified, and the earliest time for the next one.
    verified: Option<u64>,
    next_verification_at: Duration,
}

impl StateChecker {
    /// Must follow every tick of the cluster.
    pub fn check_tick(&mut self, cluster: &Cluster) {
        if let Err(violation) = self.check(cluster) {
            self.violation.get_or_insert(violation);
        }
        for server in &cluster.servers {
            server.with_member(|member| self.note_applied(server, member));
        }
    }

    /// The outcome of the ticks since the last call. While the history `may_fork`, a broken rule is no failure, and the
    /// checks begin again from the members' present state.
    pub fn take_verdict(&mut self, cluster: &Cluster, may_fork: bool) -> Result<(), String> {
        let outcome = self.take_outcome(cluster);
        if !may_fork {
            // A synced log can briefly have an outdated entry at an applied index.
            self.histories.values_mut().for_each(|history| history.applied.dismiss_conflict());
            return outcome;
        }
        if outcome.is_err() {
            self.contradicted_at = clock::now();
            self.forget_states();
        }
        Ok(())
    }

    /// By cluster ID: the forks that members have really applied.
    pub fn forks(&self) -> BTreeMap<u64, Fork> {
        let histories = self.histories.iter();
        histories.filter_map(|(id, history)| Some((*id, history.applied.fork()?))).collect()
    }

    /// For a cluster that is healthy again. Its present state is the only history from now on.
    pub fn end_forks(&mut self) {
        if !self.forks().is_empty() {
            self.histories.values_mut().for_each(|history| history.applied.end_fork());
            self.forget_states();
        }
    }

    /// Whether the cluster has applied an entry of another term at the index of `position`.
    pub fn has_replaced(&self, cluster_id: u64, position: LogPosition) -> bool {
        self.histories.get(&cluster_id).is_some_and(|it| it.applied.has_replaced(position))
    }

    fn forget_states(&mut self) {
        self.histories.values_mut().for_each(ClusterHistory::forget_states);
        self.leases = LeaseChecker::default();
        freshness::forget();
        v2_freshness::forget();
        lease_promises::forget_all();
    }

    /// Also runs in a tick in which a rule is broken.
    fn note_applied(&mut self, server: &Server, member: &Member) {
        let (cluster_id, index) = (member.node.cluster_id(), member.node.status().applied_index);
        let replica =
            self.replicas.get_mut(&(server.hardware.id, cluster_id)).expect("it is followed");
        let applied = &mut self.histories.entry(cluster_id).or_default().applied;
        for (index, entry) in replica.log.take_digests(index) {
            applied.note_entry(index, entry);
        }
        if server.forces_new_cluster {
            applied.note_forced_state(index, member.store.current_revision());
        }
        applied.note_state(index, member.store.current_revision());
    }

    fn take_outcome(&mut self, cluster: &Cluster) -> Result<(), String> {
        let network = cluster.network.lock();
        self.conversations.retain(|connection| network.is_open(connection));
        self.violation.take().map_or(Ok(()), Err)?;
        self.counts.insert(FRESHNESS_RULE, freshness::take_outcome()?);
        for (rule, count) in std::mem::take(&mut self.counts) {
            trace::count_many(format!("rule {rule}"), count);
        }
        Ok(())
    }

    /// The newest committed entry of the cluster in the synced log of `server`, whether or not that member knows it to
    /// be committed.
    pub fn newest_on_disk(&self, server: MachineId, cluster_id: u64) -> Progress {
        let Some(replica) = self.replicas.get(&(server, cluster_id)) else {
            return Progress::default();
        };
        self.histories[&cluster_id].newest_in(&replica.log).unwrap_or_default()
    }

    /// The ID of the latest member of the cluster on `server`.
    pub fn member_on(&self, server: MachineId, cluster_id: u64) -> Option<u64> {
        self.replicas.get(&(server, cluster_id)).map(|replica| replica.member)
    }

    fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        let mut promises = vec![Vec::new(); cluster.servers.len()];
        let written = std::mem::take(&mut cluster.network.lock().written);
        for write in written {
            promises[write.machine].extend(self.conversations.hear(&write));
        }
        for server in &cluster.servers {
            server.with_member(|member| self.follow(server, member));
        }
        for wait in steps::take_new_waits() {
            let on_machine = self.replicas.range_mut((wait.machine, 0)..=(wait.machine, u64::MAX));
            on_machine.for_each(|(_, replica)| replica.hub.note_wait(&wait));
        }
        v2_freshness::take_outcome()?;
        self.conversations.take_verdict()?;
        self.refresh_logs(cluster)?;
        self.leases.checkpoint_interval_s = cluster.setup.lease_checkpoint_interval_s;
        for server in &cluster.servers {
            self.check_disk(server, &promises[server.hardware.id])
                .map_err(|violation| format!("on {}, {violation}", server.label))?;
        }
        // --force-new-cluster commits entries without a quorum.
        let needs_quorum = !cluster.servers.iter().any(|server| server.forces_new_cluster);
        for server in &cluster.servers {
            let checked =
                server.with_member(|member| self.check_memory(server, member, needs_quorum));
            checked.unwrap_or(Ok(()))?;
        }
        if clock::now() >= self.next_load_at {
            self.next_load_at = clock::now() + LOAD_EVERY;
            let turn = clock::now().as_secs() / LOAD_EVERY.as_secs();
            self.check_stored_state(&cluster.servers[turn as usize % cluster.servers.len()])?;
        }
        Ok(())
    }

    /// Begins to follow a member that has started, and reads how far it takes its database to be durable.
    fn follow(&mut self, server: &Server, member: &Member) {
        let key = (server.hardware.id, member.node.cluster_id());
        let is_same =
            |replica: &Replica| replica.process == server.starts && replica.member == member.id();
        if !self.replicas.get(&key).is_some_and(is_same) {
            self.replicas.insert(key, Replica::new(server, member));
            self.histories.entry(member.node.cluster_id()).or_default();
        }
        let replica = self.replicas.get_mut(&key).expect("inserted above");
        replica.durable = member.node.backend().durable().map(|position| position.index);
    }

    /// A member that is stopping is no longer visible, and still acknowledges entries.
    fn refresh_logs(&mut self, cluster: &Cluster) -> Result<(), String> {
        for ((id, cluster_id), replica) in &mut self.replicas {
            let server = &cluster.servers[*id];
            if replica.process != server.starts {
                continue;
            }
            if let Err(defect) = replica.log.refresh(&server.hardware.disk) {
                return Err(format!(
                    "the synced raft log of {} is invalid: {defect}",
                    server.label
                ));
            }
            if let Some(last) = replica.log.summary.last {
                self.histories
                    .entry(*cluster_id)
                    .or_default()
                    .note_synced(replica.member, last.index);
            }
        }
        Ok(())
    }

    fn check_disk(&mut self, server: &Server, promises: &[Promise]) -> Result<(), String> {
        let found =
            server.with_member(|member| (member.node.cluster_id(), member.node.backend().clone()));
        let Some((cluster_id, backend)) = found else { return Ok(()) };
        let replica =
            self.replicas.get_mut(&(server.hardware.id, cluster_id)).expect("it is followed");
        *self.counts.entry(PROMISE_RULE).or_default() += promises.len() as u64;
        for promise in promises {
            server.with_member(|member| promise.check_memory(&member.node)).unwrap_or(Ok(()))?;
        }
        if let Some(promise) = promises.iter().find(|promise| !replica.keeps(**promise)) {
            let summary = replica.log.summary;
            return Err(format!(
                "a message promises {promise:?}, and the synced log has {summary:?}"
            ));
        }
        let (purged, durable) =
            (replica.log.summary.purged.map(|position| position.index), replica.durable);
        if purged > durable {
            return Err(format!(
                "the log is purged up to {purged:?}, and the database is durable up to {durable:?}"
            ));
        }
        if durable == replica.verified || clock::now() < replica.next_verification_at {
            return Ok(());
        }
        replica.verified = durable;
        replica.next_verification_at = clock::now() + SYNCED_DATABASE_EVERY;
        *self.counts.entry(SYNCED_DATABASE_RULE).or_default() += 1;
        match database::synced_index(&server.hardware.disk, backend.directory()) {
            Ok(synced) if synced >= durable => Ok(()),
            Ok(synced) => Err(format!(
                "the database counts as durable up to {durable:?}, and is synced up to {synced:?}"
            )),
            Err(_) if self.flipped_disks.contains(&server.hardware.id) => Ok(()),
            Err(error) => Err(format!("the synced database cannot be read: {error:#}")),
        }
    }

    fn check_memory(
        &mut self,
        server: &Server,
        member: &Member,
        needs_quorum: bool,
    ) -> Result<(), String> {
        let (node, cluster_id) = (&member.node, member.node.cluster_id());
        let replica =
            self.replicas.get_mut(&(server.hardware.id, cluster_id)).expect("it is followed");
        let index = node.status().applied_index;
        let term = replica.log.term_at(index).unwrap_or_default();
        let now = Progress { term, index, revision: member.store.current_revision() };
        freshness::note(cluster_id, replica.member, now);
        v2_freshness::note(server.hardware.id, member);
        let on_server = |violation: String| format!("on {}, {violation}", server.label);
        // The hub task ends when it cannot read a row.
        if !self.flipped_disks.contains(&server.hardware.id) {
            replica.hub.check(member).map_err(on_server)?;
        }
        self.leases.check(member, now, &mut replica.lessor).map_err(on_server)?;
        replica.local.check_pins(member).map_err(on_server)?;
        let replacements = steps::count_on(server.hardware.id, REPLACEMENT_STEP);
        replica.local.check_proposals(member, replacements).map_err(on_server)?;
        let before = replica.applied.replace(now).unwrap_or_default();
        // Index 0 is also the status of a member that has applied nothing.
        if index == 0 || (index, term) == (before.index, before.term) {
            return Ok(());
        }
        watch_hub::check_announced(member).map_err(on_server)?;
        let history = self.histories.entry(cluster_id).or_default();
        let is_new_write = history.newest().is_some_and(|newest| newest.revision < now.revision);
        if is_new_write && needs_quorum {
            history.check_quorum(now, node)?;
        }
        *self.counts.entry(SAME_STATE_RULE).or_default() += 1;
        history.compare_state(&server.label, now, Fingerprint::of_member(node))?;
        if hashed_revision(now.revision) != hashed_revision(before.revision)
            && let Some(keys) = hash_keys(&member.store)
        {
            history.compare_keys(&server.label, keys)?;
        }
        Ok(())
    }

    /// Compares a member's database with the memory of the members that have been at its index.
    fn check_stored_state(&mut self, server: &Server) -> Result<(), String> {
        let found = server.with_member(|member| {
            (member.node.cluster_id(), member.node.backend().directory().to_owned())
        });
        let Some((cluster_id, directory)) = found else { return Ok(()) };
        let source = format!("the database of {}", server.label);
        let stored = match database::load(server.hardware.id, &directory) {
            Ok(Some(stored)) => stored,
            Ok(None) => return Ok(()),
            Err(_) if self.flipped_disks.contains(&server.hardware.id) => return Ok(()),
            Err(error) => return Err(format!("{source} cannot be loaded: {error:#}")),
        };
        *self.counts.entry(STORED_STATE_RULE).or_default() += 1;
        let history = self.histories.entry(cluster_id).or_default();
        history.compare_state(&source, stored.progress, stored.fingerprint)?;
        stored.keys.map_or(Ok(()), |keys| history.compare_keys(&source, keys))
    }
}

impl Replica {
    fn new(server: &Server, member: &Member) -> Self {
        Self {
            process: server.starts,
            member: member.id(),
            log: SyncedLog::new(member.node.log().directory().to_owned()),
            applied: None,
            lessor: LessorHistory::default(),
            local: LocalState::default(),
            hub: HubActivity::default(),
            durable: None,
            verified: None,
            next_verification_at: Duration::ZERO,
        }
    }

    fn keeps(&self, promise: Promise) -> bool {
        match promise {
            Promise::Vote(vote) => self.log.has_vote(vote),
            Promise::Term(term) => self.log.has_term(term),
            Promise::ReadIndex { index, term_min, .. } => {
                self.log.term_at(index).is_none_or(|term| term >= term_min)
            }
            Promise::Transfer(_) => true,
            Promise::Entry(entry) => self.log.has_held(entry) || Some(entry.index) <= self.durable,
        }
    }
}

fn hashed_revision(revision: i64) -> i64 {
    revision - revision % HASHED_REVISIONS_APART
}

/// `None` if the revision is compacted. A member whose rows cannot be read stops by itself.
fn hash_keys(store: &SharedStore) -> Option<HashKv> {
    let revision = hashed_revision(store.current_revision());
    if revision <= store.compact_revision().max(0) {
        return None;
    }
    store.hash_kv(revision).ok()
}
