//! Keeps a member with a CORRUPT alarm from being the leader.
//!
//! Its raft log is intact and may be the only one with all acknowledged writes, in which case no other
//! member can win an election. So it campaigns once there has been no leader for a while, and transfers
//! leadership as soon as it wins.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::{AlarmMember, AlarmType};
use store::MemberId;

use crate::member::Member;

/// Delay after a failed leadership transfer.
const RETRY: Duration = Duration::from_secs(5);

/// How long the cluster must be without a leader before the corrupt member campaigns.
const CAMPAIGN_AFTER: Duration = Duration::from_secs(5);

/// The operator wait of a fenced leader that finds no successor. It sends no snapshots, so a follower that needs
/// one cannot become that successor.
const CORRUPT_LEADER: &str = "corrupt_leader";
const CORRUPT_LEADER_MESSAGE: &str = "this member's data is corrupt (alarm CORRUPT) and no other member is up to date \
    enough to take over leadership; start the members that are down, or restore a backup";

/// Keeps a fenced member from leading, until the node stops. Admission checks reject its client requests.
pub async fn run(member: Arc<Member>) {
    let mut leadership = member.node.leadership();
    let mut alarms = member.applied.alarms.subscribe();
    let mut is_needed = false;
    loop {
        alarms.mark_unchanged();
        let is_fenced = is_fenced(&member);
        let current = *leadership.borrow_and_update();
        member.node.stand_for_election(!is_fenced || is_needed);
        if is_fenced && current.is_self {
            match member.node.resign(&[]).await {
                Ok(()) => tracing::warn!("transferred leadership because this member is corrupt"),
                Err(error) => {
                    tracing::debug!(%error, "cannot transfer leadership; trying again");
                    member.node.waits().report(CORRUPT_LEADER, CORRUPT_LEADER_MESSAGE);
                    tokio::time::sleep(RETRY).await;
                    continue;
                }
            }
        }
        member.node.waits().clear(CORRUPT_LEADER);
        let waits = is_fenced && current.leader.is_none() && !is_needed;
        is_needed = false;
        tokio::select! {
            ended = alarms.changed() => if ended.is_err() { return },
            ended = leadership.changed() => if ended.is_err() { return },
            () = tokio::time::sleep(CAMPAIGN_AFTER), if waits => {
                tracing::warn!("this member is corrupt but campaigns because no other member was elected leader");
                is_needed = true;
            }
        }
    }
}

/// Whether an alarm CORRUPT names this member.
fn is_fenced(member: &Member) -> bool {
    let MemberId(own) = member.node.member_id();
    let is_own =
        |alarm: &AlarmMember| alarm.alarm == AlarmType::Corrupt as i32 && alarm.member_id == own;
    member.store.read(|store| store.alarms()).iter().any(is_own)
}
