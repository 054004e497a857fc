//! The next action for a data directory: a pure function of its state and of the peers, witness and platform.
//!
//! The first matching rule applies; the numbers are those in docs/reference/self-healing.md. A missing response
//! never counts as proof that a member does not exist.
//!
//! - [`mod@used`]: a directory that has or had a member, rules 2 to 11.
//! - here: an empty one and a cluster that answers, rules 12 to 15.
//! - [`mod@empty_directory`]: an empty one and no such cluster, rules 16 to 20.
//! - [`mod@restore`]: an empty one, when this member or a peer was told to restore a snapshot or backup.
//! - [`mod@repeated_restore`]: one that was restored offline, with the ID of a superseded cluster.
//! - [`mod@plain`]: any directory of a member without join settings.

mod empty_directory;
#[cfg(test)]
mod loss_tests;
#[cfg(test)]
mod meeting_tests;
mod plain;
mod repeated_restore;
mod restore;
#[cfg(test)]
mod restore_tests;
#[cfg(test)]
mod rule_tests;
#[cfg(test)]
mod tests;
mod used;

use std::collections::BTreeSet;

use lineage::{History, Meeting};
use storage::{KnownCluster, PriorMembership};
use store::MemberId;
use thiserror::Error;

pub(super) use self::plain::{PlainAction, PlainInputs, decide_plain};
pub(super) use self::restore::{RestoreInputs, restored_cluster_id};
use super::directory::DirectoryState;
use super::loss::{Absentee, absentee};
use super::probe::SeedResponse;
use crate::bootstrap::config::BootstrapPolicy;
use crate::model::controller_config::Platform;
use crate::model::marker::{Marker, ProcessIdentity};
use crate::model::owner::Owner;
use crate::model::url::PeerAddress;
use crate::model::waits::Advice;
use crate::peer::DiskState;

/// The inputs of the decision.
pub(super) struct JoinInputs<'a> {
    pub(super) state: DirectoryState,
    pub(super) marks: DirectoryMarks,
    /// `--initial-cluster-state new`.
    pub(super) may_bootstrap: bool,
    /// The cluster ID and member ID that this member would have as an initial member.
    pub(super) initial_member: (u64, MemberId),
    /// This member is configured as the only initial member.
    pub(super) is_lone: bool,
    pub(super) has_seeds: bool,
    /// The directory's earlier membership or join attempt.
    pub(super) past: Option<PriorMembership>,
    /// The cluster and the member that the directory belongs to.
    pub(super) own: Option<(u64, MemberId)>,
    /// What the directory's member has. `None` if it has no readable data, or no other cluster responds.
    pub(super) history: Option<&'a History>,
    /// The cluster that the directory records as the successor of its own.
    pub(super) successor: Option<&'a KnownCluster>,
    pub(super) answers: &'a [SeedResponse],
    pub(super) boot: &'a BootInputs,
}

/// What is known about a member's directory besides its state.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DirectoryMarks {
    /// The member was found running at another address.
    pub(super) is_copy: bool,
    /// The separate disk of the raft log is empty or not mounted, which is why the directory counts as corrupt.
    pub(super) has_lost_log_disk: bool,
    /// The member has stopped in order to recover its cluster from quorum loss.
    pub(super) is_recovery_due: bool,
    /// The member has stopped for a restore on another member.
    pub(super) awaits_restore: bool,
    /// The directory was restored or imported, and its member has never run.
    pub(super) is_unstarted_restore: bool,
    /// The member was found to have writes that the successor of its cluster lacks.
    pub(super) holds_writes: bool,
    /// The member has joined, and has received no data yet. Read only together with the history.
    pub(super) awaits_data: bool,
}

