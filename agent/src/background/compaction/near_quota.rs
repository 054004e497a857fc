//! Runs quota compaction before writes have to wait for it, and clears the NOSPACE alarms that it has cured.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::AlarmType;
use api::etcdserverpb::alarm_request::AlarmAction;
use raft::VotingStatus;

use crate::member::Member;
use crate::member::admit::{quota, quota_compaction};

/// Delay before the next attempt, if this member could not compact.
const RETRY: Duration = Duration::from_secs(1);

/// Compacts whenever the store is near the quota, until the node stops.
pub async fn run(member: Arc<Member>) {
    let Some(start_bytes) = member.space.compaction.start_bytes() else { return };
    member.applied.set_near_quota_bytes(start_bytes);
    // Outlasts a failed attempt, whose compaction may have committed and cured an alarm all the same.
    let mut was_short_of_space = false;
    loop {
        if !was_short_of_space && !quota_compaction::is_due(&member.space, 0) {
            member.applied.near_quota.notified().await;
            continue;
        }
        if !may_compact(&member) {
            tokio::time::sleep(RETRY).await;
            continue;
        }
        was_short_of_space |= !has_space(&member);
        match compact_and_clear_alarms(&member, was_short_of_space).await {
            Ok(()) => was_short_of_space = false,
            Err(error) => {
                tracing::warn!(%error, "cannot compact history near the quota; retrying");
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// A corrupt member's usage says nothing about the cluster's history.
fn may_compact(member: &Member) -> bool {
    let is_voter = member.voting_status() == VotingStatus::Voter;
    is_voter && member.is_open() && member.has_leader() && !member.is_corrupt()
}

fn has_space(member: &Member) -> bool {
    member.space.quota.can_clear_alarm(member.store.read(|it| it.bytes_in_use()))
}

/// Also clears the alarms of other members: one that is down would otherwise keep the whole cluster from writing.
async fn compact_and_clear_alarms(member: &Member, was_short_of_space: bool) -> Result<(), Error> {
    quota_compaction::run(&member.space, 0).await?;
    if !was_short_of_space || !has_space(member) {
        return Ok(());
    }
    for alarm in member.store.read(|store| store.alarms()) {
        // The task in `quota_alarm` clears this member's own alarm.
        if alarm.alarm() == AlarmType::Nospace && alarm.member_id != member.id() {
            quota::propose_for(member, alarm.member_id, AlarmAction::Deactivate).await?;
        }
    }
    Ok(())
}
