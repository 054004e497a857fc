//! Queries the other members to check whether they are lost. A missing response proves nothing, so an operator
//! makes the final decision.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::timeout;

use super::Survivor;
use crate::config::Config;
use crate::members::{MemberInfo, listed};
use crate::peer::{Dialer, Discovered, discover_at};
use crate::types::StoredMembership;
use crate::url::PeerAddress;

/// How long one member may take at all of its addresses.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// Another member's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Testimony {
    /// The member runs with data of this cluster.
    Runs,
    /// The member runs and reports that the surviving member was removed.
    HasRemovedThis,
    /// The member runs in the cluster with this ID, which was recovered from this cluster.
    WentOn(u64),
    /// No usable response. Holds the reason, for the operator.
    Silent(String),
}

/// Another member and its response.
#[derive(Clone, Debug)]
pub struct Other {
    /// The member.
    pub member: MemberInfo,
    /// The member's response.
    pub says: Testimony,
}

/// The conclusion from the other members' responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Situation {
    /// There are no others.
    Alone,
    /// The responding members do not form a quorum, even with this member.
    Lost,
    /// The responding members form a quorum, alone or together with this member.
    HasMajority {
        /// The quorum needs this member.
        with_this: bool,
    },
    /// The other members have removed this member.
    Removed,
    /// Another member has recovered the cluster, which has this id now.
    WentOn(u64),
}

impl Survivor {
    /// Asks the other members at their peer URLs, all at once; takes some seconds at most.
    pub async fn ask_others(&self, config: &Config) -> Vec<Other> {
        let dialer = config.dialer();
        let (cluster, own) = (self.identity.cluster_id, self.identity.member_id.0);
        let members = listed(&self.membership.stored, &self.database.members);
        let others = members.into_iter().filter(|member| member.id.0 != own);
        let asked = others.map(|member| async {
            let says = timeout(ANSWER_MAX, ask(&dialer, &member, cluster, own)).await;
            let silent = || Testimony::Silent("does not answer in time".to_owned());
            Other { member, says: says.unwrap_or_else(|_| silent()) }
        });
        join_all(asked).await
    }

    /// Draws the conclusion from the other members' responses.
    pub fn situation(&self, others: &[Other]) -> Situation {
        judge(&self.membership.stored, self.identity.member_id.0, others)
    }
}

async fn ask(dialer: &Dialer, member: &MemberInfo, cluster: u64, own: u64) -> Testimony {
    let mut silence = "has no usable peer URL".to_owned();
    for address in member.peer_urls.iter().filter_map(|url| PeerAddress::parse(url)) {
        match discover_at(dialer, &address).await {
            Ok(found) => match weigh(&found, member.id.0, cluster, own) {
                Testimony::Silent(reason) => silence = reason,
                testimony => return testimony,
            },
            Err(error) => silence = format!("does not answer: {error}"),
        }
    }
    Testimony::Silent(silence)
}

fn weigh(found: &Discovered, asked: u64, cluster: u64, own: u64) -> Testimony {
    if found.lineage.goes_on_for(cluster) {
        return Testimony::WentOn(found.cluster);
    }
    if found.cluster != cluster {
        return Testimony::Silent(format!("belongs to another cluster, {:x}", found.cluster));
    }
    if found.removed.contains(&own) {
        return Testimony::HasRemovedThis;
    }
    if found.members.is_empty() {
        return Testimony::Silent("is running without data".to_owned());
    }
    match found.speaker.map(|speaker| speaker.member) {
        Some(other) if other != asked => {
            Testimony::Silent(format!("is not at that address: member {other:x} answers there"))
        }
        _ => Testimony::Runs,
    }
}