/// The member's settings, and what the witness, the backups and the platform report.
#[derive(Clone, Debug, Default)]
pub(super) struct BootInputs {
    pub(super) agent: ProcessIdentity,
    pub(super) token: Option<String>,
    /// The name and token that the directory last ran with.
    pub(super) owner: Owner,
    /// The directory's member was removed before it had received any log entry.
    pub(super) was_removed_without_data: bool,
    /// The directory's incarnation, if it may be an initial member.
    pub(super) offer: Option<[u8; 16]>,
    pub(super) initial_members: Vec<ProcessIdentity>,
    /// Why this member cannot bootstrap: it is not an initial member, or the initial members are unknown.
    pub(super) fault: Option<String>,
    pub(super) policy: BootstrapPolicy,
    pub(super) memory: ClusterRecord,
    /// See [`crate::Witness::is_deleted_on_uninstall`].
    pub(super) witness_may_be_new: bool,
    pub(super) platform: Platform,
    /// `--quorum-loss-policy auto`.
    pub(super) recovers: bool,
    pub(super) has_backup: bool,
    /// Only a backup shows that the cluster exists. A backup does not list the members, so the marker contains the
    /// configured initial members instead.
    pub(super) is_backup_only: bool,
    /// The clusters that are trying to reach a member at this address.
    pub(super) callers: Vec<u64>,
    /// The process has run for less than an election timeout, so `callers` may be incomplete.
    pub(super) is_listening: bool,
    /// The data that this member was told to restore.
    pub(super) restore: Option<RestoreInputs>,
    /// A seed that the operator has given and that has not responded.
    pub(super) silent_seed: Option<PeerAddress>,
}

/// What the witness and the backups record about the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum ClusterRecord {
    /// There is no witness, and no backup.
    #[default]
    None,
    /// The witness or the backup store is inconclusive now. Holds the reason.
    Unknown(String),
    /// The witness knows of no cluster.
    Absent { is_durable: bool },
    /// A cluster exists or has existed.
    Formed(Marker),
}

impl ClusterRecord {
    pub(super) fn marker(&self) -> Option<&Marker> {
        match self {
            Self::Formed(marker) => Some(marker),
            _ => None,
        }
    }
}

/// Why no cluster may begin here, even though no member with data responds.
#[derive(Debug, Error)]
enum Veto {
    #[error(
        "cluster {cluster:x} is running and expects a member at this address; name one of its members with \
         --join-seeds"
    )]
    ExpectedBy { cluster: u64 },
    #[error(
        "the backed-up cluster may have grown and still be running without this member; name its members with \
         --join-seeds, or set --cluster-size"
    )]
    MayHaveGrown,
}

impl JoinInputs<'_> {
    /// The names of the peers that report an unused data directory. None if the witness records a cluster, because
    /// those peers may then have lost acknowledged writes.
    pub(super) fn empty_peers(&self) -> impl Iterator<Item = &str> {
        let answers = if self.marker().is_some() { &[] } else { self.answers };
        let presences = answers.iter().filter_map(|answer| answer.presence.as_ref());
        presences
            .filter(|presence| matches!(presence.holding, DiskState::Empty { offer: Some(_) }))
            .map(|presence| presence.agent.name.as_str())
    }

    /// The processes that respond, and this one. A member that has not received the membership reports no peer URLs,
    /// and the witness lists it without a name. It gets the URLs at which it was reached, so that the two match.
    pub(super) fn present(&self) -> Vec<ProcessIdentity> {
        let listed = self.marker().map_or(&[][..], |marker| &marker.members);
        let mut present = vec![self.boot.agent.clone()];
        for answer in self.answers {
            let Some(mut agent) = answer.agent().cloned() else { continue };
            let was_asked =
                |url: &String| PeerAddress::parse(url).as_ref() == Some(&answer.address);
            if agent.peer_urls.is_empty()
                && let Some(member) =
                    listed.iter().find(|member| member.peer_urls.iter().any(was_asked))
            {
                agent.peer_urls.clone_from(&member.peer_urls);
            }
            present.push(agent);
        }
        present
    }

    /// One of `members`, or a member that the platform expects, that does not respond and may still have data.
    fn absentee(&self, members: &[ProcessIdentity], platform: &Platform) -> Option<Absentee> {
        absentee(members, &Vec::from_iter(&self.present()), platform)
    }

    fn marker(&self) -> Option<&Marker> {
        self.boot.memory.marker()
    }

    /// Whether `cluster` has been superseded by another cluster.
    fn is_over(&self, cluster: u64) -> bool {
        self.answers.iter().any(|peer| peer.found.replaces(cluster))
            || self.marker().is_some_and(|marker| marker.supersedes(cluster))
    }

    /// How the directory compares with the cluster that goes on without its member.
    pub(super) fn meeting_with_successor(&self) -> Option<Meeting> {
        used::compare(self).map(|(_, meeting)| meeting)
    }

    fn veto(&self) -> Option<Veto> {
        let boot = self.boot;
        let live_callers = boot.callers.iter().filter(|cluster| !self.is_over(**cluster));
        if let Some(&cluster) = live_callers.min() {
            return Some(Veto::ExpectedBy { cluster });
        }
        if boot.is_backup_only && boot.platform.desired_size.is_none() {
            return Some(Veto::MayHaveGrown);
        }
        None
    }

    fn quorate(&self, cluster: u64) -> Option<&SeedResponse> {
        self.answers.iter().find(|peer| peer.found.cluster == cluster && peer.has_quorum())
    }
}

