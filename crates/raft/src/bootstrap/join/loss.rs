//! Decides whether quorum loss is permanent: pure functions. Only a response without data proves a lost disk; a
//! missing response never does.

use std::collections::BTreeSet;
use std::fmt;

use health::VoterSet;

use super::probe::SeedResponse;
use crate::model::controller_config::Platform;
use crate::model::marker::ProcessIdentity;
use crate::model::member_info::MemberInfo;
use crate::model::url::PeerAddress;
use crate::peer::DiskState;

/// A process that does not respond and may still have data.
#[derive(Debug)]
pub(super) enum Absentee {
    Member(ProcessIdentity),
    /// The platform desires a member of this name.
    Desired(String),
    /// Fewer processes respond than the cluster has members.
    Unnamed {
        size: usize,
    },
    Seed(PeerAddress),
}

impl fmt::Display for Absentee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member(member) => {
                let name = if member.name.is_empty() { "the member" } else { &member.name };
                write!(f, "{name} at {}", member.peer_urls.join(","))
            }
            Self::Desired(name) => f.write_str(name),
            Self::Unnamed { size } => write!(f, "one of {size} members"),
            Self::Seed(seed) => {
                write!(f, "the seed {seed} (remove it from the join seeds if it is no member)")
            }
        }
    }
}

/// Returns a member that may still have data and is not among those `present`: a former member, unless the
/// platform knows that it is gone, or one that the platform expects.
///
/// Each process accounts for one member only, and by name. Addresses are reused, so a process at a member's
/// address says nothing about that member's disk. Only a member whose name is unknown is matched by address.
pub(super) fn absentee(
    members: &[ProcessIdentity],
    present: &[&ProcessIdentity],
    platform: &Platform,
) -> Option<Absentee> {
    let is_gone = |member: &ProcessIdentity| {
        !member.name.is_empty()
            && platform.existing_names.iter().any(|names| !names.contains(&member.name))
    };
    let mut absent = distinct(members.iter().filter(|member| !is_gone(member)));
    let mut unmatched = distinct(present.iter().copied());
    let rules: [fn(&ProcessIdentity, &ProcessIdentity) -> bool; 3] = [
        |member, process| process.name == member.name && process.is_at(&member.peer_urls),
        |member, process| process.name == member.name && !member.name.is_empty(),
        |member, process| member.name.is_empty() && process.is_at(&member.peer_urls),
    ];
    for accounts_for in rules {
        absent.retain(|member| {
            let found = unmatched.iter().position(|process| accounts_for(member, process));
            if let Some(at) = found {
                unmatched.swap_remove(at);
            }
            found.is_none()
        });
    }
    if let Some(&member) = absent.first() {
        return Some(Absentee::Member(member.clone()));
    }
    let names: BTreeSet<&String> = present.iter().map(|process| &process.name).collect();
    let mut desired_names = platform.desired_names.iter().flatten();
    if let Some(name) = desired_names.find(|name| !names.contains(name)) {
        return Some(Absentee::Desired(name.clone()));
    }
    if let Some(size) = platform.admitted_size()
        && names.len() < size
    {
        return Some(Absentee::Unnamed { size });
    }
    None
}

/// The platform's sizes count voters. This adds the replicas that respond, so that none stands in for a silent voter.
fn with_replicas(platform: &Platform, answers: &[SeedResponse]) -> Platform {
    let replicas = answers.iter().filter(|answer| answer.is_replica());
    let count = distinct(replicas.filter_map(SeedResponse::agent)).len();
    Platform {
        desired_size: platform.desired_size.map(|size| size + count),
        bootstrap_size: platform.bootstrap_size.map(|size| size + count),
        ..platform.clone()
    }
}

/// Returns a silent seed, which may be a member that nobody present knows of: a survivor may have missed its join,
/// and the witness learns of a join only afterwards. Seeds can be out of date, so a known size takes precedence.
pub(super) fn absent_seed(silent: Option<&PeerAddress>, platform: &Platform) -> Option<Absentee> {
    let is_size_known = platform.desired_size.is_some() || platform.desired_names.is_some();
    if is_size_known {
        return None;
    }
    silent.cloned().map(Absentee::Seed)
}

