//! Chooses the replica that becomes a voter, and the voter that becomes a replica: pure functions of the leader's view.

use std::cmp::Reverse;

use super::admission::{ClusterView, Liveness, MemberView, VOTERS_MAX, desired_voters, voters};
use crate::model::placement::WantedRole;

/// A change of one member's role. The member keeps its ID and its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RoleChange {
    Promote(u64),
    Demote(u64),
}

/// The change that is due, if any. `is_steady`: the leader and the members have not changed for a while.
pub(super) fn due(now: &ClusterView, is_steady: bool) -> Option<RoleChange> {
    if now.is_paused || now.operation.is_some() || now.is_changing || !now.leads_for_certain {
        return None;
    }
    let limits = [now.voters_max, desired_voters(now)].into_iter().flatten();
    if voters(now) < limits.fold(VOTERS_MAX, usize::min)
        && let Some(replica) = next_voter(now)
    {
        return Some(RoleChange::Promote(replica));
    }
    unwilling_voter(now)
        .or_else(|| surplus_voter(now).filter(|_| is_steady))
        .map(RoleChange::Demote)
}

/// The replica that fills a vacancy: one in a removed voter's zone, or else in the zone with the fewest voters.
pub(super) fn next_voter(now: &ClusterView) -> Option<u64> {
    let may_vote = |member: &&MemberView| {
        let is_willing = !member.is_to_vote && member.placement.role == WantedRole::Either;
        let has_started = !member.name.is_empty();
        is_willing && has_started && member.is_fit_to_vote && !member.is_corrupt
    };
    let chosen = now.members.iter().filter(may_vote).min_by_key(|member| {
        let zone = member.placement.zone.as_ref();
        let is_vacated = zone.is_some_and(|zone| now.vacated_zones.contains(zone));
        (Reverse(is_vacated), voters_beside(now, member), ordinal(member))
    });
    chosen.map(|member| member.id)
}

/// A voter that wants to be a replica, once the other voters are as many as desired. A leader hands over first.
fn unwilling_voter(now: &ClusterView) -> Option<u64> {
    let willing = now.members.iter().filter(|member| member.votes && member.fills_a_place());
    if willing.count() < now.platform.admitted_size().or(now.voters_max).unwrap_or(1).max(1) {
        return None;
    }
    let mut followers = now.members.iter().filter(|member| member.id != now.leader);
    followers.find(|member| member.votes && !member.fills_a_place()).map(|member| member.id)
}

/// A follower in the zone with the most voters, if the voters exceed their limit. All must run with that limit, so that
/// a wrong one on the member that happens to lead does not shrink the cluster.
fn surplus_voter(now: &ClusterView) -> Option<u64> {
    let max = now.voters_max?;
    let all = || now.members.iter().filter(|member| member.votes && member.fills_a_place());
    let agrees = |member: &MemberView| {
        member.liveness == Liveness::Alive
            && member.placement.voters_max.map(usize::from) == Some(max)
    };
    if all().count() <= max || !all().all(agrees) {
        return None;
    }
    let followers = all().filter(|member| member.id != now.leader);
    let chosen = followers.max_by_key(|member| (voters_beside(now, member), ordinal(member)));
    chosen.map(|member| member.id)
}

/// The number of voters in the zone of `member`.
fn voters_beside(now: &ClusterView, member: &MemberView) -> usize {
    let zone = &member.placement.zone;
    now.members.iter().filter(|other| other.is_to_vote && other.placement.zone == *zone).count()
}

/// Orders `etcd-2` before `etcd-10`.
fn ordinal(member: &MemberView) -> (usize, &str) {
    (member.name.len(), &member.name)
}

#[cfg(test)]
mod tests {
    use super::RoleChange::{Demote, Promote};
    use super::*;
    use crate::membership::admission::tests::cluster;

    fn due(now: &ClusterView) -> Option<RoleChange> {
        super::due(now, true)
    }

    /// One letter for each member's zone, in upper case for a voter. All members limit the voters to `max`.
    fn limited(zones: &str, max: u8) -> ClusterView {
        let mut now = cluster(&"a".repeat(zones.len()), None);
        now.voters_max = Some(max.into());
        for (member, zone) in now.members.iter_mut().zip(zones.chars()) {
            (member.votes, member.is_to_vote) = (zone.is_uppercase(), zone.is_uppercase());
            member.placement.zone = Some(zone.to_lowercase().to_string());
            (member.placement.role, member.placement.voters_max) = (WantedRole::Either, Some(max));
        }
        now
    }

    #[test]
    fn replica_in_the_removed_voters_zone_takes_its_place() {
        assert_eq!(due(&limited("ABCab", 3)), None);
        assert_eq!(due(&limited("ABacb", 3)), Some(Promote(4)));
        let vacated = ClusterView { vacated_zones: vec!["a".to_owned()], ..limited("ABfa", 3) };
        assert_eq!(due(&vacated), Some(Promote(4)));
    }

    #[test]
    fn only_a_sound_replica_that_may_vote_is_promoted() {
        let changes: [fn(&mut MemberView); 4] = [
            |it| it.is_fit_to_vote = false,
            |it| it.is_corrupt = true,
            |it| it.placement.role = WantedRole::Replica,
            // A learner that an operator has added.
            |it| it.placement.role = WantedRole::Voter,
        ];
        assert_eq!(due(&limited("ABc", 3)), Some(Promote(3)));
        for change in changes {
            let mut now = limited("ABc", 3);
            change(&mut now.members[2]);
            assert_eq!(due(&now), None);
        }
        assert_eq!(due(&ClusterView { is_paused: true, ..limited("ABc", 3) }), None);
    }

    #[test]
    fn surplus_voter_of_the_fullest_zone_is_demoted_once_all_agree() {
        assert_eq!(due(&limited("AABC", 3)), Some(Demote(2)));
        assert_eq!(super::due(&limited("AABC", 3), false), None);
        let mut with_unwilling_leader = limited("AABC", 3);
        with_unwilling_leader.members[0].placement.role = WantedRole::Replica;
        assert_eq!(due(&with_unwilling_leader), None);
        let mut disputed = limited("AABC", 3);
        disputed.members[3].placement.voters_max = Some(5);
        assert_eq!(due(&disputed), None);
        let mut degraded = limited("AABC", 3);
        degraded.members[3].liveness = Liveness::Silent;
        assert_eq!(due(&degraded), None);
    }

    #[test]
    fn recovered_replica_votes_until_the_cluster_has_its_size_without_it() {
        let with_replica = |states, at: usize| {
            let mut now = cluster(states, Some(3));
            now.members[at].placement.role = WantedRole::Replica;
            due(&now)
        };
        assert_eq!(with_replica("aaa", 1), None);
        assert_eq!(with_replica("aaaa", 0), None, "it leads");
        assert_eq!(with_replica("aaaa", 1), Some(Demote(2)));
    }
}
