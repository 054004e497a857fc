//! etcd's `--force-new-cluster`: the member keeps its cluster ID and member ID, and becomes the only member. The
//! other members count as removed by an operator, and are told so when they come back. [`super::forced_jump`] then
//! raises the revision.

use std::io;

use host::task::blocking;
use lineage::{End, Mark};
use storage::{
    Backend, Batch, BootRecord, DataDir, DataDirError, Identity, Log, LogPosition, LogRecord,
    LogState,
};
use store::SharedStore;

use super::first_term::term_from_clock;
use super::rebuild::{only_member, wait};
use super::survivor::{READ_BYTES_MAX, newest_membership};
use super::{PeerStatus, QuorumAssessment, RecoverError, SurveyedMember, Survivor};
use crate::bootstrap::config::Config;
use crate::bootstrap::error::{StartError, StartFault};
use crate::log::to_position;
use crate::model::codec::{Wire, encode_payload};
use crate::model::types::{Peer, Vote};
use crate::state_machine::{ClusterMembership, mark_at};

/// Rejects `--force-new-cluster` while the cluster has a quorum. The flag may have been left in a unit file, where
/// etcd would create a second cluster at every start.
///
/// # Errors
/// If the responding members form a quorum, have removed this member or have already recovered the cluster, or the
/// directory is locked or cannot be read.
pub(crate) async fn check_lost(config: &Config) -> Result<(), StartError> {
    let survivor = match blocking(|| Survivor::open(config)) {
        Ok(survivor) => survivor,
        // The start reports a lasting problem. A temporary one may be gone by then, and the flag would act unchecked.
        Err(error) => return fail_if_temporary(error),
    };
    let others = survivor.ask_others(config).await;
    let reason = match survivor.situation(&others) {
        QuorumAssessment::Alone | QuorumAssessment::Lost => return Ok(()),
        QuorumAssessment::HasQuorum { with_this } => {
            let is_quorum_by_itself = with_this && !others.iter().any(runs);
            if is_quorum_by_itself {
                return Ok(());
            }
            let running: Vec<_> = others.iter().filter(|other| runs(other)).map(name).collect();
            format!(
                "the running members ({}) form a quorum, alone or together with this member",
                running.join(", ")
            )
        }
        QuorumAssessment::Removed => "the other members have removed this member".to_owned(),
        QuorumAssessment::RecoveredAs(cluster) => {
            format!("the cluster was already recovered as cluster {cluster:x}")
        }
    };
    Err(StartError::QuorumNotLost(format!("{reason}; remove the flag and restart this member")))
}

fn fail_if_temporary(error: RecoverError) -> Result<(), StartError> {
    let error: StartError = match error {
        RecoverError::DataDir(error) => error.into(),
        RecoverError::Backend(error) => error.into(),
        RecoverError::Log(error) => DataDirError::Log(error).into(),
        RecoverError::Stored(error) => error.into(),
        _ => return Ok(()),
    };
    if matches!(error.fault(), Some(StartFault::Io | StartFault::Locked)) {
        return Err(error);
    }
    Ok(())
}

fn runs(other: &SurveyedMember) -> bool {
    other.says == PeerStatus::Runs
}

fn name(other: &SurveyedMember) -> String {
    let member = &other.member;
    if member.name.is_empty() { format!("{:x}", member.id.0) } else { member.name.clone() }
}

