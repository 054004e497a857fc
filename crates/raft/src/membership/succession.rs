//! A running member's part in the lineage of its cluster: the identity, and conflicts with related clusters.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use futures::future::join_all;
use host::task::blocking;
use lineage::{Amendment, Concession, HexId, History, Meeting, Outcome};
use storage::KnownCluster;
use store::{Command, Op};
use thiserror::Error;
use tokio::time::{Instant, sleep};

use crate::consensus::{RecordedIdentity, Shared};
use crate::model::codec::Wire;
use crate::model::conflict::{CONFLICT_WAIT, describe_conflict};
use crate::model::operation::Record;
use crate::model::participation::Restriction;
use crate::model::url::PeerAddress;
use crate::model::waits::Advice;
use crate::peer::{Rival, other_cluster_at};
use crate::state_machine::add_unapplied_writes;

/// The pause between two rounds while anything is pending.
const PAUSE: Duration = Duration::from_millis(250);

/// The bytes of log entries in one read.
const READ_BYTES_MAX: u64 = 4 << 20;

/// Election timeouts for which a conceding member stays, so that its peers apply the concession too.
const CONCESSION_SPREADS_IN: u32 = 2;

/// Election timeouts without a leader after which a member assumes that its peers have conceded without it.
const LEFT_BEHIND_AFTER: u32 = 10;

/// How long the member that was chosen to recover is watched after that choice was undone.
const UNDONE_CHOICE_WATCHED_FOR: Duration = Duration::from_secs(3600);

/// Why [`crate::Node::choose_cluster`] has changed nothing.
#[derive(Debug, Error)]
pub enum ChoiceError {
    /// No older cluster has reported writes to this member.
    #[error(
        "no member of an older cluster has reported writes to this member; run the command on the member that reports \
         the conflict"
    )]
    NoConflict,
    /// The ID names neither side.
    #[error("cluster {chosen:x} is not part of the conflict; keep {own:x} or {older:x}")]
    UnknownCluster {
        /// The operator's choice.
        chosen: u64,
        /// This member's cluster.
        own: u64,
        /// The older cluster.
        older: u64,
    },
    /// The decision could not be committed.
    #[error(transparent)]
    Proposal(#[from] Error),
}

/// An operator's decision, as it was recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The writes that the other side gives up.
    pub discarded_writes: u64,
}

/// What a member remembers of its cluster's concession.
#[derive(Default)]
struct Conceding {
    since: Option<Instant>,
    /// The peer URLs of the member that an operator has chosen to recover the older cluster, and when that last held.
    chosen: Option<(Vec<String>, Instant)>,
}

/// Runs for the life of the member, and sleeps while there is nothing to do.
pub(crate) async fn tend_lineage(shared: Arc<Shared>) {
    let mut leadership = shared.leadership.subscribe();
    let mut conceding = Conceding::default();
    loop {
        let lacks_identity = assign_identity(&shared).await;
        let meeting = ask_other_clusters(&shared).await;
        concede_without_writes(&shared).await;
        follow_concession(&shared, &mut conceding);
        watch_chosen_member(&shared, &mut conceding);
        let message = conflict_message(&shared, meeting);
        let is_pending = lacks_identity
            || message.is_some()
            || conceding.since.is_some()
            || conceding.chosen.is_some();
        shared.waits.set_advised(CONFLICT_WAIT, Advice::ChooseCluster, message);
        if is_pending {
            sleep(PAUSE).await;
            continue;
        }
        tokio::select! {
            () = shared.local.machine.lineage_to_tend.notified() => {}
            _ = leadership.changed() => {}
        }
    }
}

/// Returns true if this member leads a cluster that still has no identity.
async fn assign_identity(shared: &Shared) -> bool {
    let has_identity = shared.local.machine.membership.read().lineage.record.identity.is_some();
    if has_identity || !shared.leadership.borrow().is_self {
        return false;
    }
    if !shared.leads_for_certain() {
        return true;
    }
    let identity = match shared.recorded_identity().await {
        // This member's data was last written by a release that did not store the identity.
        RecordedIdentity::Known(identity) => identity,
        RecordedIdentity::Missing => HexId(rand::random()),
        RecordedIdentity::Unconfirmed => return true,
    };
    amend(shared, Amendment::Identify(identity)).await.is_err()
}

