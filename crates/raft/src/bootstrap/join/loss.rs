//! Decides whether quorum loss is permanent: pure functions. Only a response without data proves a lost disk; a
//! missing response never does.

use std::collections::BTreeSet;

use super::probe::SeedResponse;
use crate::model::controller_config::Platform;
use crate::model::marker::ProcessIdentity;
use crate::model::member_info::MemberInfo;
use crate::model::url::PeerAddress;
use crate::peer::DiskState;

/// Returns a member that may still have data and is not among those `present`: a former member, unless the
/// platform knows that it is gone, or one that the platform expects.
///
/// Each process accounts for one member only, and by name. Addresses are reused, so a process at a member's
/// address says nothing about that member's disk. Only a member whose name is unknown is matched by address.
pub(super) fn absentee(
    members: &[ProcessIdentity],
    present: &[&ProcessIdentity],
    platform: &Platform,
) -> Option<String> {
    let is_gone = |member: &ProcessIdentity| {
        !member.name.is_empty()
            && platform.existing_names.iter().any(|it| !it.contains(&member.name))
    };
    let mut absent = distinct(members.iter().filter(|member| !is_gone(member)));
    let mut unmatched = distinct(present.iter().copied());
    let rules: [fn(&ProcessIdentity, &ProcessIdentity) -> bool; 3] = [
        |member, it| it.name == member.name && it.is_at(&member.peer_urls),
        |member, it| it.name == member.name && !member.name.is_empty(),
        |member, it| member.name.is_empty() && it.is_at(&member.peer_urls),
    ];
    for accounts_for in rules {
        absent.retain(|member| {
            let found = unmatched.iter().position(|it| accounts_for(member, it));
            found.map(|at| unmatched.swap_remove(at)).is_none()
        });
    }
    if let Some(member) = absent.first() {
        let name = if member.name.is_empty() { "the member" } else { &member.name };
        return Some(format!("{name} at {}", member.peer_urls.join(",")));
    }
    let names: BTreeSet<&String> = present.iter().map(|it| &it.name).collect();
    let named = platform.desired_names.iter().flatten().find(|name| !names.contains(name));
    let size = platform.admitted_size().filter(|size| names.len() < *size);
    named.cloned().or_else(|| size.map(|size| format!("one of {size} members")))
}

/// Describes a silent seed, which may be a member that nobody present knows of: a survivor may have missed its join,
/// and the witness learns of a join only afterwards. Seeds can be out of date, so a known size takes precedence.
pub(super) fn absent_seed(silent: Option<&PeerAddress>, platform: &Platform) -> Option<String> {
    let is_unsized = platform.desired_size.is_none() && platform.desired_names.is_none();
    let seed = silent.filter(|_| is_unsized)?;
    Some(format!("the seed {seed} (remove it from the join seeds if it is no member)"))
}

/// Drops repetitions: a process may answer at several addresses, and a member may be listed by several sources.
fn distinct<'a>(agents: impl Iterator<Item = &'a ProcessIdentity>) -> Vec<&'a ProcessIdentity> {
    let mut distinct: Vec<&ProcessIdentity> = Vec::new();
    for agent in agents {
        if !distinct.iter().any(|it| it.name == agent.name && it.is_at(&agent.peer_urls)) {
            distinct.push(agent);
        }
    }
    distinct
}

/// A member that has not received the membership reports no peer URLs, and has published no name. Its ID identifies it,
/// so this gives its response the URLs that `members` lists for that ID.
pub(super) fn add_listed_urls(answers: &mut [SeedResponse], cluster: u64, members: &[MemberInfo]) {
    for answer in answers.iter_mut().filter(|it| it.found.cluster == cluster) {
        let id = answer.found.responder.map(|it| it.member);
        if let Some(listed) = members.iter().find(|it| Some(it.id.0) == id)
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
    /// Every member answers, too few have data for a quorum, and this member has the newest log.
    Recover,
}

impl LeaderlessMember {
    pub(super) fn verdict(&self, answers: &[SeedResponse], platform: &Platform) -> LossVerdict {
        let mut holders = BTreeSet::from([self.member]);
        for answer in answers {
            match (answer.holding(), answer.found.responder) {
                (Some(DiskState::Empty { .. } | DiskState::Retired | DiskState::Corrupt), _) => {}
                (Some(DiskState::RolledBack { last }), _) if *last <= self.last => {}
                (Some(DiskState::Running(other)), Some(responder))
                    if answer.found.cluster == self.cluster
                        && !other.has_quorum
                        && (other.last, responder.member) <= (Some(self.last), self.member) =>
                {
                    holders.insert(responder.member);
                }
                _ => return LossVerdict::Stay,
            }
        }
        let present: Vec<&ProcessIdentity> =
            answers.iter().filter_map(SeedResponse::agent).chain([&self.agent]).collect();
        let is_lost =
            |voters: &BTreeSet<u64>| voters.intersection(&holders).count() <= voters.len() / 2;
        if !self.voters.iter().any(is_lost) {
            return LossVerdict::Stay;
        }
        let mut presences = answers.iter().filter_map(|it| it.presence.as_ref());
        if let Some(peer) = presences.find(|it| it.lacks_log_disk) {
            let disk = format!("the --wal-dir disk of {} (or its member/wal)", peer.agent.name);
            return LossVerdict::Await(disk);
        }
        let running = answers.iter().filter(|it| it.running().is_some());
        let running: Vec<&ProcessIdentity> =
            running.filter_map(SeedResponse::agent).chain([&self.agent]).collect();
        // A running member reports the address that the membership has for it, which identifies it even after
        // a rename.
        let renamed = |member: &ProcessIdentity| {
            let own = running.iter().find(|it| {
                it.is_at(&member.peer_urls)
                    && self.members.iter().all(|known| known.name != it.name)
            });
            own.map_or(member, |own| *own).clone()
        };
        let members: Vec<ProcessIdentity> = self.members.iter().map(renamed).collect();
        let witnessed: Vec<ProcessIdentity> =
            self.witnessed.iter().filter(|it| !self.members.contains(it)).cloned().collect();
        let absent = [members, witnessed].iter().find_map(|all| absentee(all, &present, platform));
        let absent = absent.or_else(|| absent_seed(self.silent_seed.as_ref(), platform));
        absent.map_or(LossVerdict::Recover, LossVerdict::Await)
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
            assert_eq!(found.as_deref(), absent, "{members} with {present}");
        }
    }
}
