//! Queries the other members to check whether they are lost. A missing response proves nothing, so an operator
//! makes the final decision.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use health::VoterSet;
use tokio::time::timeout;

use super::Survivor;
use crate::bootstrap::config::Config;
use crate::model::member_info::{MemberInfo, listed};
use crate::model::types::StoredMembership;
use crate::model::url::PeerAddress;
use crate::peer::{Dialer, Discovered, discover_at, is_refusal, other_cluster_at};

/// How long one member may take at all of its addresses.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// Another member's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerStatus {
    /// The member runs with data of this cluster.
    Runs,
    /// The member runs and reports that the surviving member was removed.
    RemovedThisMember,
    /// The member runs in the cluster with this ID, which was recovered from this cluster.
    RecoveredAs(u64),
    /// No usable response. Holds the reason, for the operator.
    Silent(String),
}

/// Another member and its response.
#[derive(Clone, Debug)]
pub struct SurveyedMember {
    /// The member.
    pub member: MemberInfo,
    /// The member's response.
    pub says: PeerStatus,
}

/// The conclusion from the other members' responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumAssessment {
    /// There are no others.
    Alone,
    /// The responding members do not form a quorum, even with this member.
    Lost,
    /// The responding members form a quorum, alone or together with this member.
    HasQuorum {
        /// The quorum needs this member.
        with_this: bool,
    },
    /// The other members have removed this member.
    Removed,
    /// Another member has recovered the cluster, which has this id now.
    RecoveredAs(u64),
}

impl Survivor {
    /// Asks the other members at their peer URLs, all at once; takes some seconds at most.
    pub async fn ask_others(&self, config: &Config) -> Vec<SurveyedMember> {
        let dialer = config.dialer();
        let (cluster, own) = (self.identity.cluster_id, self.identity.member_id.0);
        let members = listed(&self.membership.stored, &self.database.members);
        let others = members.into_iter().filter(|member| member.id.0 != own);
        let asked = others.map(|member| async {
            let says = timeout(ANSWER_MAX, ask(&dialer, &member, cluster, own)).await;
            let silent = || PeerStatus::Silent("does not answer in time".to_owned());
            SurveyedMember { member, says: says.unwrap_or_else(|_| silent()) }
        });
        join_all(asked).await
    }

    /// Draws the conclusion from the other members' responses.
    pub fn situation(&self, others: &[SurveyedMember]) -> QuorumAssessment {
        judge(&self.membership.stored, self.identity.member_id.0, others)
    }
}

async fn ask(dialer: &Dialer, member: &MemberInfo, cluster: u64, own: u64) -> PeerStatus {
    let mut silence = "has no usable peer URL".to_owned();
    for address in member.peer_urls.iter().filter_map(|url| PeerAddress::parse(url)) {
        match discover_at(dialer, &address).await {
            Ok(found) => match weigh(&found, member.id.0, cluster, own) {
                PeerStatus::Silent(reason) => silence = reason,
                testimony => return testimony,
            },
            Err(error) if is_refusal(&error) => {
                if let Some(other) = other_cluster_at(dialer, &address, cluster).await
                    && other.history.replaces(cluster)
                {
                    return PeerStatus::RecoveredAs(other.cluster);
                }
                silence = format!("rejects this member: {error}");
            }
            Err(error) => silence = format!("does not answer: {error}"),
        }
    }
    PeerStatus::Silent(silence)
}

fn weigh(found: &Discovered, asked: u64, cluster: u64, own: u64) -> PeerStatus {
    if found.replaces(cluster) {
        return PeerStatus::RecoveredAs(found.cluster);
    }
    if found.cluster != cluster {
        return PeerStatus::Silent(format!("belongs to another cluster, {:x}", found.cluster));
    }
    if found.removed.contains(&own) {
        return PeerStatus::RemovedThisMember;
    }
    if found.members.is_empty() {
        return PeerStatus::Silent("is running without data".to_owned());
    }
    if let Some(other) = found.responder.map(|responder| responder.member)
        && other != asked
    {
        let reason = format!("is not at that address: member {other:x} answers there");
        return PeerStatus::Silent(reason);
    }
    PeerStatus::Runs
}