/// Asks the addresses that have rejected this member. Returns the newer cluster beside which this member goes on.
async fn ask_other_clusters(shared: &Shared) -> Option<(u64, Meeting)> {
    let local = &shared.local;
    let requests = local.rivals.take_addresses().into_iter().map(async |address| {
        let other = other_cluster_at(&local.dialer, &address, local.cluster).await?;
        local.meet(&other, std::slice::from_ref(&address))?;
        let history = history_with_log(shared);
        let meeting = history.weigh(&other.history);
        let rival = Rival {
            member: HexId(local.member),
            agent: shared.presence().agent,
            history,
            leads: shared.leads_undisputed() && shared.sees_quorum(),
        };
        if let Err(error) = rival.report_to(&local.dialer, &address).await {
            tracing::debug!(%address, %error, "cannot report this member's writes to the newer cluster");
        }
        Some((other.cluster, meeting))
    });
    join_all(requests).await.into_iter().flatten().next()
}

/// Counts the writes as this member's next start will, so that an operator's choice covers them. The member may never
/// learn that its last entries were committed, even if it still believes that it has a leader.
fn history_with_log(shared: &Shared) -> History {
    let mut history = shared.local.history();
    let end = shared.local.machine.mark();
    let read = |next| shared.log.read(next, u64::MAX, READ_BYTES_MAX);
    if let Err(error) = blocking(|| add_unapplied_writes(end, read, &mut history.last_write)) {
        tracing::debug!(%error, "cannot count the writes at the end of the raft log");
    }
    history
}

/// The reporting members whose writes no operator has given up, with the most writes first.
fn open_conflicts(shared: &Shared, own: &History) -> Vec<(Rival, Meeting)> {
    let weighed = |rival: Rival| {
        let meeting = rival.history.weigh(own);
        (rival, meeting)
    };
    let mut conflicts = Vec::from_iter(shared.local.rivals.reports().into_iter().map(weighed));
    conflicts.retain(|(_, meeting)| meeting.outcome != Outcome::Join);
    conflicts.sort_by_key(|(_, meeting)| std::cmp::Reverse(meeting.own.writes));
    conflicts
}

fn concession_to(rival: &Rival, own: &History, recovering_member: Option<HexId>) -> Amendment {
    Amendment::Concede(Concession {
        cluster_id: rival.history.ancestry.cluster_id,
        peer_urls: rival.agent.peer_urls.clone(),
        recovering_member,
        revision: own.last_write.revision,
    })
}

/// Gives way to an older cluster that has a quorum and writes, if this cluster has none.
async fn concede_without_writes(shared: &Shared) {
    let own = shared.local.history();
    if own.concession.is_some() {
        return;
    }
    let goes_on =
        |(rival, meeting): &(Rival, Meeting)| rival.leads && meeting.outcome == Outcome::Continue;
    let Some((rival, _)) = open_conflicts(shared, &own).into_iter().find(goes_on) else { return };
    if !shared.sees_quorum() {
        if shared.local.silence() > LEFT_BEHIND_AFTER * shared.election_timeout {
            let cluster = rival.history.ancestry.cluster_id.0;
            shared
                .local
                .record_successor(KnownCluster { cluster, peer_urls: rival.agent.peer_urls });
        }
        return;
    }
    tracing::warn!(
        cluster = format!("{:x}", rival.history.ancestry.cluster_id.0),
        "the cluster that this one replaced still runs, and only that cluster has new writes; rejoining it"
    );
    if let Err(error) = amend(shared, concession_to(&rival, &own, None)).await {
        tracing::debug!(%error, "cannot record the concession; will retry");
    }
}

/// Stops serving while the cluster has conceded, and stops the member once the older cluster can take it.
fn follow_concession(shared: &Shared, conceding: &mut Conceding) {
    let local = &shared.local;
    let concession = local.history().concession;
    local.restrict(Restriction::Conceded, concession.is_some());
    let Some(Concession { cluster_id, peer_urls, recovering_member, .. }) = concession else {
        conceding.since = None;
        return;
    };
    let waited = conceding.since.get_or_insert_with(Instant::now).elapsed();
    if recovering_member.is_some() {
        // That member learns of the decision from this cluster, which must therefore keep running.
        conceding.chosen = Some((peer_urls, Instant::now()));
    } else if waited >= CONCESSION_SPREADS_IN * shared.election_timeout {
        local.record_successor(KnownCluster { cluster: cluster_id.0, peer_urls });
    }
}

