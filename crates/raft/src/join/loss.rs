//! Whether a majority is lost for good: pure functions. Silence never shows it; an answer without data does.

use std::collections::BTreeSet;

use super::probe::Answer;
use crate::marker::Agent;
use crate::peer::Holding;
use crate::upkeep::Platform;

/// Somebody who may have data and is not among those `present`: a member that there was, unless the platform
/// knows that it is gone, or one that there is to be.
pub(super) fn absentee(
    members: &[Agent],
    present: &[&Agent],
    platform: &Platform,
) -> Option<String> {
    let is_gone = |member: &Agent| {
        !member.name.is_empty()
            && platform.existing_names.iter().any(|it| !it.contains(&member.name))
    };
    let is_absent =
        |member: &&Agent| !is_gone(member) && !present.iter().any(|it| it.stands_for(member));
    if let Some(member) = members.iter().find(is_absent) {
        return Some(format!("{} at {}", member.name, member.peer_urls.join(",")));
    }
    let names: BTreeSet<&String> = present.iter().map(|it| &it.name).collect();
    let named = platform.desired_names.iter().flatten().find(|name| !names.contains(name));
    let size = platform.admitted_size().filter(|size| names.len() < *size);
    named.cloned().or_else(|| size.map(|size| format!("one of {size} members")))
}

/// A running member that hears of no leader.
pub(super) struct Leaderless {
    pub(super) cluster: u64,
    pub(super) member: u64,
    pub(super) agent: Agent,
    /// Term and index of the end of its log.
    pub(super) last: (u64, u64),
    /// The voters; two sets while they are being changed.
    pub(super) voters: Vec<BTreeSet<u64>>,
    /// All members, learners too: one may have got its vote without this member hearing of it.
    pub(super) members: Vec<Agent>,
}

impl Leaderless {
    /// Whether everybody answers, too few have data for a quorum, and nobody has more than this member.
    pub(super) fn is_to_recover(&self, answers: &[Answer], platform: &Platform) -> bool {
        let mut holders = BTreeSet::from([self.member]);
        for answer in answers {
            match (answer.holding(), answer.found.speaker) {
                (Some(Holding::Empty { .. } | Holding::Retired | Holding::Corrupt), _) => {}
                (Some(Holding::RolledBack { last }), _) if *last <= self.last => {}
                (Some(Holding::Running(other)), Some(speaker))
                    if answer.found.cluster == self.cluster
                        && !other.has_quorum
                        && (other.last, speaker.member) <= (Some(self.last), self.member) =>
                {
                    holders.insert(speaker.member);
                }
                _ => return false,
            }
        }
        let present: Vec<&Agent> =
            answers.iter().filter_map(Answer::agent).chain([&self.agent]).collect();
        let is_lost =
            |voters: &BTreeSet<u64>| voters.intersection(&holders).count() <= voters.len() / 2;
        self.voters.iter().any(is_lost) && absentee(&self.members, &present, platform).is_none()
    }
}
