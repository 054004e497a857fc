//! Decides on a join request: a pure function of the request and the leader's view of the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use health::REPLICAS_MAX;

use super::probe::Reachability;
use crate::model::controller_config::Platform;
use crate::model::join_request::{JoinRequest, JoinRequestKind};
use crate::model::operation::OpenOperation;
use crate::model::placement::{Placement, WantedRole};
use crate::model::timers::Timers;

#[cfg(test)]
pub(super) mod tests;

/// Maximum number of voters, including those that await promotion. Every write waits for a quorum, and etcd
/// recommends at most seven.
pub(crate) const VOTERS_MAX: usize = 7;

/// A member's liveness as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Liveness {
    /// Heard from within two election timeouts, or the leader itself.
    Alive,
    /// Not heard from for two election timeouts.
    Silent,
    /// The leader was elected too recently to tell.
    Unknown,
}

/// A member as the decision sees it.
#[derive(Clone, Debug)]
pub(crate) struct MemberView {
    pub(crate) id: u64,
    /// The member's name; empty until the member has started.
    pub(crate) name: String,
    pub(crate) peer_urls: Vec<String>,
    /// The incarnation in the membership, or else the one that the leader has pinned locally.
    pub(crate) incarnation: Option<[u8; 16]>,
    pub(crate) liveness: Liveness,
    /// Time since this leader last heard from the member, or since the election if it never has.
    pub(crate) silence: Duration,
    /// The member has a CORRUPT alarm.
    pub(crate) is_corrupt: bool,
    pub(crate) votes: bool,
    pub(crate) is_to_vote: bool,
    pub(crate) is_replica: bool,
    /// The member is alive, has nearly all of the log, and reports no impairment.
    pub(crate) is_fit_to_vote: bool,
    /// The default until the member has responded.
    pub(crate) placement: Placement,
}

impl MemberView {
    fn has_started(&self) -> bool {
        self.incarnation.is_some() || !self.name.is_empty()
    }

    /// Whether the member counts towards the desired number of voters. A voter that wants to be a replica does not, so
    /// that another member can take its place.
    pub(super) fn fills_a_place(&self) -> bool {
        self.is_to_vote && self.placement.role != WantedRole::Replica
    }
}

/// The leader's view of the cluster: the input to decisions on join requests and removals.
pub(crate) struct ClusterView {
    pub(crate) members: Vec<MemberView>,
    pub(crate) leader: u64,
    pub(crate) operation: Option<OpenOperation>,
    /// The leader has a quorum and has committed an entry of its own term.
    pub(crate) leads_for_certain: bool,
    /// A membership change is in progress.
    pub(crate) is_changing: bool,
    pub(crate) platform: Platform,
    /// The leader's limit on the voters, beyond which members are replicas.
    pub(crate) voters_max: Option<usize>,
    /// The zones of removed voters that no new voter has followed yet.
    pub(crate) vacated_zones: Vec<String>,
    pub(crate) timers: Timers,
    pub(crate) is_paused: bool,
}

impl ClusterView {
    /// Whether the platform reports that `member` does not exist. A list without the leader is ignored, because it
    /// must describe a different cluster.
    pub(super) fn is_absent(&self, member: &MemberView) -> bool {
        let Some(names) = &self.platform.existing_names else { return false };
        let is_ours = self
            .members
            .iter()
            .any(|listed| listed.id == self.leader && names.contains(&listed.name));
        is_ours && !member.name.is_empty() && !names.contains(&member.name)
    }

    /// Whether the leader and the platform consider `member` dead. The other voters must still probe it.
    pub(super) fn seems_dead(&self, member: &MemberView) -> bool {
        let Platform { desired_names, ready_names, .. } = &self.platform;
        let is_desired = desired_names.as_ref().is_some_and(|names| names.contains(&member.name));
        let is_ready = ready_names.as_ref().is_some_and(|names| names.contains(&member.name));
        // The platform will recreate a desired member, possibly with its disk.
        let limit = if self.is_absent(member) && !is_desired {
            self.timers.gone_after()
        } else {
            self.timers.dead_after()
        };
        member.liveness == Liveness::Silent && member.silence >= limit && !is_ready
    }
}

/// Results of the voters' probes since the join request arrived, by member ID.
pub(crate) type ProbeResults = BTreeMap<u64, Reachability>;

/// The decision requires a probe of this member first.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ProbeNeeded(pub(crate) u64);

/// The leader's decision on a join request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AdmissionDecision {
    /// The requester is already a member, with this ID.
    Granted(u64),
    /// The open operation belongs to this request: continue it.
    Resume,
    /// The requester becomes this member, which was added but never started.
    Adopt(u64),
    /// Add a new member.
    Join,
    /// Add a new member to replace this unresponsive one.
    Replace(u64),
    /// Add a new replica, after removing the unresponsive member that it replaces, if any.
    JoinAsReplica { replaces: Option<u64> },
    /// The joining member of the open operation has died and the requester is its successor: remove it.
    Evict(u64),
    /// The cluster has no vacancy; the requester waits as a standby.
    Standby(String),
    /// The requester should retry later.
    Wait(String),
    /// The request is rejected.
    Refuse(String),
    /// The requester runs on a copy of a joining member's directory.
    IncarnationTaken,
}

