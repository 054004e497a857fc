//! Builds the data directory of a new cluster's only member, from a survivor's data or a restored database.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::Error;
use bytes::Bytes;
use futures::stream;
use lineage::{End, HexId, revision_jump};
use openraft::EntryPayload;
use storage::{
    Backend, BackendOptions, Batch, BootRecord, DataDir, DataDirError, Done, Log, LogPosition,
    Replacement, StoredLog, StoredState,
};
use store::{Change, MemberId, SharedStore};

use super::present_access::PresentAccess;
use super::survivor::READ_BYTES_MAX;
use super::{RecoverError, Survivor};
use crate::bootstrap::config::Config;
use crate::log::snapshot_trigger::SnapshotTrigger;
use crate::log::{decode, to_position};
use crate::model::codec::{Wire, log_id};
use crate::model::hooks::{CallFuture, Hooks};
use crate::model::ids::{joining_member_id, new_cluster_id};
use crate::model::lineage::Lineage;
use crate::model::milestone::Milestone;
use crate::model::types::{Entry, LogId, Membership, Peer, Vote};
use crate::state_machine::waiters::Waiters;
use crate::state_machine::{ClusterMembership, MachineState, stored_membership};

/// The result of a recovery.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// The id of the cluster from now on.
    pub cluster: u64,
    /// The last revision that the survivor had.
    pub last_revision: i64,
    /// The revision that the cluster begins with.
    pub revision: i64,
    /// The archive that holds the old data.
    pub kept: PathBuf,
}

/// Finishes a recovery that was interrupted at its last step; false when there is none.
///
/// # Errors
/// If another process is using the directory, or it cannot be written.
pub fn finish_interrupted(data_dir: &Path) -> Result<bool, RecoverError> {
    Ok(DataDir::finish_replacement(data_dir)?)
}

/// A cluster that starts from a restored database, or empty.
pub(crate) struct NewCluster {
    pub(crate) cluster: u64,
    /// The clusters whose members must join this one, oldest first.
    pub(crate) superseded: Vec<u64>,
    /// An operator has asked for the restore, so the cluster also replaces the one that the data came from.
    pub(crate) is_requested: bool,
    /// The identity that the witness records, for data that has none.
    pub(crate) identity: Option<HexId>,
    /// The URLs at which the other members reach the first one.
    pub(crate) peer_urls: Vec<String>,
    /// The first revision. If it exceeds that of the data, all history before it is compacted.
    pub(crate) revision: i64,
    /// The voters that the cluster needs before it serves clients.
    pub(crate) voters_needed: usize,
}

impl NewCluster {
    /// Makes `directory`, which has no member, that of the cluster's first member. `restored` describes the database in
    /// its scratch directory, which is moved and not copied. An interruption leaves the directory empty or complete.
    ///
    /// # Errors
    /// When something cannot be read or written.
    pub(crate) async fn install(
        self,
        config: &Config,
        directory: DataDir,
        restored: &StoredState,
    ) -> Result<(), RecoverError> {
        let made = self.build(config, &directory, restored, None, |_| {}).await?;
        Ok(directory.install(made)?)
    }

    /// Builds the first member beside the present one, if any. `amend` completes its lineage.
    pub(super) async fn build(
        self,
        config: &Config,
        directory: &DataDir,
        restored: &StoredState,
        access: Option<PresentAccess>,
        amend: impl FnOnce(&mut Lineage),
    ) -> Result<Replacement, RecoverError> {
        // A restore lists this member alone. Another ID would leave that one among the removed members.
        let listed = stored_membership(restored.membership.clone())?.stored.voter_ids().next();
        let own = listed.map_or_else(|| joining_member_id(&self.peer_urls, self.cluster), MemberId);
        let log_dir = config.disk.log_dir.as_deref();
        let made = directory.begin_first_member(self.cluster, own, log_dir)?;
        let machine = load(&made.database_directory(), own, config.store.clone())?;
        {
            let lineage = &mut machine.membership.write().lineage;
            for parent in self.superseded {
                *lineage = lineage.after(parent, std::iter::empty());
            }
            lineage.record.is_replacement |= self.is_requested;
            lineage.record.identity = lineage.record.identity.or(self.identity);
            amend(lineage);
        }
        let (peer, last) =
            (Peer { peer_urls: self.peer_urls, ..Peer::default() }, restored.position);
        let last = last.unwrap_or_default();
        if let Some(access) = access {
            let changes = machine.store.read(|store| access.changes_to(store.auth()));
            let changes = changes.into_iter().map(Change::Auth).collect();
            machine.backend.enqueue(Batch { position: last, membership: None, changes });
        }
        let last = make_only_member(&machine, &made, peer, last.term + 1, last).await?;
        let raised = (self.revision > restored.revision).then_some(self.revision);
        complete(&made, last, raised, Some(self.voters_needed))?;
        let begun = Backend::look(&made.database_directory())?.unwrap_or_default();
        made.set_boot_record(BootRecord::Restored, &begun.auth_revision.to_string())?;
        Ok(made)
    }
}

