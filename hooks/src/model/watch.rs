//! What a reconcile asks the unit's watcher to wait for.

use health::Verdict;
use serde::{Deserialize, Serialize};

use super::agent::{AgentStatus, Member, is_ready};
use super::health::judge;
use super::pem::fingerprint;

/// The events after which the unit needs a hook although Juju runs none. The default is that it needs none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Watch {
    /// The member as the reconcile last saw it. Any difference is news.
    pub(crate) member: Option<MemberSummary>,
    /// The earliest time at which work is due, in Unix seconds.
    pub(crate) due_s: Option<u64>,
}

/// The parts of a member's status that a hook acts on or shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MemberSummary {
    pub(crate) readiness: Readiness,
    /// Leaves out what changes in a healthy cluster: revisions, sizes, terms and the raft leader.
    digest: String,
}

/// How far a member is from its steady state. Worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Readiness {
    /// The member does not respond, has no quorum or is still joining.
    Unready,
    /// The member serves, but the cluster is degraded or another member is joining.
    Serving,
    Healthy,
}

impl MemberSummary {
    /// Summarizes a status, or the lack of one.
    pub(crate) fn of(status: Option<&AgentStatus>) -> Self {
        let Some(agent) = status else {
            return Self { readiness: Readiness::Unready, digest: String::new() };
        };
        let (verdict, _) = judge(agent, None);
        let is_joining = |member: &Member| {
            member.is_plain_learner() || (member.client_urls.is_empty() && !member.is_tiebreaker())
        };
        let readiness = if !is_ready(status) || agent.is_plain_learner() {
            Readiness::Unready
        } else if verdict != Verdict::Healthy || agent.members.iter().any(is_joining) {
            Readiness::Serving
        } else {
            Readiness::Healthy
        };
        let members: Vec<Member> = agent.members.iter().map(without_leadership).collect();
        let process = (agent.began_s, agent.state, &agent.reason, agent.is_ready);
        let cluster = (&agent.cluster_id, &agent.member_id, members, &agent.version_notice);
        let problems = (verdict, &agent.alarms, &agent.certificate_problems);
        Self { readiness, digest: fingerprint(&format!("{process:?}{cluster:?}{problems:?}")) }
    }
}

/// Also leaves out what a member learns about the others shortly after its start, unless it is a fault.
fn without_leadership(member: &Member) -> Member {
    let is_alive = Some(member.is_alive != Some(false));
    let (zone, leader_priority) = (None, None);
    Member {
        is_leader: false,
        version: None,
        removal: None,
        is_alive,
        zone,
        leader_priority,
        ..member.clone()
    }
}
