//! Decides whether a running member may recover its cluster, from what the other members report. Pure.

use std::collections::BTreeSet;

use health::VoterSet;
use sha1::Digest;
use storage::LogPosition;
use store::MemberId;

use crate::model::ids::first_eight;
use crate::model::member_info::MemberInfo;

/// What was found at a member's peer URLs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberCondition {
    /// The member runs with its data and has no leader. Holds its last entry, if it has reported one.
    Running(Option<LogPosition>),
    /// The member leads a quorum, or follows such a leader.
    HasQuorum,
    /// The member has its data and is about to run.
    Starting,
    /// The member's disk is an older copy. It does not vote, but `quorate recover` can use its data.
    RolledBack(LogPosition),
    /// The member runs with a history that contradicts this member's, so the two cannot form a quorum.
    Forked,
    /// A process answers that has no usable data of this cluster; the text says why.
    NoData(&'static str),
    /// The member has removed this member from the cluster.
    RemovedThis,
    /// The member belongs to the cluster with this ID, which was recovered from this cluster.
    Recovered(u64),
    /// The member does not answer, so its disk may still exist; the text says why.
    Unreachable(String),
}

impl MemberCondition {
    /// The last entry of the member's log, if it is known and can be compared with this member's.
    pub fn last_entry(&self) -> Option<LogPosition> {
        match self {
            Self::Running(last) => *last,
            Self::RolledBack(last) => Some(*last),
            _ => None,
        }
    }
}

/// What the operator can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryVerdict {
    /// Quorum is lost and this member has the newest log.
    RecoverHere,
    /// Quorum is lost and that member has the newest log.
    RecoverOn(MemberId),
    /// The running members are a quorum, so nothing needs to be recovered.
    QuorumAvailable,
    /// The given member has data but cannot report how recent its log is.
    Undecided(MemberId),
    /// The cluster has already been recovered and has this ID now.
    AlreadyRecovered(u64),
    /// This member is not, or no longer, part of the cluster.
    NotAMember,
}

/// The survivors of a cluster as one running member sees them.
#[derive(Clone, Debug)]
pub struct RecoveryPlan {
    /// The cluster that would be recovered.
    pub cluster: u64,
    /// The member that made the plan.
    pub own: MemberId,
    /// Every member, including the one that made the plan, by ID.
    pub members: Vec<(MemberInfo, MemberCondition)>,
    /// The voters; two sets during a membership change.
    pub voters: Vec<BTreeSet<u64>>,
}

impl RecoveryPlan {
    /// Every survivor that reaches the same members names the same one to recover on.
    pub fn verdict(&self) -> RecoveryVerdict {
        use MemberCondition::{HasQuorum, Recovered, RemovedThis, Running, Starting};
        let having = |test: fn(&MemberCondition) -> bool| {
            self.members
                .iter()
                .filter(move |(_, condition)| test(condition))
                .map(|(member, _)| member.id)
        };
        for (_, condition) in &self.members {
            if let Recovered(cluster) = condition {
                return RecoveryVerdict::AlreadyRecovered(*cluster);
            }
        }
        let is_listed = self.members.iter().any(|(member, _)| member.id == self.own);
        let is_removed = self.members.iter().any(|(_, condition)| *condition == RemovedThis);
        if !is_listed || is_removed {
            return RecoveryVerdict::NotAMember;
        }
        let voting: BTreeSet<u64> =
            having(|condition| matches!(condition, Running(_) | Starting)).map(|id| id.0).collect();
        let has_quorum = VoterSet::joint(&self.voters).is_quorum(|id| voting.contains(*id));
        let has_leader = self.members.iter().any(|(_, condition)| *condition == HasQuorum);
        if has_leader || has_quorum {
            return RecoveryVerdict::QuorumAvailable;
        }
        if let Some(member) =
            having(|condition| matches!(condition, Running(None) | Starting)).next()
        {
            return RecoveryVerdict::Undecided(member);
        }
        // Of equal logs a running member's is preferred, and then the highest ID: two survivors must never both
        // be told to recover.
        let ranks = self.members.iter().filter_map(|(member, condition)| {
            Some((condition.last_entry()?, matches!(condition, Running(_)), member.id))
        });
        match ranks.max() {
            Some((.., newest)) if newest == self.own => RecoveryVerdict::RecoverHere,
            Some((.., newest)) => RecoveryVerdict::RecoverOn(newest),
            None => RecoveryVerdict::Undecided(self.own),
        }
    }