/// Whether release 0.3 or older was interrupted while it made this directory the first member of a cluster. The
/// directory holds nothing but a copy of a backup, and must never run.
///
/// # Errors
/// When that cannot be read.
pub(crate) fn is_placeholder(directory: &DataDir) -> Result<bool, DataDirError> {
    let Some(identity) = directory.identity() else { return Ok(false) };
    Ok(directory.boot_record(BootRecord::Reseed)? == Some(identity.member_id.to_string()))
}

impl Survivor {
    /// Checks that there is enough disk space for the new directory next to the old one.
    ///
    /// # Errors
    /// [`RecoverError::NoDiskSpace`], with the number of missing bytes.
    pub fn check_disk_space(&self) -> Result<(), RecoverError> {
        // The copy of an older database is converted too. If it cannot be read, the copying says so.
        let conversion = Backend::conversion_bytes(&self.directory.database_directory());
        let needed_bytes = self.database.bytes + conversion.ok().flatten().unwrap_or(0);
        match self.directory.missing_space_bytes(needed_bytes) {
            0 => Ok(()),
            missing_bytes => {
                Err(RecoverError::NoDiskSpace { path: self.path.clone(), missing_bytes })
            }
        }
    }

    /// Makes the survivor the only member of a new cluster that supersedes the old one, keeping every entry in its
    /// log. If `revisions_skipped` is positive, the revision is bumped by at least that much and earlier history is
    /// compacted, so that clients notice: they may have seen revisions that only the lost members had. `now_s` is
    /// the time in Unix seconds. An interruption leaves either the old directory or a state that
    /// [`finish_interrupted`] completes.
    ///
    /// # Errors
    /// When something cannot be read or written; the old data are untouched then.
    pub async fn recover(
        self,
        store: store::Options,
        revisions_skipped: i64,
        now_s: u64,
    ) -> Result<Recovered, RecoverError> {
        self.check_disk_space()?;
        let cluster = new_cluster_id();
        let own = self.identity.member_id.0;
        let others = self.membership.stored.nodes().filter(|(id, _)| **id != own);
        let peer_urls = others.filter_map(|(_, peer)| peer.peer_urls.first().cloned()).collect();
        let made = self.directory.begin_replacement(cluster, peer_urls)?;
        let machine = load(&made.database_directory(), MemberId(own), store)?;
        let committed_end = self.log.state().committed.map_or(0, |position| position.index + 1);
        apply_log(&self.log, self.database.position, committed_end, &machine).await?;
        let committed = machine.mark();
        apply_log(&self.log, machine.applied().map(to_position), u64::MAX, &machine).await?;
        self.supersede(&machine, End { last: machine.mark(), committed })?;
        let peer = self.membership.stored.get_node(&own).cloned().unwrap_or_default();
        let last = make_only_member(&machine, &made, peer, self.next_term(), self.last()).await?;
        let last_revision = machine.store.current_revision();
        let lowest = match self.reserved_revision {
            Some(reserved) => reserved,
            None if self.directory.successor_cluster()?.is_some() => {
                revision_jump::after_lost_successor(last_revision, host::unix_time_s())
            }
            None => 0,
        };
        let raised = if revisions_skipped > 0 {
            Some(lowest.max(last_revision.saturating_add(revisions_skipped)))
        } else {
            None
        };
        complete(&made, last, raised, self.quarantine)?;
        let revision = raised.unwrap_or(last_revision);
        let parent = self.identity.cluster_id;
        assert_ne!(made.identity().cluster_id, parent, "a recovered cluster has a new ID");
        assert!(revision >= last_revision, "a recovery never lowers the revision");
        let kept = self.directory.replace(made, now_s)?;
        Milestone::Replaced { parent, cluster }.announce();
        Milestone::Recovered { parent, last_revision }.announce();
        Ok(Recovered { cluster, last_revision, revision, kept })
    }

    /// Records the old cluster and its other members in the lineage.
    fn supersede(&self, machine: &MachineState, end: End) -> Result<(), RecoverError> {
        let own = self.identity.member_id.0;
        let successor_cluster = self.directory.successor_cluster()?;
        let mut known = machine.membership.write();
        // Any open operation concerned members that are now lost.
        known.operation = None;
        let stored = known.stored.clone();
        let lost = stored.nodes().filter(|(id, _)| **id != own).map(|(id, peer)| (*id, peer));
        known.lineage.record = known.lineage.record.descendant(self.identity.cluster_id, end);
        known.lineage = known.lineage.after(self.identity.cluster_id, lost);
        // The cluster of an earlier recovery was lost. Supersede it too, so that its remaining members stop.
        if let Some(successor_cluster) = successor_cluster {
            known.lineage = known.lineage.after(successor_cluster.cluster, std::iter::empty());
        }
        Ok(())
    }

    /// A term higher than any that the survivor has seen.
    fn next_term(&self) -> u64 {
        let vote = self.log.state().vote.clone();
        let voted = vote.and_then(|mut vote| Vote::parse(&mut vote).ok());
        voted.map_or(0, |vote| vote.leader_id().term).max(self.last().term) + 1
    }
}

