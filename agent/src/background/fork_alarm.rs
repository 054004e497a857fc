//! Raises a CORRUPT alarm, on the leader, for each member whose history has forked from the leader's.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType};
use store::{MemberId, Op};

use crate::member::Member;

/// How often the alarms are checked while a fork lasts: leadership may move here, or an operator may clear them.
const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Runs until the node stops; sleeps while there is no fork.
pub async fn run(member: Arc<Member>) {
    let mut forks = member.node.forks();
    loop {
        let status = forks.borrow_and_update().clone();
        for peer in status.peers.keys() {
            raise(&member, *peer).await;
        }
        tokio::select! {
            ended = forks.changed() => if ended.is_err() { return },
            () = tokio::time::sleep(CHECK_EVERY), if !status.peers.is_empty() => {}
        }
    }
}

async fn raise(member: &Member, peer: MemberId) {
    let alarm = AlarmMember { member_id: peer.0, alarm: AlarmType::Corrupt.into() };
    let is_due = member.node.leads_undisputed()
        && member.node.members().iter().any(|it| it.id == peer)
        && !member.store.read(|store| store.alarms().contains(&alarm));
    if !is_due {
        return;
    }
    let action = AlarmAction::Activate.into();
    let request = AlarmRequest { action, member_id: alarm.member_id, alarm: alarm.alarm };
    if let Err(error) = member.node.propose_op(Op::Alarm(request)).await {
        tracing::debug!(%peer, %error, "cannot raise the alarm for a forked member; will retry");
    }
}