/// The next action for the data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum JoinAction {
    /// Start as the existing member.
    Resume,
    /// Bootstrap a cluster once the other initial members agree.
    Bootstrap,
    /// Propose these initial members and their incarnations to the witness.
    Propose(Vec<(ProcessIdentity, [u8; 16])>),
    /// Start as this initial member of the cluster that the witness records.
    Begin(MemberId),
    /// Recreate, as its only member, a cluster that has lost all its disks.
    Recreate,
    /// Begin a cluster from the data that this member was told to restore.
    Restore,
    /// Give up the requested restore, because another cluster has a quorum. Holds the reason.
    RefuseRestore(String),
    /// Recover the cluster from this member's data, if its quorum is still lost.
    Recover,
    /// A cluster that no seed points to shows only by its incoming connections: wait for those.
    Listen,
    /// Record that the member was removed, then decide again.
    Retire,
    /// Record that this cluster supersedes the member's own, then decide again.
    Supersede(KnownCluster),
    /// Keep the data in place, because it has writes that this cluster lacks.
    Hold { successor: u64, meeting: Meeting },
    /// An operator has chosen this data over the successor, which has reached this revision.
    RecoverChosen { successor: KnownCluster, revision: i64 },
    /// The member's own cluster runs in its successor's place: forget the successor, then decide again.
    Reinstate,
    /// Give the restored directory this cluster ID, then decide again.
    ChangeCluster(u64),
    /// No member of the superseding cluster responds: keep the data. With `recovers`, all its disks are known to be
    /// lost.
    AwaitRecoveredCluster { recovers: bool },
    /// The directory belongs to another member or cluster. Holds the evidence.
    Foreign(String),
    /// The token belongs to a cluster that never had this member and does not respond.
    UsedToken(String),
    /// The data are corrupt and there is no other copy.
    Unrecoverable,
    /// Send a join request to this cluster.
    JoinRequest { cluster: u64 },
    /// Archive the existing data, then decide again.
    Archive,
    /// The member has left or was removed, and is not wanted back.
    StayOut,
    /// Try again later.
    Wait(String),
    /// The seeds lead to another cluster.
    Refuse { found: u64, own: u64 },
}

/// Returns the next action for the data directory.
pub(super) fn decide(now: &JoinInputs<'_>) -> JoinAction {
    let action = by_state(now);
    let begins_cluster =
        matches!(action, JoinAction::Bootstrap | JoinAction::Recreate | JoinAction::Restore);
    if begins_cluster && now.boot.is_listening {
        return JoinAction::Listen;
    }
    let leads_to_join = matches!(action, JoinAction::Archive | JoinAction::JoinRequest { .. });
    if leads_to_join && now.marks.is_copy {
        return JoinAction::Wait(
            "this data directory is a copy of another member's, so it does not join in that member's name; \
             stop this process, or empty the directory if it should join"
                .to_owned(),
        );
    }
    let is_left_out = action == JoinAction::StayOut && now.state == DirectoryState::Removed;
    if (leads_to_join || is_left_out)
        && let Some(hold) = used::keep_unshared_writes(now)
    {
        return hold;
    }
    if action == JoinAction::Resume && now.marks.is_recovery_due {
        return JoinAction::Recover;
    }
    action
}

fn by_state(now: &JoinInputs<'_>) -> JoinAction {
    match now.state {
        DirectoryState::Valid | DirectoryState::Corrupt | DirectoryState::RolledBack { .. } => {
            used::of_member(now)
        }
        DirectoryState::Removed | DirectoryState::Left => used::of_former_member(now),
        DirectoryState::Superseded { successor_cluster } => {
            used::of_superseded(now, successor_cluster)
        }
        DirectoryState::New => restore::decide(now).unwrap_or_else(|| of_new_directory(now)),
    }
}

