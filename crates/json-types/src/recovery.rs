//! The responses of `GET` and `POST /v1/recovery`: recovery from quorum loss.

use serde::{Deserialize, Serialize};

use crate::open_enum::open_enum;

/// A member's comparison of the survivors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecoveryPlan {
    /// Whether to recover, and where.
    pub verdict: PlanVerdict,
    /// The verdict in words, for an operator without Juju.
    pub advice: String,
    /// ID of the old cluster, as 16 hex digits.
    pub cluster_id: String,
    /// ID of the responding member.
    pub member_id: String,
    /// The survivor with the newest log; `None` unless quorum is lost.
    pub recover_on: Option<MemberName>,
    /// Every member of the old cluster.
    pub members: Vec<MemberLog>,
    /// The writes that a recovery gives up; `None` unless quorum is lost.
    pub may_lose: Option<PossibleLoss>,
    /// The token that confirms this plan; `None` unless quorum is lost.
    pub confirmation: Option<String>,
}

open_enum! {
    /// The result of the comparison. Also the error code of a recovery that the verdict forbids.
    PlanVerdict {
        /// Quorum is lost, and the responding member has the newest log.
        RecoverHere = "recover-here",
        /// Quorum is lost, and another member has the newest log.
        RecoverElsewhere = "recover-elsewhere",
        /// The running members are a quorum.
        QuorumAvailable = "quorum-available",
        /// A member has data but does not report its log.
        Undecided = "undecided",
        /// Another member has recovered the cluster.
        AlreadyRecovered = "already-recovered",
        /// The responding member was removed or has no data yet.
        NotAMember = "not-a-member",
    }
}

/// Identifies a member in a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberName {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty if the member has never started.
    pub name: String,
}

/// A member and the end of its raft log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberLog {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty if the member has never started.
    pub name: String,
    /// URLs at which other members reach this member.
    pub peer_urls: Vec<String>,
    /// True for a member that does not vote.
    pub is_learner: bool,
    /// What the comparison found.
    pub state: SurvivorState,
    /// Explains the state to an operator; may be empty.
    pub detail: String,
    /// Term of the last log entry, if the member reported it.
    pub last_term: Option<u64>,
    /// Index of the last log entry, if the member reported it.
    pub last_index: Option<u64>,
}

open_enum! {
    /// The state of a member in the comparison.
    SurvivorState {
        /// The member runs without a quorum, or has removed the responding member.
        Running = "running",
        /// The member is part of a quorum.
        HasQuorum = "has-quorum",
        /// The member has data but does not report its log yet.
        Starting = "starting",
        /// The member's disk was rolled back to an earlier state.
        RolledBack = "rolled-back",
        /// The member's history differs from the cluster's.
        Forked = "forked",
        /// The member has no data of this cluster.
        NoData = "no-data",
        /// The member belongs to a cluster that was recovered from this one.
        Recovered = "recovered",
        /// The member does not respond.
        Unreachable = "unreachable",
    }
}

/// The writes after the newest survivor's log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PossibleLoss {
    /// Index of the last log entry that is kept.
    pub after_index: u64,
    /// The last applied revision; known only on the newest survivor.
    pub after_revision: Option<i64>,
    /// The members whose logs could not be compared.
    pub held_by: Vec<MemberName>,
}

/// The cluster that a recovery has created.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovered {
    /// ID of the new cluster, as 16 hex digits.
    pub cluster_id: String,
    /// ID of the old cluster.
    #[serde(default)]
    pub recovered_from: String,
    /// The last revision that was kept.
    pub last_revision: u64,
    /// The new cluster's first revision.
    pub revision: u64,
    /// Where the member's previous data is archived.
    pub archive: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verdict_of_a_later_release_keeps_its_text() {
        let json = r#"["not-a-member","wait"]"#;
        let verdicts: Vec<PlanVerdict> = serde_json::from_str(json).unwrap();
        assert_eq!(verdicts, [PlanVerdict::NotAMember, PlanVerdict::Other("wait".to_owned())]);
        assert_eq!(serde_json::to_string(&verdicts).unwrap(), json);
    }
}
