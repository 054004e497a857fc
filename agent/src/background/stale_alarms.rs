//! Clears the alarms of removed members.
//!
//! Normally a member clears its own alarm, or an operator does after repairing it. Neither happens for a
//! removed member, so its alarm would keep blocking writes; the leader clears it instead. As in etcd, an
//! alarm for an ID that never was a member stays until it is cleared manually.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::AlarmRequest;
use api::etcdserverpb::alarm_request::AlarmAction;
use store::{MemberId, Op};

use crate::member::Member;

/// How often the members are compared with the alarms, while there are any.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Clears stale alarms while this member leads, until the node stops. Sleeps while there are no alarms.
pub async fn run(member: Arc<Member>) {
    let mut alarms = member.applied.alarms.subscribe();
    while alarms.wait_for(|count| *count > 0).await.is_ok() {
        if member.node.status().is_leader {
            clear_alarm(&member).await;
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

async fn clear_alarm(member: &Member) {
    let alarms = member.store.read(|store| store.alarms());
    for alarm in alarms.iter().filter(|alarm| member.node.was_removed(MemberId(alarm.member_id))) {
        let request = AlarmRequest {
            action: AlarmAction::Deactivate.into(),
            member_id: alarm.member_id,
            alarm: alarm.alarm,
        };
        let member_id = format!("{:x}", alarm.member_id);
        match member.node.propose_op(Op::Alarm(request)).await {
            Ok(_) => tracing::info!(member_id, "cleared the alarm of a removed member"),
            Err(error) => tracing::debug!(%error, "cannot clear the alarm of a removed member"),
        }
    }
}
