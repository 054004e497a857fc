//! What a directory is to do next: a pure function of its state and of what peers, witness and platform say.
//!
//! The first rule that fits counts; their numbers are those of docs/self-healing.md. Nobody's answer is never
//! taken for nobody's existence.
//!
//! - [`mod@used`]: a directory that has or had a member, rules 2 to 11.
//! - here: an empty one and a cluster that answers, rules 12 to 15.
//! - [`mod@genesis`]: an empty one and no such cluster, rules 16 to 20.

mod genesis;
#[cfg(test)]
mod rule_tests;
#[cfg(test)]
mod tests;
mod used;

use std::collections::BTreeSet;

use storage::{KnownCluster, Past};
use store::MemberId;

use super::directory::DirectoryState;
use super::probe::Answer;
use crate::founding::BootstrapPolicy;
use crate::marker::{Agent, Marker};
use crate::owner::Owner;
use crate::upkeep::Platform;

/// What is decided on.
pub(super) struct Situation<'a> {
    pub(super) state: DirectoryState,
    /// `--initial-cluster-state new`.
    pub(super) may_found: bool,
    /// The cluster and the member this would be as a founder.
    pub(super) founder: (u64, MemberId),
    /// It is to be the only founder.
    pub(super) is_lone: bool,
    pub(super) has_seeds: bool,
    /// What the directory was before, or wanted to become.
    pub(super) past: Option<Past>,
    /// The cluster and the member that the directory belongs to.
    pub(super) own: Option<(u64, MemberId)>,
    pub(super) answers: &'a [Answer],
    pub(super) boot: Option<&'a Surroundings>,
}

/// What `quorate boot` knows besides.
#[derive(Clone, Debug, Default)]
pub(super) struct Surroundings {
    pub(super) agent: Agent,
    pub(super) token: Option<String>,
    /// Who the directory last ran as.
    pub(super) owner: Owner,
    /// Its incarnation, when it may be a founder.
    pub(super) offer: Option<[u8; 16]>,
    pub(super) founders: Vec<Agent>,
    /// Why it is none of them, or they are not known.
    pub(super) fault: Option<String>,
    pub(super) policy: BootstrapPolicy,
    pub(super) memory: Memory,
    pub(super) platform: Platform,
    /// `--quorum-loss-policy auto`.
    pub(super) recovers: bool,
    pub(super) has_backup: bool,
    /// Only a backup tells of the cluster, and not of its members: the marker has the founders instead.
    pub(super) is_backup_only: bool,
    /// Clusters that call for a member at this address.
    pub(super) callers: Vec<u64>,
}

/// What witness and backups remember.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Memory {
    /// There is no witness, and no backup.
    #[default]
    None,
    /// They cannot tell now; why.
    Unknown(String),
    /// The witness knows of no cluster.
    Absent { is_durable: bool },
    /// There is a cluster, or was.
    Formed(Marker),
}

impl Memory {
    pub(super) fn marker(&self) -> Option<&Marker> {
        match self {
            Self::Formed(marker) => Some(marker),
            _ => None,
        }
    }
}

impl Situation<'_> {
    fn marker(&self) -> Option<&Marker> {
        self.boot?.memory.marker()
    }

    /// Whether another cluster goes on for that one.
    fn is_over(&self, cluster: u64) -> bool {
        self.answers.iter().any(|it| it.found.lineage.goes_on_for(cluster))
            || self.marker().is_some_and(|marker| marker.supersedes(cluster))
    }

    /// Why no cluster may be begun here, though nobody with data answers.
    fn veto(&self) -> Option<String> {
        let boot = self.boot?;
        if let Some(cluster) = boot.callers.iter().filter(|it| !self.is_over(**it)).min() {
            return Some(format!(
                "cluster {cluster:x} runs and calls for a member at this address; name one of its members with --join-seeds"
            ));
        }
        let reason = "the cluster of the backups may have grown, and run without this member; name its members with --join-seeds, or give --cluster-size";
        (boot.is_backup_only && boot.platform.desired_size.is_none()).then(|| reason.to_owned())
    }

    fn quorate(&self, cluster: u64) -> Option<&Answer> {
        self.answers.iter().find(|it| it.found.cluster == cluster && it.has_quorum())
    }
}

