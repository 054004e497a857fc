//! Delays a stop while the quorum depends on this member.

use std::time::Duration;

use health::{StopVerdict, VoterState, may_stop, quorum_size};
use tokio::time::{sleep, timeout};

use crate::member::Member;
use crate::member::status::health::{Survey, name_of};

const SURVEY_EVERY: Duration = Duration::from_secs(1);

/// Returns when the cluster can spare `member`, or after `limit`.
pub async fn wait(member: &Member, limit: Duration) {
    let until_spare = async {
        let mut has_logged = false;
        while let Some(voter) = awaited_voter(member).await {
            if !has_logged {
                tracing::warn!(
                    voter,
                    "the quorum depends on this member; serving for up to {limit:.0?} until that voter does"
                );
            }
            has_logged = true;
            sleep(SURVEY_EVERY).await;
        }
    };
    if timeout(limit, until_spare).await.is_err() {
        tracing::warn!(
            "the grace period is over; stopping although the quorum may depend on this member"
        );
    }
}

/// The name of a faulty voter because of which the stop of `member` would cost the quorum.
async fn awaited_voter(member: &Member) -> Option<String> {
    let survey = Survey::gather(member).await;
    let own_id = member.node.member_id();
    let voters = survey.members.iter().filter(|surveyed| surveyed.info.votes);
    let (own, others): (Vec<_>, Vec<_>) =
        voters.map(|voter| (voter.info.id, voter.state())).partition(|(id, _)| *id == own_id);
    let (_, own_state) = own.first()?;
    let reachable = 1 + others.iter().filter(|(_, state)| *state != VoterState::Absent).count();
    // The quorum is already lost, and the update may be its repair.
    if reachable < quorum_size(1 + others.len()) {
        return None;
    }
    match may_stop(*own_state, &others) {
        StopVerdict::LosesQuorum(id, _) => Some(name_of(&member.node.members(), id)),
        StopVerdict::Safe | StopVerdict::Interrupts | StopVerdict::OtherFault(..) => None,
    }
}
