//! What becomes of a claim: a pure function of the claim and what the leader knows.

use std::collections::BTreeMap;
use std::time::Duration;

use super::claim::Claim;
use super::operation::OpenOperation;
use super::probe::Reach;
use crate::timers::Timers;
use crate::upkeep::Platform;

#[cfg(test)]
pub(super) mod tests;

/// Members that are to vote, at most. A write waits for a majority of them, and etcd's practical
/// advice ends at seven.
pub(crate) const VOTERS_MAX: usize = 7;

/// Refuses a copy of a joining member's directory. A joining member recognizes this text and draws a new
/// incarnation, so it is part of the peer protocol.
pub(crate) const INCARNATION_TAKEN: &str =
    "this data directory has already joined from another address; start with an empty one";

/// What the leader knows of a member's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Life {
    /// Heard of within two election timeouts, or the leader itself.
    Alive,
    /// Not heard of for longer.
    Silent,
    /// The leader leads too briefly to tell.
    Unknown,
}

/// A member as the decision sees it.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) id: u64,
    /// Empty until it has started.
    pub(crate) name: String,
    pub(crate) peer_urls: Vec<String>,
    /// The pin of the membership, else the leader's own.
    pub(crate) incarnation: Option<[u8; 16]>,
    pub(crate) life: Life,
    /// Time since this leader has heard of it, or could have.
    pub(crate) silence: Duration,
    /// An alarm CORRUPT names it.
    pub(crate) is_corrupt: bool,
    pub(crate) votes: bool,
    pub(crate) is_to_vote: bool,
}

/// What claims and removals are decided on.
pub(crate) struct Circumstances {
    pub(crate) members: Vec<Candidate>,
    pub(crate) leader: u64,
    pub(crate) operation: Option<OpenOperation>,
    /// Leads with a majority, and an entry of its own term is committed.
    pub(crate) leads_for_certain: bool,
    /// A change of membership is half done.
    pub(crate) is_changing: bool,
    pub(crate) platform: Platform,
    pub(crate) timers: Timers,
    pub(crate) is_paused: bool,
}

impl Circumstances {
    /// The platform says that it does not exist. A list that lacks the leader is one of something else.
    pub(super) fn is_absent(&self, member: &Candidate) -> bool {
        let Some(names) = &self.platform.existing_names else { return false };
        let is_ours =
            self.members.iter().any(|it| it.id == self.leader && names.contains(&it.name));
        is_ours && !member.name.is_empty() && !names.contains(&member.name)
    }

    /// Dead as far as the leader and the platform can tell; the other voters have yet to try it.
    pub(super) fn seems_dead(&self, member: &Candidate) -> bool {
        let Platform { desired_names, ready_names, .. } = &self.platform;
        let [is_desired, is_ready] = [desired_names, ready_names]
            .map(|names| names.as_ref().is_some_and(|names| names.contains(&member.name)));
        // One that is desired will be made again, perhaps with its disk.
        let limit = match self.is_absent(member) && !is_desired {
            true => self.timers.gone_after(),
            false => self.timers.dead_after(),
        };
        member.life == Life::Silent && member.silence >= limit && !is_ready
    }
}

/// What the voters have found of members since the claim came, by id.
pub(crate) type Probed = BTreeMap<u64, Reach>;

/// There is no decision before this member has been probed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Unprobed(pub(crate) u64);

/// What to do with a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// It is a member already.
    Granted(u64),
    /// The open operation is this claim's; go on with it.
    GoOn,
    /// It is the member that was added and never started.
    Adopt(u64),
    /// A new member comes in.
    Join,
    /// A new member comes in for one that is silent.
    Replace(u64),
    /// The newcomer of the open operation has died, and this is its successor.
    Evict(u64),
    /// There is no place for it, until one becomes free.
    Standby(String),
    /// Not now.
    Wait(String),
    /// Not as things are.
    Refuse(String),
}

/// Decides.
pub(crate) fn decide(
    claim: &Claim,
    now: &Circumstances,
    probed: &Probed,
) -> Result<Decision, Unprobed> {
    if let Some(fault) = claim.fault() {
        return Ok(Decision::Refuse(format!("the claim cannot be granted: {fault}")));
    }
    if !now.leads_for_certain {
        return Ok(Decision::Wait("the leader has only just been elected".to_owned()));
    }
    let claimant = Some(claim.incarnation.0);
    if let Some(own) = now.members.iter().find(|member| member.incarnation == claimant) {
        return Ok(match claim.is_at(&own.peer_urls) {
            true => Decision::Granted(own.id),
            false => Decision::Refuse(INCARNATION_TAKEN.to_owned()),
        });
    }
    if let Some(newcomer) = silent_predecessor(claim, now)
        && reach(newcomer, probed)? != Reach::Reached
    {
        return Ok(Decision::Evict(newcomer.id));
    }
    if let Some(wait) = busy(claim, now) {
        return Ok(wait);
    }
    if now.platform.excludes(&claim.name) {
        return Ok(Decision::Standby(format!("the platform desires no member {:?}", claim.name)));
    }
    let mut matches = now.members.iter().filter(|member| is_meant(claim, member));
    match (matches.next(), matches.next()) {
        (None, _) => place(now, probed),
        (Some(one), None) => succeed(claim, one, probed),
        (Some(_), Some(_)) => succeed_namesake(claim, now, probed),
    }
}