/// What to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Start as the member it is.
    Resume,
    /// Found a cluster once the other founders agree.
    Found,
    /// Ask the witness for a cluster of these, with their incarnations.
    Propose(Vec<(Agent, [u8; 16])>),
    /// Start as this founder of the witness's cluster.
    Begin(MemberId),
    /// Go on alone for a cluster that has lost all of its disks.
    Reseed,
    /// Note that the member was removed, then look again.
    Retire,
    /// Note that this cluster goes on for the member's, then look again.
    Supersede(KnownCluster),
    /// No member of that cluster answers: keep the data. With `recovers`, all its disks are known to be lost.
    OutliveHeir { recovers: bool },
    /// The directory is somebody else's; how that shows.
    Foreign(String),
    /// The token is that of a cluster which never had this member, and does not answer.
    UsedToken(String),
    /// The data are corrupt and there is no other copy.
    GiveUp,
    /// Claim membership of this cluster.
    Claim { cluster: u64 },
    /// Put aside what is there, then look again.
    Archive,
    /// It has left and is not asked back.
    StayAway,
    /// Try again later.
    Wait(String),
    /// The seeds lead to another cluster.
    Refuse { found: u64, own: u64 },
}

/// Decides.
pub(super) fn decide(now: &Situation<'_>) -> Action {
    match now.state {
        DirectoryState::Valid | DirectoryState::Corrupt | DirectoryState::RolledBack { .. } => {
            used::of_member(now)
        }
        DirectoryState::Removed | DirectoryState::Left => used::of_former_member(now),
        DirectoryState::Superseded { heir } => used::of_superseded(now, heir),
        DirectoryState::New => begin(now),
    }
}

/// A directory that belongs to no member.
fn begin(now: &Situation<'_>) -> Action {
    if let Some(member) = genesis::agreed_place(now) {
        return Action::Begin(member);
    }
    // A member that knows no members yet has not founded its cluster and can admit nobody.
    let mut clusters: Vec<u64> = now
        .answers
        .iter()
        .filter(|answer| !answer.found.members.is_empty())
        .map(|answer| answer.found.cluster)
        .collect();
    clusters.sort_unstable();
    clusters.dedup();
    // Members of a cluster that was recovered without them have not heard of it yet.
    clusters.retain(|cluster| !now.is_over(*cluster));
    // A member that is left over beside a restored cluster could admit nobody.
    if now.boot.is_some() && clusters.iter().any(|cluster| now.quorate(*cluster).is_some()) {
        clusters.retain(|cluster| now.quorate(*cluster).is_some());
    }
    match clusters[..] {
        [] => genesis::decide(now),
        [found] => match now
            .past
            .and_then(|past| past.cluster)
            .filter(|own| *own != found && !now.is_over(*own))
        {
            Some(own) => Action::Refuse { found, own },
            None if now.may_found && is_awaited_founder(now, found) => Action::Found,
            None if now.boot.is_some() && now.quorate(found).is_none() => no_quorum(now, found),
            None => Action::Claim { cluster: found },
        },
        [one, other, ..] => Action::Wait(format!(
            "the seeds belong to different clusters, {one:x} and {other:x}; correct --join-seeds"
        )),
    }
}

fn no_quorum(now: &Situation<'_>, cluster: u64) -> Action {
    let running = || {
        now.answers.iter().filter(|it| it.found.cluster == cluster && !it.found.members.is_empty())
    };
    let all = running().map(|it| it.found.members.len()).max().unwrap_or_default();
    let up: BTreeSet<_> = running().map(|it| it.found.speaker.map(|it| it.member)).collect();
    let remedy = match now.boot.is_some_and(|boot| boot.recovers) {
        true => "it recovers by itself when all have answered for --quorum-loss-after",
        false => "if the others are lost for good, stop one that has data and run quorate recover",
    };
    Action::Wait(format!(
        "cluster {cluster:x} has no quorum: {} of {all} members are up with data; {remedy}",
        up.len()
    ))
}

/// The others have founded the cluster already and wait for this founder's first start. One that
/// is behind may say so of a founder that others have met, or have removed: they count more.
fn is_awaited_founder(now: &Situation<'_>, found: u64) -> bool {
    let (cluster, member) = now.founder;
    let is_awaited = |answer: &Answer| answer.found.expects(member);
    let knows_better = |answer: &Answer| !answer.found.members.is_empty() && !is_awaited(answer);
    cluster == found
        && now.past.is_none()
        && now.answers.iter().any(is_awaited)
        && !now.answers.iter().any(knows_better)
}
