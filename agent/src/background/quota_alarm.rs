//! Clears the NOSPACE alarm once usage is back below the quota threshold.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, AlarmType};

use crate::member::Member;
use crate::member::admit::quota;

/// Delay after a failed attempt to clear the alarm.
const RETRY: Duration = Duration::from_secs(1);

/// Clears this member's NOSPACE alarm whenever there is enough space again, until the node stops.
pub async fn run(member: Arc<Member>) {
    let own = AlarmMember { member_id: member.id(), alarm: AlarmType::Nospace.into() };
    let raised = || member.store.read(|store| store.alarms().contains(&own));
    warn_if_quota_exhausted(&member);
    // Also clear an alarm that this member raised before a restart.
    member.space.quota.set_full(raised());
    loop {
        member.applied.room.notified().await;
        let has_room = member.space.quota.can_clear_alarm(member.applied.bytes_in_use());
        if !(has_room && member.space.quota.is_full() && raised()) {
            continue;
        }
        match quota::propose(&member, AlarmAction::Deactivate).await {
            Ok(()) => {
                member.space.quota.set_full(false);
                tracing::info!(
                    "cleared the NOSPACE alarm: space is available and writes are accepted again"
                );
            }
            Err(error) => {
                tracing::warn!(%error, "cannot clear the NOSPACE alarm; retrying");
                tokio::time::sleep(RETRY).await;
                member.applied.room.notify_one();
            }
        }
    }
}

/// Warns at startup if the quota is already exhausted, rather than at the first write.
fn warn_if_quota_exhausted(member: &Member) {
    let (quota_bytes, in_use_bytes) = (member.space.quota.bytes(), member.applied.bytes_in_use());
    if member.space.quota.would_overflow(in_use_bytes, 1) {
        tracing::warn!(
            quota_bytes,
            in_use_bytes,
            "the database quota is exhausted and all writes will be rejected; raise --quota-backend-bytes \
             (the unit is bytes)"
        );
    }
}