    /// The members that may hold acknowledged writes which the newest survivor lacks.
    pub fn unaccounted(&self) -> impl Iterator<Item = &MemberInfo> {
        let is_compared = |condition: &MemberCondition| condition.last_entry().is_some();
        self.members
            .iter()
            .filter(move |(_, condition)| !is_compared(condition))
            .map(|(member, _)| member)
    }

    /// The token that confirms this plan; `None` unless quorum is lost. It covers the cluster, the member to recover
    /// on and the members that were compared, so a confirmation expires when any of them changes. It leaves out log
    /// positions, because a leader without a quorum keeps appending the requests of its clients.
    pub fn confirmation(&self) -> Option<String> {
        let newest = match self.verdict() {
            RecoveryVerdict::RecoverHere => self.own,
            RecoveryVerdict::RecoverOn(member) => member,
            _ => return None,
        };
        let compared =
            self.members.iter().filter(|(_, condition)| condition.last_entry().is_some());
        let ids =
            [self.cluster, newest.0].into_iter().chain(compared.map(|(member, _)| member.id.0));
        let token = first_eight(|hash| ids.for_each(|id| hash.update(id.to_be_bytes())));
        Some(format!("{token:016x}"))
    }
}

#[cfg(test)]
mod tests {
    use super::MemberCondition::*;
    use super::RecoveryVerdict::*;
    use super::*;

    const OFF: MemberCondition = Unreachable(String::new());

    fn running(term: u64, index: u64) -> MemberCondition {
        Running(Some(LogPosition { term, index }))
    }

    /// Five voters, numbered from 1; those that are not listed are unreachable.
    fn plan(own: u64, conditions: &[MemberCondition]) -> RecoveryPlan {
        let member = |id| MemberInfo { id: MemberId(id), ..MemberInfo::default() };
        let conditions = conditions.iter().cloned().chain(std::iter::repeat(OFF));
        let members = (1..=5).map(member).zip(conditions).collect();
        RecoveryPlan { cluster: 7, own: MemberId(own), members, voters: vec![(1..=5).collect()] }
    }

    #[test]
    fn only_the_newest_log_of_a_cluster_without_quorum_is_recovered() {
        let (second, old_copy) = (MemberId(2), |index| RolledBack(LogPosition { term: 3, index }));
        for (others, verdict) in [
            (vec![NoData("empty")], RecoverHere),
            (vec![running(2, 99)], RecoverHere),
            (vec![running(3, 11)], RecoverOn(second)),
            (vec![running(3, 10)], RecoverOn(second)),
            (vec![old_copy(10), old_copy(9)], RecoverHere),
            (vec![old_copy(11)], RecoverOn(second)),
            (vec![Forked, Forked], RecoverHere),
            (vec![running(1, 1), Starting], QuorumAvailable),
            (vec![HasQuorum], QuorumAvailable),
            (vec![Starting], Undecided(second)),
            (vec![Running(None)], Undecided(second)),
            (vec![RemovedThis], NotAMember),
            (vec![Recovered(8)], AlreadyRecovered(8)),
        ] {
            let plan = plan(1, &[vec![running(3, 10)], others].concat());
            assert_eq!(plan.verdict(), verdict, "{:?}", plan.members);
            let is_lost = matches!(verdict, RecoverHere | RecoverOn(_));
            assert_eq!(plan.confirmation().is_some(), is_lost);
        }
    }

    #[test]
    fn a_confirmation_holds_on_every_survivor_until_the_survivors_change() {
        let token = |own, conditions: &[_]| plan(own, conditions).confirmation().unwrap();
        let seen = token(1, &[running(3, 10), running(3, 11)]);
        assert_eq!(token(2, &[running(3, 10), running(3, 12), NoData("empty")]), seen);
        assert_ne!(token(2, &[OFF, running(3, 11)]), seen);
        assert_ne!(token(1, &[running(3, 12), running(3, 11)]), seen);
    }
}