/// Whether the cluster expects this requester, which then needs no proof: `member add` has listed its peer URLs for a
/// member that has not started, or it repeats a request that was admitted.
pub(crate) fn is_expected(join_request: &JoinRequest, now: &ClusterView) -> bool {
    let own = Some(join_request.incarnation.0);
    let is_listed = now.members.iter().any(|member| member.incarnation == own);
    if is_listed || now.operation.as_ref().is_some_and(|open| open.incarnation == own) {
        return true;
    }
    // With another member's name or URL, the request could replace that member.
    let matching: Vec<&MemberView> =
        now.members.iter().filter(|member| is_meant(join_request, member)).collect();
    let [added] = matching[..] else { return false };
    !added.has_started() && join_request.peer_urls.iter().all(|url| added.peer_urls.contains(url))
}

/// Returns the decision on a join request, or the member that must be probed first.
pub(crate) fn decide(
    join_request: &JoinRequest,
    now: &ClusterView,
    probed: &ProbeResults,
) -> Result<AdmissionDecision, ProbeNeeded> {
    if let Err(fault) = join_request.check() {
        return Ok(AdmissionDecision::Refuse(format!("invalid join request: {fault}")));
    }
    if !now.leads_for_certain {
        return Ok(AdmissionDecision::Wait("the leader has only just been elected".to_owned()));
    }
    let claimant = Some(join_request.incarnation.0);
    if let Some(own) = now.members.iter().find(|member| member.incarnation == claimant) {
        return Ok(if join_request.is_at(&own.peer_urls) {
            AdmissionDecision::Granted(own.id)
        } else {
            AdmissionDecision::IncarnationTaken
        });
    }
    if let Some(joining_member) = silent_predecessor(join_request, now)
        && reach(joining_member, probed)? != Reachability::Reached
    {
        return Ok(AdmissionDecision::Evict(joining_member.id));
    }
    if let Some(wait) = busy(join_request, now) {
        return Ok(wait);
    }
    if now.platform.excludes(&join_request.name) {
        return Ok(AdmissionDecision::Standby(format!(
            "the platform does not list {:?} as a desired member",
            join_request.name
        )));
    }
    let matching: Vec<&MemberView> =
        now.members.iter().filter(|member| is_meant(join_request, member)).collect();
    let decision = match matching[..] {
        [] if is_replica(join_request, now, None) => return Ok(place_replica(now)),
        [] => return place(now, probed),
        [member] => adopt_or_replace(join_request, member, probed)?,
        _ => replace_same_name(join_request, now, probed)?,
    };
    Ok(match decision {
        AdmissionDecision::Replace(old) if is_replica(join_request, now, Some(old)) => {
            AdmissionDecision::JoinAsReplica { replaces: Some(old) }
        }
        other => other,
    })
}

/// Whether the requester gets no vote: it wants none, or the voters other than `replaced` have reached their limit.
fn is_replica(join_request: &JoinRequest, now: &ClusterView, replaced: Option<u64>) -> bool {
    let others = now.members.iter().filter(|it| it.fills_a_place() && Some(it.id) != replaced);
    join_request.kind == JoinRequestKind::Replica
        || now.voters_max.is_some_and(|max| others.count() >= max)
}

fn place_replica(now: &ClusterView) -> AdmissionDecision {
    if now.members.iter().filter(|member| !member.is_to_vote).count() < REPLICAS_MAX {
        return AdmissionDecision::JoinAsReplica { replaces: None };
    }
    AdmissionDecision::Standby(format!(
        "the cluster already has the maximum of {REPLICAS_MAX} replicas and learners; remove one first"
    ))
}

/// The name belongs to one member and an address to another, as after a restart with reassigned addresses. The
/// name decides, once the others are silent: they announce their new addresses or are replaced in turn.
fn replace_same_name(
    join_request: &JoinRequest,
    now: &ClusterView,
    probed: &ProbeResults,
) -> Result<AdmissionDecision, ProbeNeeded> {
    let meant = now.members.iter().filter(|member| is_meant(join_request, member));
    let (named, others): (Vec<_>, Vec<_>) =
        meant.partition(|member| member.name == join_request.name);
    let mut is_in_use = false;
    for other in &others {
        is_in_use |= reach(other, probed)? == Reachability::Reached;
    }
    if !is_in_use && let [namesake] = named[..] {
        return adopt_or_replace(join_request, namesake, probed);
    }
    let ids: Vec<_> =
        named.iter().chain(&others).map(|member| format!("{:x}", member.id)).collect();
    Ok(AdmissionDecision::Refuse(format!(
        "the name and peer URLs of the joining member match several members, {}; change the name or the \
         URLs, or remove one of those members",
        ids.join(" and ")
    )))
}