/// The remedy if the directory has to wait for long.
pub(super) fn advice(now: &JoinInputs<'_>) -> Advice {
    if now.answers.iter().any(SeedResponse::has_quorum) {
        return Advice::Investigate;
    }
    match now.state {
        DirectoryState::Corrupt => Advice::RestoreBackup,
        DirectoryState::RolledBack { .. } | DirectoryState::Superseded { .. } => Advice::Recover,
        DirectoryState::New if now.answers.iter().any(SeedResponse::has_data) => Advice::Recover,
        DirectoryState::New if now.marker().is_some() => Advice::RestoreBackup,
        _ => Advice::Investigate,
    }
}

/// Decides for a directory that belongs to no member.
fn of_new_directory(now: &JoinInputs<'_>) -> JoinAction {
    if let Some(member) = empty_directory::agreed_member_id(now) {
        return JoinAction::Begin(member);
    }
    // A peer with an empty member list has not bootstrapped its cluster and cannot admit members.
    let mut clusters: Vec<u64> = now
        .answers
        .iter()
        .filter(|answer| !answer.found.members.is_empty())
        .map(|answer| answer.found.cluster)
        .collect();
    clusters.sort_unstable();
    clusters.dedup();
    // Ignore members that have not yet learned that their cluster was recovered without them.
    clusters.retain(|cluster| !now.is_over(*cluster));
    // A leftover member next to a restored cluster has no quorum and cannot admit members.
    if clusters.iter().any(|cluster| now.quorate(*cluster).is_some()) {
        clusters.retain(|cluster| now.quorate(*cluster).is_some());
    }
    match clusters[..] {
        [] => empty_directory::decide(now),
        [found] => enter_cluster(now, found),
        [one, other, ..] => JoinAction::Wait(format!(
            "the seeds belong to different clusters, {one:x} and {other:x}; correct --join-seeds"
        )),
    }
}

/// Decides for an empty directory whose seeds lead to exactly one cluster.
fn enter_cluster(now: &JoinInputs<'_>, found: u64) -> JoinAction {
    let former_cluster = now.past.and_then(|past| past.cluster);
    if let Some(own) = former_cluster
        && own != found
        && !now.is_over(own)
        && now.successor.is_none_or(|successor| successor.cluster != found)
    {
        return JoinAction::Refuse { found, own };
    }
    if now.may_bootstrap && is_awaited_initial_member(now, found) {
        return JoinAction::Bootstrap;
    }
    if now.quorate(found).is_none() {
        return no_quorum(now, found);
    }
    JoinAction::JoinRequest { cluster: found }
}

fn no_quorum(now: &JoinInputs<'_>, cluster: u64) -> JoinAction {
    let running = || {
        now.answers
            .iter()
            .filter(|peer| peer.found.cluster == cluster && !peer.found.members.is_empty())
    };
    let all = running().map(|peer| peer.found.members.len()).max().unwrap_or_default();
    let up: BTreeSet<_> = running().map(SeedResponse::member).collect();
    if up.len() >= all {
        return JoinAction::Wait(format!(
            "cluster {cluster:x} has no leader although all its members are up with data; if this outlasts an \
             election, check that they reach each other's peer URLs"
        ));
    }
    let remedy = if now.boot.recovers {
        "it recovers automatically once all members have been reachable for --quorum-loss-after"
    } else {
        "if the others are permanently lost, stop a member that has data and run quorate recover"
    };
    JoinAction::Wait(format!(
        "cluster {cluster:x} has no quorum: {} of {all} members are up with data; {remedy}",
        up.len()
    ))
}

/// Whether the peers have already bootstrapped the cluster and await this member's first start. A lagging peer may
/// report that although others have seen or removed this member, so their responses take priority.
fn is_awaited_initial_member(now: &JoinInputs<'_>, found: u64) -> bool {
    let (cluster, member) = now.initial_member;
    let is_awaited = |answer: &SeedResponse| answer.found.expects(member);
    let knows_better =
        |answer: &SeedResponse| !answer.found.members.is_empty() && !is_awaited(answer);
    cluster == found
        && now.past.is_none()
        && now.answers.iter().any(is_awaited)
        && !now.answers.iter().any(knows_better)
}