fn judge(membership: &StoredMembership, own: u64, others: &[Other]) -> Situation {
    if others.is_empty() {
        return Situation::Alone;
    }
    for other in others {
        if let Testimony::WentOn(cluster) = other.says {
            return Situation::WentOn(cluster);
        }
    }
    if others.iter().any(|other| other.says == Testimony::HasRemovedThis) {
        return Situation::Removed;
    }
    let running = others.iter().filter(|other| other.says == Testimony::Runs);
    let mut running: BTreeSet<u64> = running.map(|other| other.member.id.0).collect();
    // A joint configuration needs a majority of both the old and the new voters.
    let is_majority = |running: &BTreeSet<u64>| {
        let decides =
            |voters: &BTreeSet<u64>| voters.intersection(running).count() > voters.len() / 2;
        membership.get_joint_config().iter().all(decides)
    };
    if is_majority(&running) {
        return Situation::HasMajority { with_this: false };
    }
    running.insert(own);
    // A survivor that forms a quorum by itself does not need a recovery either.
    match is_majority(&running) {
        true => Situation::HasMajority { with_this: true },
        false => Situation::Lost,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use store::MemberId;

    use super::*;
    use crate::machine::Lineage;
    use crate::types::{Membership, Peer};

    /// Member 1 is the survivor; `says` are the others from 2 on: `r`uns, is `s`ilent.
    fn judged(voters: &[&[u64]], says: &str) -> Situation {
        let nodes: BTreeMap<u64, Peer> =
            (1..=says.len() as u64 + 1).map(|id| (id, Peer::default())).collect();
        let voters = voters.iter().map(|ids| ids.iter().copied().collect()).collect();
        let membership = Membership::new(voters, nodes).unwrap();
        let others = (2..).zip(says.chars()).map(|(id, letter)| Other {
            member: MemberInfo { id: MemberId(id), ..MemberInfo::default() },
            says: match letter {
                'r' => Testimony::Runs,
                'x' => Testimony::HasRemovedThis,
                'w' => Testimony::WentOn(9),
                _ => Testimony::Silent(String::new()),
            },
        });
        judge(&StoredMembership::new(None, membership), 1, &others.collect::<Vec<_>>())
    }

    #[test]
    fn cluster_is_lost_when_the_responding_members_have_no_quorum() {
        let majority = |with_this| Situation::HasMajority { with_this };
        assert_eq!(judged(&[&[1]], ""), Situation::Alone);
        assert_eq!(judged(&[&[1, 2, 3]], "ss"), Situation::Lost);
        assert_eq!(judged(&[&[1, 2, 3]], "rs"), majority(true));
        assert_eq!(judged(&[&[1, 2, 3]], "rr"), majority(false));
        assert_eq!(judged(&[&[1, 2, 3, 4, 5]], "rsss"), Situation::Lost);
        assert_eq!(judged(&[&[2, 3]], "rs"), Situation::Lost, "the survivor has no vote");
        assert_eq!(judged(&[&[1]], "s"), majority(true), "a learner is down");
        assert_eq!(judged(&[&[1, 2, 3], &[1, 4, 5]], "rrss"), Situation::Lost);
        assert_eq!(judged(&[&[1, 2, 3]], "rw"), Situation::WentOn(9));
        assert_eq!(judged(&[&[1, 2, 3]], "sx"), Situation::Removed);
    }

    #[test]
    fn response_from_another_member_or_without_data_does_not_count() {
        let member =
            crate::peer::DiscoveredMember { id: 2, peer_urls: Vec::new(), is_pinned: true };
        let found = Discovered {
            cluster: 7,
            members: vec![member],
            removed: Vec::new(),
            speaker: None,
            lineage: Lineage::default(),
        };
        let weighed = |found: &Discovered| weigh(found, 2, 7, 1);
        assert_eq!(weighed(&found), Testimony::Runs);
        let empty = Discovered { members: Vec::new(), ..found.clone() };
        let other = Discovered { cluster: 8, ..found.clone() };
        for silent in [empty, other.clone()] {
            assert!(matches!(weighed(&silent), Testimony::Silent(_)));
        }
        let gone = Discovered { removed: vec![1], ..found };
        assert_eq!(weighed(&gone), Testimony::HasRemovedThis);
        let heir = Discovered { lineage: Lineage::default().after(7, std::iter::empty()), ..other };
        assert_eq!(weighed(&heir), Testimony::WentOn(8));
    }
}