/// Drops repetitions: a process may answer at several addresses, and a member may be listed by several sources.
fn distinct<'a>(agents: impl Iterator<Item = &'a ProcessIdentity>) -> Vec<&'a ProcessIdentity> {
    let mut distinct: Vec<&ProcessIdentity> = Vec::new();
    for agent in agents {
        if !distinct.iter().any(|known| known.name == agent.name && known.is_at(&agent.peer_urls)) {
            distinct.push(agent);
        }
    }
    distinct
}

/// A member that has not received the membership reports no peer URLs, and has published no name. Its ID identifies it,
/// so this gives its response the URLs that `members` lists for that ID.
pub(super) fn add_listed_urls(answers: &mut [SeedResponse], cluster: u64, members: &[MemberInfo]) {
    for answer in answers.iter_mut().filter(|answer| answer.found.cluster == cluster) {
        let id = answer.member();
        if let Some(listed) = members.iter().find(|member| Some(member.id.0) == id)
            && let Some(presence) = &mut answer.presence
            && presence.agent.peer_urls.is_empty()
        {
            presence.agent.peer_urls.clone_from(&listed.peer_urls);
        }
    }
}

/// A running member that has no contact with a leader.
pub(super) struct LeaderlessMember {
    pub(super) cluster: u64,
    pub(super) member: u64,
    pub(super) agent: ProcessIdentity,
    /// Term and index of the end of its log.
    pub(super) last: (u64, u64),
    /// The voters; two sets while they are being changed.
    pub(super) voters: Vec<BTreeSet<u64>>,
    /// All members, including learners: one may have been promoted without this member knowing.
    pub(super) members: Vec<ProcessIdentity>,
    /// The members according to the witness, which may be ahead of this member or behind it.
    pub(super) witnessed: Vec<ProcessIdentity>,
    /// A seed that the operator has given and that has not responded.
    pub(super) silent_seed: Option<PeerAddress>,
}

/// What automatic recovery does on a member without a leader.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LossVerdict {
    /// A quorum has its data, or another member has to act.
    Stay,
    /// Too few members have data for a quorum and this one has the newest log, but the named member may still have
    /// data.
    Await(String),
    /// Too few members have data for a quorum, and the named replica has a newer log than any voter.
    LeaveToOperator(String),
    /// Every member answers, too few have data for a quorum, and this member has the newest log.
    Recover,
}

/// What a peer's response means for a recovery on this member.
enum PeerData {
    /// The peer cannot vote, and has no newer log to recover from.
    Lost,
    /// The member with this ID runs without a quorum. Its log is older, or equal and its ID is not higher.
    NotAhead(u64),
    /// The peer is a replica without a quorum, and its log is newer.
    ReplicaAhead,
    /// The peer has a quorum or a newer log, or its data cannot be compared.
    MayBeAhead,
}

impl LeaderlessMember {
    pub(super) fn verdict(&self, answers: &[SeedResponse], platform: &Platform) -> LossVerdict {
        let (mut holders, mut newer_replica) = (BTreeSet::from([self.member]), None);
        for answer in answers {
            match self.compare(answer) {
                PeerData::Lost => {}
                PeerData::NotAhead(member) => {
                    holders.insert(member);
                }
                PeerData::ReplicaAhead => {
                    let last = answer.running().and_then(|peer| peer.last);
                    newer_replica = newer_replica.max(answer.agent().map(|it| (last, &it.name)));
                }
                PeerData::MayBeAhead => return LossVerdict::Stay,
            }
        }
        if VoterSet::joint(&self.voters).is_quorum(|id| holders.contains(*id)) {
            return LossVerdict::Stay;
        }
        if let Some((_, replica)) = newer_replica {
            return LossVerdict::LeaveToOperator(replica.clone());
        }
        let mut presences = answers.iter().filter_map(|answer| answer.presence.as_ref());
        if let Some(peer) = presences.find(|presence| presence.lacks_log_disk) {
            let disk = format!("the --wal-dir disk of {} (or its member/wal)", peer.agent.name);
            return LossVerdict::Await(disk);
        }
        if let Some(absent) = self.absent_holder(answers, platform) {
            return LossVerdict::Await(absent.to_string());
        }
        LossVerdict::Recover
    }

