//! The agent's responses about recovery from quorum loss.

use serde::Deserialize;

use super::agent::unit_text;

/// The agent's comparison of the survivors; see `GET /v1/recovery` in docs/reference/admin.md.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct RecoveryPlan {
    /// `recover-here`, `recover-elsewhere`, `quorum-available`, ...
    pub verdict: String,
    /// The verdict in words, for an operator without Juju.
    pub advice: String,
    /// The survivor with the newest log; `None` unless quorum is lost.
    pub recover_on: Option<MemberLog>,
    /// Every member of the old cluster.
    pub members: Vec<MemberLog>,
    /// The writes that a recovery gives up; `None` unless quorum is lost.
    pub may_lose: Option<PossibleLoss>,
    /// The agent's token for this plan; `None` unless quorum is lost.
    pub confirmation: Option<String>,
}

/// A member and the end of its raft log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct MemberLog {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty until the member has started.
    pub name: String,
    /// True for a member that does not vote.
    pub is_learner: bool,
    /// `running`, `unreachable`, `rolled-back`, ...
    pub state: String,
    /// Term of the last log entry, if the member reported it.
    pub last_term: Option<u64>,
    /// Index of the last log entry, if the member reported it.
    pub last_index: Option<u64>,
}

impl MemberLog {
    /// The member's unit name, or else its member name or ID.
    pub fn unit(&self) -> String {
        unit_text(&self.name, &self.id)
    }
}

/// The writes after the newest survivor's log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct PossibleLoss {
    /// Index of the last log entry that is kept.
    pub after_index: u64,
    /// The last applied revision; known only on the newest survivor.
    pub after_revision: Option<u64>,
    /// The members whose logs could not be compared.
    pub held_by: Vec<MemberLog>,
}

/// The cluster that a recovery has created.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Recovered {
    /// ID of the new cluster, as 16 hex digits.
    pub cluster_id: String,
    /// The last revision that was kept.
    pub last_revision: u64,
    /// The new cluster's first revision.
    pub revision: u64,
    /// Where the member's previous data is archived.
    pub archive: String,
}