/// The joining member of the open operation, if it is unresponsive and has the requester's name or address.
fn silent_predecessor<'a>(
    join_request: &JoinRequest,
    now: &'a ClusterView,
) -> Option<&'a MemberView> {
    let open = now.operation.as_ref().filter(|open| open.incarnation.is_some())?;
    let joining_member = now.members.iter().find(|member| member.id == open.member)?;
    let is_same = open.name == join_request.name || is_meant(join_request, joining_member);
    let may_act = !now.is_paused && !now.is_changing;
    if is_same && may_act && joining_member.liveness == Liveness::Silent {
        return Some(joining_member);
    }
    None
}

/// Allows only one joining member and one membership change at a time. Returns `None` if neither is in progress.
fn busy(join_request: &JoinRequest, now: &ClusterView) -> Option<AdmissionDecision> {
    if let Some(open) = &now.operation {
        let has_same_incarnation = open.incarnation == Some(join_request.incarnation.0);
        if has_same_incarnation && join_request.is_at(&open.peer_urls) {
            return Some(AdmissionDecision::Resume);
        }
        if has_same_incarnation {
            return Some(AdmissionDecision::IncarnationTaken);
        }
        let (kind, name) = (open.kind.as_str(), &open.name);
        return Some(AdmissionDecision::Wait(format!(
            "the {kind} operation for member {name:?} is in progress"
        )));
    }
    if now.is_paused {
        return Some(AdmissionDecision::Wait(
            "automatic membership changes are paused on the leader (--agent-pause); restart the leader \
             without that flag"
                .to_owned(),
        ));
    }
    if now.is_changing {
        return Some(AdmissionDecision::Wait("a membership change is in progress".to_owned()));
    }
    // A manually added member that is unresponsive may never start, so it does not block other joins.
    for member in &now.members {
        let is_learning = member.is_to_vote && !member.votes && member.liveness != Liveness::Silent;
        if is_learning && !is_meant(join_request, member) {
            let reason = format!("member {:x} has not caught up yet", member.id);
            return Some(AdmissionDecision::Wait(reason));
        }
    }
    None
}

fn is_meant(join_request: &JoinRequest, member: &MemberView) -> bool {
    member.name == join_request.name || join_request.is_at(&member.peer_urls)
}

pub(super) fn voters(now: &ClusterView) -> usize {
    now.members.iter().filter(|member| member.fills_a_place()).count()
}

/// Decides on a requester whose name and addresses match no member: it fills a vacancy or replaces a dead member.
fn place(now: &ClusterView, probed: &ProbeResults) -> Result<AdmissionDecision, ProbeNeeded> {
    let desired = desired_voters(now).filter(|size| *size <= VOTERS_MAX);
    if voters(now) < desired.unwrap_or(VOTERS_MAX) {
        return Ok(AdmissionDecision::Join);
    }
    let Some(size) = desired else {
        return Ok(AdmissionDecision::Refuse(format!(
            "the cluster already has the maximum of {VOTERS_MAX} voting members; remove one first"
        )));
    };
    for member in
        now.members.iter().filter(|member| member.fills_a_place() && now.seems_dead(member))
    {
        if reach(member, probed)? == Reachability::Unreached {
            return Ok(AdmissionDecision::Replace(member.id));
        }
    }
    Ok(AdmissionDecision::Standby(format!(
        "the cluster already has its desired {size} voting members, and none is dead; to grow it, raise \
         --cluster-size on all members"
    )))
}

/// The number of voters up to which members are admitted; `None` if no size is known.
pub(super) fn desired_voters(now: &ClusterView) -> Option<usize> {
    if let Some(size) = now.platform.desired_size {
        return Some(size);
    }
    let (initial_size, count) = (now.platform.bootstrap_size?, voters(now));
    if count <= initial_size {
        return Some(initial_size);
    }
    // Above the initial cluster size, an even number of voters counts as one vacancy, as it does for removals.
    if count % 2 == 1 { Some(count) } else { Some(count + 1) }
}

/// Decides on a requester whose name or address matches `member`, which may never have started, may have lost its
/// disk, or may be alive.
fn adopt_or_replace(
    join_request: &JoinRequest,
    member: &MemberView,
    probed: &ProbeResults,
) -> Result<AdmissionDecision, ProbeNeeded> {
    let id = member.id;
    // A voter may already have voted from a data directory that this leader has never seen.
    if !member.has_started() && !member.votes && member.liveness != Liveness::Alive {
        return Ok(AdmissionDecision::Adopt(id));
    }
    if reach(member, probed)? == Reachability::Reached {
        return Ok(AdmissionDecision::Refuse(format!(
            "member {id:x} has the name or a peer URL of {:?} and is alive; change them, or stop \
             that member",
            join_request.name
        )));
    }
    // The join request itself is evidence that the old disk is gone, so no quorum has to confirm it.
    if member.liveness == Liveness::Silent {
        return Ok(AdmissionDecision::Replace(id));
    }
    Ok(AdmissionDecision::Wait(format!(
        "member {id:x} has not been unreachable for long enough to be replaced"
    )))
}

fn reach(member: &MemberView, probed: &ProbeResults) -> Result<Reachability, ProbeNeeded> {
    probed.get(&member.id).copied().ok_or(ProbeNeeded(member.id))
}