/// Appends a membership with only this member and marks the whole log as committed, so that it is applied before
/// any peer can connect. Does nothing if there are no other members, or if this member has never run. The database
/// was loaded into `store`, and has the membership `applied`.
///
/// # Errors
/// When the log cannot be read or written, or this member was removed.
pub(crate) fn become_only_member(
    config: &Config,
    (directory, identity): (&DataDir, &Identity),
    log: &Log,
    state: LogState,
    (backend, store): (&Backend, &SharedStore),
    applied: &mut ClusterMembership,
) -> Result<LogState, StartError> {
    let (own, database_end) = (identity.member_id.0, backend.position());
    let read = |from, to| log.read(from, to, READ_BYTES_MAX);
    let newest = newest_membership(applied.clone(), database_end, &[], read)?;
    let is_alone = newest.stored.nodes().all(|(id, _)| *id == own);
    if is_alone {
        return Ok(state);
    }
    let has_never_run = state.vote.is_none() && state.last.is_none();
    if has_never_run {
        return Ok(state);
    }
    if newest.has_tombstone(own) {
        return Err(StartError::Removed);
    }
    let state = skip_to_database(log, state, database_end)?;
    let Some(last) = state.last else { return Ok(state) };
    let others = newest.stored.nodes().filter(|(id, _)| **id != own).count();
    tracing::warn!(
        others,
        "starting as the only member because of --force-new-cluster; remove that flag before the next start"
    );

    record_fork(identity.cluster_id, last, (backend, store), applied)?;
    directory.set_boot_record(BootRecord::Forced, Some(&store.current_revision().to_string()))?;

    let voted = state.vote.clone().and_then(|mut vote| Vote::parse(&mut vote).ok());
    let own_term = voted.map_or(0, |vote| vote.leader_id().term).max(last.term);
    // The lost members may have held elections without this one.
    let term = term_from_clock().max(own_term + 1);
    let vote = Vote::new(term, own).to_bytes();
    let addressed = || Peer { peer_urls: config.advertise_peer_urls.clone(), ..Peer::default() };
    let peer = newest.stored.get_node(&own).cloned().unwrap_or_else(addressed);
    let peer = Peer { incarnation: Some(identity.incarnation.0), ..peer };
    let (entry, log_id) = only_member(own, peer, term, last);
    let (kind, payload) = encode_payload(&entry.payload);
    let position = to_position(log_id);
    wait(|done| log.save_vote(vote.clone(), done))?;
    wait(|done| log.append(vec![LogRecord { position, kind, payload }], done))?;
    log.save_committed(position);
    Ok(LogState { vote: Some(vote), committed: Some(position), last: Some(position), ..state })
}

/// Records that this member's history ends at the log entry `last`, so that a member which returns can tell whether it has
/// other writes. Such a member counts them from the database's end, because the entries after it are not applied yet.
fn record_fork(
    cluster: u64,
    last: LogPosition,
    (backend, store): (&Backend, &SharedStore),
    applied: &mut ClusterMembership,
) -> io::Result<()> {
    let committed = mark_at(store, backend.position());
    let last = Mark { position: Some((last.term, last.index)), ..committed };
    applied.lineage.record.fork(cluster, End { last, committed });
    // An empty database gets the record with its first entry.
    let Some(position) = backend.position() else { return Ok(()) };
    backend.enqueue(Batch { position, membership: Some(applied.to_bytes()), changes: Vec::new() });
    wait(|done| {
        backend.flush(Box::new(|flushed| done(flushed.map(drop).map_err(io::Error::other))))
    })
}

/// Makes a log that ends before the database continue after it. A member applies committed entries before its own log
/// has synced them, so a crash can leave the log shorter. An entry appended there would never be applied.
fn skip_to_database(
    log: &Log,
    state: LogState,
    database_end: Option<LogPosition>,
) -> Result<LogState, StartError> {
    let Some(database_end) = database_end else { return Ok(state) };
    // The index alone does not suffice. Releases before 0.5 could append their membership at the database's last index,
    // and a new member must not get that entry in place of the applied one.
    if state.last == Some(database_end) {
        return Ok(state);
    }
    if state.last.is_some_and(|last| last.index > database_end.index) {
        return Ok(state);
    }
    wait(|done| log.purge(database_end, done))?;
    Ok(LogState { purged: Some(database_end), last: Some(database_end), ..state })
}

impl From<RecoverError> for StartError {
    fn from(error: RecoverError) -> Self {
        match error {
            RecoverError::DataDir(error) => error.into(),
            RecoverError::Backend(error) => error.into(),
            RecoverError::Log(error) => storage::DataDirError::Log(error).into(),
            other => StartError::Recover(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::{Plan, config, listeners};

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn unreadable_or_locked_directory_does_not_skip_the_quorum_check() {
        let directory = tempfile::tempdir().unwrap();
        let plan = Plan { initial_members: Vec::new(), join: false, snapshot_count: 1, catchup: 1 };
        let (listener, url) = listeners(1).await.remove(0);
        let path = directory.path().join("data");
        let config = config(&plan, &path, listener, &url);
        check_lost(&config).await.expect("a new member has no quorum to ask");

        std::os::unix::fs::symlink("data", &path).unwrap();
        assert_eq!(check_lost(&config).await.unwrap_err().fault(), Some(StartFault::Io));

        std::fs::remove_file(&path).unwrap();
        let _exiting_process = storage::DataDir::open(&path).unwrap();
        assert_eq!(check_lost(&config).await.unwrap_err().fault(), Some(StartFault::Locked));
    }
}