fn judge(membership: &StoredMembership, own: u64, others: &[SurveyedMember]) -> QuorumAssessment {
    if others.is_empty() {
        return QuorumAssessment::Alone;
    }
    for other in others {
        if let PeerStatus::RecoveredAs(cluster) = other.says {
            return QuorumAssessment::RecoveredAs(cluster);
        }
    }
    if others.iter().any(|other| other.says == PeerStatus::RemovedThisMember) {
        return QuorumAssessment::Removed;
    }
    let running = others.iter().filter(|other| other.says == PeerStatus::Runs);
    let mut running: BTreeSet<u64> = running.map(|other| other.member.id.0).collect();
    let voters = VoterSet::joint(membership.get_joint_config());
    let is_majority = |running: &BTreeSet<u64>| voters.is_quorum(|id| running.contains(*id));
    if is_majority(&running) {
        return QuorumAssessment::HasQuorum { with_this: false };
    }
    running.insert(own);
    // A survivor that forms a quorum by itself does not need a recovery either.
    if is_majority(&running) {
        QuorumAssessment::HasQuorum { with_this: true }
    } else {
        QuorumAssessment::Lost
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use store::MemberId;

    use super::*;
    use crate::model::lineage::Lineage;
    use crate::model::types::{Membership, Peer};

    /// Member 1 is the survivor; `says` are the others from 2 on: `r`uns, is `s`ilent.
    fn judged(voters: &[&[u64]], says: &str) -> QuorumAssessment {
        let nodes: BTreeMap<u64, Peer> =
            (1..=says.len() as u64 + 1).map(|id| (id, Peer::default())).collect();
        let voters = voters.iter().map(|ids| ids.iter().copied().collect()).collect();
        let membership = Membership::new(voters, nodes).unwrap();
        let others = (2..).zip(says.chars()).map(|(id, letter)| SurveyedMember {
            member: MemberInfo { id: MemberId(id), ..MemberInfo::default() },
            says: match letter {
                'r' => PeerStatus::Runs,
                'x' => PeerStatus::RemovedThisMember,
                'w' => PeerStatus::RecoveredAs(9),
                _ => PeerStatus::Silent(String::new()),
            },
        });
        judge(&StoredMembership::new(None, membership), 1, &others.collect::<Vec<_>>())
    }

    #[test]
    fn cluster_is_lost_when_the_responding_members_have_no_quorum() {
        let majority = |with_this| QuorumAssessment::HasQuorum { with_this };
        assert_eq!(judged(&[&[1]], ""), QuorumAssessment::Alone);
        assert_eq!(judged(&[&[1, 2, 3]], "ss"), QuorumAssessment::Lost);
        assert_eq!(judged(&[&[1, 2, 3]], "rs"), majority(true));
        assert_eq!(judged(&[&[1, 2, 3]], "rr"), majority(false));
        assert_eq!(judged(&[&[1, 2, 3, 4, 5]], "rsss"), QuorumAssessment::Lost);
        assert_eq!(judged(&[&[2, 3]], "rs"), QuorumAssessment::Lost, "the survivor has no vote");
        assert_eq!(judged(&[&[1]], "s"), majority(true), "a learner is down");
        assert_eq!(judged(&[&[1, 2, 3], &[1, 4, 5]], "rrss"), QuorumAssessment::Lost);
        assert_eq!(judged(&[&[1, 2, 3]], "rw"), QuorumAssessment::RecoveredAs(9));
        assert_eq!(judged(&[&[1, 2, 3]], "sx"), QuorumAssessment::Removed);
    }

    #[test]
    fn response_from_another_member_or_without_data_does_not_count() {
        let member =
            crate::peer::DiscoveredMember { id: 2, peer_urls: Vec::new(), is_pinned: true };
        let found = Discovered {
            cluster: 7,
            members: vec![member],
            removed: Vec::new(),
            responder: None,
            lineage: Lineage::default(),
            history: None,
        };
        let weighed = |found: &Discovered| weigh(found, 2, 7, 1);
        assert_eq!(weighed(&found), PeerStatus::Runs);
        let empty = Discovered { members: Vec::new(), ..found.clone() };
        let other = Discovered { cluster: 8, ..found.clone() };
        for silent in [empty, other.clone()] {
            assert!(matches!(weighed(&silent), PeerStatus::Silent(_)));
        }
        let gone = Discovered { removed: vec![1], ..found };
        assert_eq!(weighed(&gone), PeerStatus::RemovedThisMember);
        let successor_cluster =
            Discovered { lineage: Lineage::default().after(7, std::iter::empty()), ..other };
        assert_eq!(weighed(&successor_cluster), PeerStatus::RecoveredAs(8));
    }
}