    fn compare(&self, answer: &SeedResponse) -> PeerData {
        let disk = answer.holding();
        if matches!(disk, Some(DiskState::Empty { .. } | DiskState::Retired | DiskState::Corrupt)) {
            return PeerData::Lost;
        }
        if let Some(DiskState::RolledBack { last }) = disk
            && *last <= self.last
        {
            return PeerData::Lost;
        }
        let (Some(peer), Some(member)) = (answer.running(), answer.member()) else {
            return PeerData::MayBeAhead;
        };
        if answer.found.cluster != self.cluster || peer.has_quorum {
            return PeerData::MayBeAhead;
        }
        if answer.is_replica() {
            let is_ahead = peer.last > Some(self.last);
            return if is_ahead { PeerData::ReplicaAhead } else { PeerData::NotAhead(member) };
        }
        if (peer.last, member) > (Some(self.last), self.member) {
            return PeerData::MayBeAhead;
        }
        PeerData::NotAhead(member)
    }

    /// A member or seed that does not respond and may still have data.
    fn absent_holder(&self, answers: &[SeedResponse], platform: &Platform) -> Option<Absentee> {
        let platform = &with_replicas(platform, answers);
        let present: Vec<&ProcessIdentity> =
            answers.iter().filter_map(SeedResponse::agent).chain([&self.agent]).collect();
        let running = answers.iter().filter(|answer| answer.running().is_some());
        let running: Vec<&ProcessIdentity> =
            running.filter_map(SeedResponse::agent).chain([&self.agent]).collect();
        // A running member reports the address that the membership has for it, which identifies it even after
        // a rename.
        let renamed = |member: &ProcessIdentity| {
            let own = running.iter().find(|process| {
                process.is_at(&member.peer_urls)
                    && self.members.iter().all(|known| known.name != process.name)
            });
            own.map_or(member, |own| *own).clone()
        };
        let members: Vec<ProcessIdentity> = self.members.iter().map(renamed).collect();
        let witnessed: Vec<ProcessIdentity> = self
            .witnessed
            .iter()
            .filter(|member| !self.members.contains(member))
            .cloned()
            .collect();
        if let Some(member) = absentee(&members, &present, platform) {
            return Some(member);
        }
        if let Some(member) = absentee(&witnessed, &present, platform) {
            return Some(member);
        }
        absent_seed(self.silent_seed.as_ref(), platform)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a name and an address, such as `b2`; `_` is no name.
    fn agents(words: &str) -> Vec<ProcessIdentity> {
        let agent = |word: &str| ProcessIdentity {
            name: word[..1].replace('_', ""),
            peer_urls: vec![word[1..].to_owned()],
        };
        words.split(' ').map(agent).collect()
    }

    #[test]
    fn a_process_accounts_for_one_member_and_an_address_proves_nothing() {
        for (members, present, absent) in [
            ("a1 b2 c3", "a1 b3 c2", None),
            ("a1 b2 c3", "a1 b3", Some("c at 3")),
            ("a1 b2 c3", "a1 b2 x3", Some("c at 3")),
            ("a1 b2 _3", "a1 b2 x3", None),
            ("a1 b2 _3", "a1 b3 b3", Some("the member at 3")),
            ("a1 b2 b3", "a1 b3 b3", Some("b at 2")),
            ("a1 b2 b2", "a1 b2", None),
        ] {
            let answering = agents(present);
            let answering: Vec<&ProcessIdentity> = answering.iter().collect();
            let found = absentee(&agents(members), &answering, &Platform::default());
            let found = found.map(|absentee| absentee.to_string());
            assert_eq!(found.as_deref(), absent, "{members} with {present}");
        }
    }
}