/// The name belongs to one member and an address to another, as after a restart with reassigned addresses. The
/// name decides, once the others are silent: they announce their new addresses or are replaced in turn.
fn succeed_namesake(
    claim: &Claim,
    now: &Circumstances,
    probed: &Probed,
) -> Result<Decision, Unprobed> {
    let meant = now.members.iter().filter(|member| is_meant(claim, member));
    let (named, others): (Vec<_>, Vec<_>) = meant.partition(|member| member.name == claim.name);
    let mut is_in_use = false;
    for other in &others {
        is_in_use |= reach(other, probed)? == Reach::Reached;
    }
    if let ([namesake], false) = (&named[..], is_in_use) {
        return succeed(claim, namesake, probed);
    }
    let ids: Vec<_> = named.iter().chain(&others).map(|it| format!("{:x}", it.id)).collect();
    Ok(Decision::Refuse(format!(
        "its name and peer URLs belong to several members, {}; change the name or the URLs, or \
         remove one of them",
        ids.join(" and ")
    )))
}

/// The newcomer of the open operation, if it is silent and has the claimant's name or address.
fn silent_predecessor<'a>(claim: &Claim, now: &'a Circumstances) -> Option<&'a Candidate> {
    let open = now.operation.as_ref().filter(|open| open.incarnation.is_some())?;
    let newcomer = now.members.iter().find(|member| member.id == open.member)?;
    let is_same = open.name == claim.name || is_meant(claim, newcomer);
    let may_act = !now.is_paused && !now.is_changing;
    (is_same && may_act && newcomer.life == Life::Silent).then_some(newcomer)
}

/// One newcomer at a time, one change at a time.
fn busy(claim: &Claim, now: &Circumstances) -> Option<Decision> {
    match &now.operation {
        Some(open) if open.incarnation == Some(claim.incarnation.0) => {
            return Some(match claim.is_at(&open.peer_urls) {
                true => Decision::GoOn,
                false => Decision::Refuse(INCARNATION_TAKEN.to_owned()),
            });
        }
        Some(open) => {
            let (kind, name) = (open.kind.as_str(), &open.name);
            return Some(Decision::Wait(format!("the {kind} of member {name:?} is under way")));
        }
        None => {}
    }
    if now.is_paused {
        return Some(Decision::Wait(
            "upkeep is paused on the leader (--agent-pause); restart it without that flag"
                .to_owned(),
        ));
    }
    if now.is_changing {
        return Some(Decision::Wait("the members are being changed".to_owned()));
    }
    // One that was added by hand and is not there may never come: it holds up nobody.
    let learner = |member: &&Candidate| {
        let is_learning = member.is_to_vote && !member.votes && member.life != Life::Silent;
        is_learning && !is_meant(claim, member)
    };
    now.members
        .iter()
        .find(learner)
        .map(|member| Decision::Wait(format!("member {:x} has not caught up yet", member.id)))
}

fn is_meant(claim: &Claim, member: &Candidate) -> bool {
    member.name == claim.name || claim.is_at(&member.peer_urls)
}

fn voters(now: &Circumstances) -> usize {
    now.members.iter().filter(|member| member.is_to_vote).count()
}

/// Nobody has its name or address: it gets a free place, or that of a member that is dead.
fn place(now: &Circumstances, probed: &Probed) -> Result<Decision, Unprobed> {
    // Beyond its founding size, an even number of voters is taken for a vacancy, as it is for removals.
    let grown = |size| if voters(now) > size { voters(now) | 1 } else { size };
    let desired = now.platform.desired_size.or(now.platform.founding_size.map(grown));
    let desired = desired.filter(|size| *size <= VOTERS_MAX);
    if voters(now) < desired.unwrap_or(VOTERS_MAX) {
        return Ok(Decision::Join);
    }
    let Some(size) = desired else {
        return Ok(Decision::Refuse(format!(
            "the cluster has {VOTERS_MAX} voting members, which is the most; remove one first"
        )));
    };
    for member in now.members.iter().filter(|member| member.is_to_vote && now.seems_dead(member)) {
        if reach(member, probed)? == Reach::Unreached {
            return Ok(Decision::Replace(member.id));
        }
    }
    Ok(Decision::Standby(format!(
        "the cluster has the {size} voting members that it is to have, and none is dead; to grow it, \
         raise --cluster-size on all members"
    )))
}

/// The name or an address belongs to a member: is it this one, or one whose disk is gone?
fn succeed(claim: &Claim, member: &Candidate, probed: &Probed) -> Result<Decision, Unprobed> {
    let id = member.id;
    let has_started = member.incarnation.is_some() || !member.name.is_empty();
    // One that votes may have done so from a disk that this leader never met.
    if !has_started && !member.votes && member.life != Life::Alive {
        return Ok(Decision::Adopt(id));
    }
    Ok(match (reach(member, probed)?, member.life) {
        (Reach::Reached, _) => Decision::Refuse(format!(
            "member {id:x} has the name or a peer URL of {:?} and is alive; change them, or stop \
             that member",
            claim.name
        )),
        // The claimant is the proof: no majority has to confirm it.
        (_, Life::Silent) => Decision::Replace(id),
        _ => Decision::Wait(format!("member {id:x} has not been silent for long enough yet")),
    })
}

fn reach(member: &Candidate, probed: &Probed) -> Result<Reach, Unprobed> {
    probed.get(&member.id).copied().ok_or(Unprobed(member.id))
}
