//! Whether the cluster can spare a member now. Collects the voters' states for [`may_stop`].

use health::{StopVerdict, VoterState, may_stop};

use super::file::Host;
use super::remote::admin::{ListedMember, MemberEntry, MemberList, Status};
use super::remote::facts::MemberFacts;

/// A host that ssh reaches, and its member.
pub struct Observed {
    pub host: Host,
    pub member: MemberFacts,
}

#[derive(Debug, PartialEq, Eq)]
pub enum StopDecision {
    Allowed,
    /// The cluster is down, or elects a leader: both look the same.
    NoMemberServes,
    /// This other voter must be repaired first.
    FaultyVoter(String, VoterState),
}

pub fn decide(stopping: &Host, all: &[Observed]) -> StopDecision {
    let own = all.iter().find(|observed| observed.host == *stopping);
    if own.is_some_and(|own| own.member.is_stopped()) {
        return StopDecision::Allowed;
    }
    let Some(view) = view(own, all) else { return StopDecision::NoMemberServes };
    let own_entry = view.listed(&stopping.member);
    if own_entry.is_some_and(|listed| listed.is_learner) {
        return StopDecision::Allowed;
    }
    let is_reachable = own.is_some();
    let own_state = match own_entry {
        Some(listed) if is_reachable => voter_state(listed, all),
        // A member that is unlisted, or that ssh cannot reach, may well serve.
        _ => VoterState::Serving,
    };
    let mut others = Vec::new();
    for listed in &view.members {
        if !listed.is_learner && !listed.is_at(&stopping.member) {
            others.push((listed.name.clone(), voter_state(listed, all)));
        }
    }
    match may_stop(own_state, &others) {
        StopVerdict::Safe | StopVerdict::Interrupts => StopDecision::Allowed,
        StopVerdict::OtherFault(name, state) | StopVerdict::LosesQuorum(name, state) => {
            StopDecision::FaultyVoter(name, state)
        }
    }
}

/// The status of a serving member, preferably of the stopping one.
fn view<'a>(own: Option<&'a Observed>, all: &'a [Observed]) -> Option<&'a Status> {
    own.into_iter().chain(all).find_map(|observed| observed.member.serving())
}

/// Combines the voter's own status with its entry in a peer's: a voter that has just become impaired may be missing
/// from either.
fn voter_state(voter: &ListedMember, all: &[Observed]) -> VoterState {
    let mut impairments = voter.impairments.clone();
    let Some(observed) = all.iter().find(|observed| voter.is_at(&observed.host.member)) else {
        let is_alive = voter.is_alive == Some(true);
        return if is_alive { VoterState::with(&impairments) } else { VoterState::Absent };
    };
    if let Some(status) = &observed.member.status
        && let Some(own_entry) = status.listed(&observed.host.member)
    {
        impairments.extend(&own_entry.impairments);
    }
    if impairments.is_empty() && observed.member.serving().is_none() {
        return VoterState::Absent;
    }
    VoterState::with(&impairments)
}

#[cfg(test)]
mod tests {
    use health::Impairment;

    use super::*;
    use crate::deploy::hosts::remote::admin::MemberState;

    /// The members a, b, c and so on: `S` serves, `r` runs without serving, `-` is stopped, and `?` is out of ssh's reach.
    /// `w` has a stalled WAL disk, and `f` serves with a full disk.
    fn may_stop_first(states: &str) -> bool {
        let hosts = Vec::from_iter(
            ('a'..).take(states.len()).map(|it| Host::parse(&it.to_string()).unwrap()),
        );
        let listed = |(host, state): (&Host, char)| ListedMember {
            peer_urls: vec![host.member.url(2380)],
            impairments: match state {
                'w' => vec![Impairment::LogStalled],
                'f' => vec![Impairment::DiskFull],
                _ => Vec::new(),
            },
            ..Default::default()
        };
        let members = Vec::from_iter(hosts.iter().zip(states.chars()).map(listed));
        let facts = |state: char| {
            let status = Status {
                state: MemberState::Member,
                is_ready: matches!(state, 'S' | 'f'),
                members: members.clone(),
                ..Default::default()
            };
            MemberFacts { status: (state != '-').then_some(status), ..Default::default() }
        };
        let all = hosts.iter().zip(states.chars()).filter(|(_, state)| *state != '?');
        let all = all.map(|(host, state)| Observed { host: host.clone(), member: facts(state) });
        decide(&hosts[0], &Vec::from_iter(all)) == StopDecision::Allowed
    }

    #[test]
    fn member_stops_only_if_the_quorum_does_not_need_it() {
        for states in ["SSS", "rSS", "-S-", "rSSS-", "S", "SS", "wSS", "fSS", "fff"] {
            assert!(may_stop_first(states), "{states}");
        }
        for states in ["SS-", "SSr", "SS?", "rS-", "SSSS-", "?S-", "rr-", "SSw", "SSf", "fS-"] {
            assert!(!may_stop_first(states), "{states}");
        }
    }
}