/// Looks for the cluster that the chosen member recovers. The member may have begun before the choice was undone.
fn watch_chosen_member(shared: &Shared, conceding: &mut Conceding) {
    let Some((peer_urls, last_held)) = &conceding.chosen else { return };
    // Raft dials a listed member, and so meets its cluster.
    let is_listed = shared.members().iter().any(|member| member.peer_urls == *peer_urls);
    let Some(since) = conceding.since else {
        if is_listed || last_held.elapsed() > UNDONE_CHOICE_WATCHED_FOR {
            conceding.chosen = None;
            return;
        }
        return ask_at(shared, peer_urls);
    };
    if since.elapsed() >= CONCESSION_SPREADS_IN * shared.election_timeout {
        ask_at(shared, peer_urls);
    }
}

fn ask_at(shared: &Shared, peer_urls: &[String]) {
    let addresses = Vec::from_iter(peer_urls.iter().filter_map(|url| PeerAddress::parse(url)));
    shared.local.ask_about_cluster(&addresses);
}

fn conflict_message(shared: &Shared, as_older: Option<(u64, Meeting)>) -> Option<String> {
    let (cluster, own) = (shared.local.cluster, shared.local.history());
    if let Some(concession) = &own.concession {
        concession.recovering_member?;
        return Some(format!(
            "an operator has chosen cluster {:x} over this one, which serves no keys; waiting for the member at {} to \
             recover it. To keep this cluster after all, run quorate admin choose --keep {cluster:x}",
            concession.cluster_id.0,
            concession.peer_urls.join(", ")
        ));
    }
    if let Some((newer, meeting)) = as_older {
        return Some(describe_conflict(cluster, newer, &meeting));
    }
    let (rival, meeting) = open_conflicts(shared, &own).into_iter().next()?;
    Some(describe_conflict(rival.history.ancestry.cluster_id.0, cluster, &meeting))
}

/// See [`crate::Node::choose_cluster`].
pub(crate) async fn choose_cluster(shared: &Shared, chosen: u64) -> Result<Choice, ChoiceError> {
    let (cluster, own) = (shared.local.cluster, shared.local.history());
    let conflicts = open_conflicts(shared, &own);
    let cluster_of = |rival: &Rival| rival.history.ancestry.cluster_id;
    let (amendment, discarded_writes) = if chosen == cluster {
        let first =
            conflicts.first().map(|(rival, meeting)| (cluster_of(rival), meeting.own.writes));
        let conceded_to = own.concession.as_ref().map(|concession| (concession.cluster_id, 0));
        let (cluster_id, writes) = first.or(conceded_to).ok_or(ChoiceError::NoConflict)?;
        (Amendment::Discard { cluster_id, writes }, writes)
    } else {
        let older = cluster_of(&conflicts.first().ok_or(ChoiceError::NoConflict)?.0).0;
        let found = conflicts.iter().find(|(rival, _)| cluster_of(rival).0 == chosen);
        let (rival, meeting) =
            found.ok_or(ChoiceError::UnknownCluster { chosen, own: cluster, older })?;
        (concession_to(rival, &own, Some(rival.member)), meeting.other_writes)
    };
    amend(shared, amendment).await?;
    tracing::warn!(
        cluster = format!("{chosen:x}"),
        discarded_writes,
        "an operator has chosen a cluster"
    );
    Ok(Choice { discarded_writes })
}

async fn amend(shared: &Shared, amendment: Amendment) -> Result<(), Error> {
    // The command's format begins with a record. This one changes nothing: no operation is open before or after it.
    let no_change = Record { expected: None, next: None };
    let body = [no_change.to_bytes(), amendment.to_bytes()].concat();
    let id = shared.local.machine.waiters.next_id();
    shared.propose(Command::new(id, Op::MembershipRecord(body.into()))).await.map(drop)
}
