//! Collects the facts of a [`RecoveryPlan`] on a running member.

use std::io;
use std::time::Duration;

use futures::future::join_all;
use storage::LogPosition;
use store::MemberId;
use tokio::time::timeout;

use super::plan::{MemberCondition, RecoveryPlan};
use crate::consensus::Shared;
use crate::model::member_info::{MemberInfo, listed};
use crate::model::url::PeerAddress;
use crate::peer::{Discovered, DiskState, Presence, survey};

/// How long one address may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// What answered at one address, or why nothing did.
type Response = Result<(Discovered, Option<Presence>), SurveyError>;

#[derive(Debug, thiserror::Error)]
enum SurveyError {
    #[error("timed out")]
    TimedOut,
    #[error(transparent)]
    Connection(io::Error),
}

impl Shared {
    /// See [`crate::Node::recovery_plan`].
    pub(crate) async fn recovery_plan(&self) -> RecoveryPlan {
        let (local, membership) = (&self.local, self.membership());
        let own = MemberId(local.member);
        let mut members = listed(&membership, &local.machine.store.read(|store| store.members()));
        let others = members.iter().filter(|member| member.id != own);
        let addresses = others
            .flat_map(|other| local.addresses(other.id.0).into_iter().map(|at| (other.id, at)));
        let responses =
            join_all(addresses.map(async |(id, at)| (id, self.survey_at(&at).await))).await;

        // Members may have swapped addresses, or have joined without this member hearing of it.
        let running: Vec<_> =
            responses.iter().filter_map(|(_, response)| self.running(response)).collect();
        for (member, _) in &running {
            if members.iter().all(|known| known.id != member.id) {
                members.push(member.clone());
            }
        }
        members.sort_by_key(|member| member.id);
        let condition = |id: MemberId| {
            if id == own {
                return self.own_condition();
            }
            if let Some((_, condition)) = running.iter().find(|(member, _)| member.id == id) {
                return condition.clone();
            }
            let at_address = responses.iter().filter(|(asked, _)| *asked == id);
            match at_address.min_by_key(|(_, response)| response.is_err()) {
                Some((_, response)) => not_running(response, local.cluster),
                None => MemberCondition::Unreachable("no usable peer URL".to_owned()),
            }
        };
        let conditions: Vec<_> = members.iter().map(|member| condition(member.id)).collect();
        let (members, voters) =
            (members.into_iter().zip(conditions).collect(), membership.get_joint_config().clone());
        RecoveryPlan { cluster: local.cluster, own, members, voters }
    }

    async fn survey_at(&self, address: &PeerAddress) -> Response {
        let response = timeout(ANSWER_TIMEOUT, survey(&self.local.dialer, address, None)).await;
        response.map_err(|_| SurveyError::TimedOut)?.map_err(SurveyError::Connection)
    }

    fn own_condition(&self) -> MemberCondition {
        of_running(Some(&self.presence()))
    }

    /// The member behind a response, if it runs with data of this cluster.
    fn running(&self, response: &Response) -> Option<(MemberInfo, MemberCondition)> {
        let (found, presence) = response.as_ref().ok()?;
        let id = found.responder?.member;
        let is_member = found.cluster == self.local.cluster
            && !found.members.is_empty()
            && !self.local.machine.is_removed(id);
        if !is_member {
            return None;
        }
        let reported = of_running(presence.as_ref());
        let is_leaderless = matches!(reported, MemberCondition::Running(_));
        let condition = if found.removed.contains(&self.local.member) {
            MemberCondition::RemovedThis
        } else if is_leaderless && self.local.forks.is_forked_from(id) {
            MemberCondition::Forked
        } else {
            reported
        };
        let agent = presence.as_ref().map(|presence| presence.agent.clone()).unwrap_or_default();
        let (name, peer_urls) = (agent.name, agent.peer_urls);
        let member = MemberInfo { id: MemberId(id), name, peer_urls, ..MemberInfo::default() };
        Some((member, condition))
    }
}

fn position((term, index): (u64, u64)) -> LogPosition {
    LogPosition { term, index }
}

fn of_running(presence: Option<&Presence>) -> MemberCondition {
    match presence.map(|presence| &presence.holding) {
        Some(DiskState::Running(running)) if running.has_quorum => MemberCondition::HasQuorum,
        Some(DiskState::Running(running)) => MemberCondition::Running(running.last.map(position)),
        _ => MemberCondition::Running(None),
    }
}

/// The condition of a member that did not identify itself as running, from the response at its address.
fn not_running(response: &Response, cluster: u64) -> MemberCondition {
    let (found, presence) = match response {
        Ok(response) => response,
        Err(error) => return MemberCondition::Unreachable(error.to_string()),
    };
    if found.replaces(cluster) {
        return MemberCondition::Recovered(found.cluster);
    }
    // An empty process reports cluster 0.
    if ![0, cluster].contains(&found.cluster) {
        return MemberCondition::Unreachable(format!(
            "cluster {:x} uses its address",
            found.cluster
        ));
    }
    match presence.as_ref().map(|presence| &presence.holding) {
        Some(DiskState::Starting) => MemberCondition::Starting,
        Some(DiskState::RolledBack { last }) => MemberCondition::RolledBack(position(*last)),
        Some(DiskState::Corrupt) => MemberCondition::NoData("its data is corrupt"),
        Some(DiskState::Retired) => MemberCondition::NoData("its data belongs to a removed member"),
        _ if found.members.is_empty() => MemberCondition::NoData("its data directory is empty"),
        _ => MemberCondition::Unreachable("another member uses its address".to_owned()),
    }
}