/// Applies the entries of `log` after `applied`, the position of the database, and before the index `end`.
pub(super) async fn apply_log(
    log: &StoredLog,
    applied: Option<LogPosition>,
    end: u64,
    machine: &MachineState,
) -> Result<(), RecoverError> {
    let mut next = applied.map_or(0, |position| position.index + 1);
    while next < end {
        let records = log.read(next, end, READ_BYTES_MAX)?;
        let (Some(first), Some(last)) = (records.first(), records.last()) else {
            return Ok(());
        };
        // The very first entry may have any index.
        if applied.is_some() && first.position.index != next {
            let gap = format!("entry {next} is in neither the raft log nor the database");
            return Err(io::Error::other(gap).into());
        }
        next = last.position.index + 1;
        let entries: Vec<Entry> = records.into_iter().map(decode).collect::<io::Result<_>>()?;
        let entries = entries.into_iter().map(|entry| Ok((entry, None)));
        machine.apply_all(stream::iter(entries)).await?;
    }
    Ok(())
}

/// Opens the database of member `own` in `directory`, creating it if there is none.
pub(super) fn load(
    directory: &Path,
    own: MemberId,
    options: store::Options,
) -> Result<Arc<MachineState>, RecoverError> {
    let backend = Backend::open(BackendOptions::new(directory))?;
    let store = SharedStore::new(backend.load(options.clone())?, Arc::new(backend.clone()));
    let membership = stored_membership(backend.membership())?;
    Ok(offline_machine(backend, Arc::new(store), membership, own, options))
}

/// The state machine of member `own` while raft does not run. `store` and `membership` are those of `backend`.
pub(super) fn offline_machine(
    backend: Backend,
    store: Arc<SharedStore>,
    membership: ClusterMembership,
    own: MemberId,
    options: store::Options,
) -> Arc<MachineState> {
    Arc::new(MachineState::new(
        store,
        options,
        backend,
        Waiters::new(own),
        Arc::new(NoopHooks),
        membership,
        Arc::new(SnapshotTrigger::new(u64::MAX, 0)),
    ))
}

/// Applies a membership with only the member of `made` after `last`, and closes the database. Returns that entry's ID.
async fn make_only_member(
    machine: &Arc<MachineState>,
    made: &Replacement,
    peer: Peer,
    term: u64,
    last: LogPosition,
) -> Result<LogId, RecoverError> {
    let identity = made.identity();
    let peer = Peer { incarnation: Some(identity.incarnation.0), ..peer };
    let (entry, log_id) = only_member(identity.member_id.0, peer, term, last);
    machine.apply_all(stream::iter([Ok((entry, None))])).await?;
    machine.flush().await?;
    machine.backend.close();
    Ok(log_id)
}

/// Raises the revision of the closed database, which ends with `last`, and adds the log and the quarantine.
fn complete(
    made: &Replacement,
    last: LogId,
    revision: Option<i64>,
    voters_needed: Option<usize>,
) -> Result<(), RecoverError> {
    if let Some(revision) = revision {
        Backend::raise_revision(&made.database_directory(), revision)?;
    }
    begin_log(made, last)?;
    if let Some(voters) = voters_needed {
        made.set_boot_record(BootRecord::Quarantine, &voters.to_string())?;
    }
    Ok(())
}

/// The membership entry after `last` that makes `own` the only member.
pub(super) fn only_member(own: u64, peer: Peer, term: u64, last: LogPosition) -> (Entry, LogId) {
    let peer = Peer { becomes_voter: true, ..peer };
    let voters = vec![BTreeSet::from([own])];
    let membership = Membership::new(voters, BTreeMap::from([(own, peer)]));
    let payload = EntryPayload::Membership(membership.expect("the voter has a node"));
    let log_id = log_id(term, last.index + 1);
    (Entry { log_id, payload }, log_id)
}

/// Creates a log that is purged up to `last`, because the database contains all entries.
fn begin_log(made: &Replacement, last: LogId) -> Result<(), RecoverError> {
    let (log, _) = Log::open(made.log_options())?;
    let vote = Vote::new_committed(last.leader_id.term, made.identity().member_id.0);
    wait(|done| log.save_vote(vote.to_bytes(), done))?;
    wait(|done| log.purge(to_position(last), done))?;
    log.close();
    Ok(())
}

/// Submits a write to the log and waits until it is durable.
pub(crate) fn wait(write: impl FnOnce(Done)) -> io::Result<()> {
    let (sender, receiver) = host::thread::oneshot();
    write(Box::new(move |outcome| sender.send(outcome)));
    receiver.wait().unwrap_or_else(|| Err(io::Error::other("the log thread has stopped")))
}

/// Hooks that do nothing.
struct NoopHooks;

impl Hooks for NoopHooks {
    fn applied(&self, _: &[Change], _: i64) {}
    fn replaced(&self) {}
    fn call(&self, _: MemberId, _: u8, _: Bytes) -> CallFuture<'_> {
        Box::pin(std::future::ready(Err(Error::Stopped)))
    }
    // The database reports its errors directly to the caller that waits for it.
    fn fatal(&self, _: crate::model::stop_reason::StopReason) {}
}
