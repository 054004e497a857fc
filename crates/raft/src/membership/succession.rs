//! A running member's part in the lineage of its cluster: the identity, and conflicts with related clusters.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use futures::future::join_all;
use lineage::{Amendment, Concession, HexId, History, Meeting, Outcome};
use store::{Command, Op};
use thiserror::Error;
use tokio::time::{Instant, sleep};

use crate::consensus::{RecordedIdentity, Shared};
use crate::model::codec::Wire;
use crate::model::conflict::{CONFLICT_WAIT, Conflict, ConflictSide};
use crate::model::operation::Record;
use crate::model::url::PeerAddress;
use crate::model::waits::Advice;
use crate::peer::{Rival, other_cluster_at};

/// The pause between two rounds while anything is pending.
const PAUSE: Duration = Duration::from_millis(250);

/// The pause between two queries to the addresses of the members that a recovery has left out.
const MISSING_ASKED_EVERY: Duration = Duration::from_secs(10);

/// Election timeouts for which a conceding member stays, so that its peers apply the concession too.
const CONCESSION_SPREADS_IN: u32 = 2;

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
        ask_other_clusters(&shared).await;
        follow_concession(&shared, &mut conceding);
        watch_chosen_member(&shared, &mut conceding);
        let message = conflict_message(&shared);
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

/// Looks for a second recovery of the same cluster among the members that this one has left out. Neither cluster lists
/// the other's members, so raft never connects them.
pub(crate) async fn ask_missing_members(shared: Arc<Shared>) {
    loop {
        let missing = shared.local.machine.membership.read().lineage.missing.clone();
        // After a concession, `watch_chosen_member` decides when to ask.
        if shared.local.history().concession.is_none() {
            missing.iter().for_each(|member| ask_at(&shared, &member.peer_urls));
        }
        sleep(MISSING_ASKED_EVERY).await;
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

/// Asks the addresses that may belong to a newer cluster, and stops this member if one does.
async fn ask_other_clusters(shared: &Shared) {
    let local = &shared.local;
    let requests = local.rivals.take_addresses().into_iter().map(async |address| {
        if let Some(other) = other_cluster_at(&local.dialer, &address, local.cluster).await {
            local.meet(&other, std::slice::from_ref(&address));
        }
    });
    join_all(requests).await;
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

/// Notes how long an operator's choice of the older cluster has held. The chosen member learns of the decision from this
/// cluster, which must therefore keep running.
fn follow_concession(shared: &Shared, conceding: &mut Conceding) {
    let Some(concession) = shared.local.history().concession else {
        conceding.since = None;
        return;
    };
    conceding.since.get_or_insert_with(Instant::now);
    conceding.chosen = Some((concession.peer_urls, Instant::now()));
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

fn conflict_message(shared: &Shared) -> Option<String> {
    let (cluster, own) = (shared.local.cluster, shared.local.history());
    if let Some(concession) = &own.concession {
        return Some(format!(
            "an operator has chosen cluster {:x} over this one, which serves no keys; waiting for the member at {} to \
             recover it. To keep this cluster after all, run quorate admin choose --keep {cluster:x}",
            concession.cluster_id.0,
            concession.peer_urls.join(", ")
        ));
    }
    let conflicts = open_conflicts(shared, &own);
    let (first, meeting) = conflicts.first()?;
    let older_id = first.history.ancestry.cluster_id;
    let rivals = conflicts.iter().map(|(rival, _)| rival);
    let rivals = rivals.filter(|rival| rival.history.ancestry.cluster_id == older_id);
    let older = ConflictSide {
        cluster: older_id.0,
        members: rivals.clone().map(|rival| rival.agent.name.clone()).collect(),
        time_s: rivals.filter_map(|rival| rival.stopped_s).max(),
    };
    let members = shared.members().into_iter().map(|member| member.name).collect();
    let newer = ConflictSide { cluster, members, time_s: own.began_s };
    Some(Conflict { older, newer, meeting: *meeting }.describe())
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
        let concession = Concession {
            cluster_id: cluster_of(rival),
            peer_urls: rival.agent.peer_urls.clone(),
            recovering_member: Some(rival.member),
            revision: own.last_write.revision,
        };
        (Amendment::Concede(concession), meeting.other_writes)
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
