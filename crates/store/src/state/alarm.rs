//! Active alarms and the operations they block.

use std::collections::BTreeSet;

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{AlarmMember, AlarmType, RequestOp, TxnRequest};

use crate::model::command::Op;

/// The member ID of an alarm that applies to the whole cluster.
pub const WHOLE_CLUSTER: u64 = 0;

/// Whether the alarm type can be raised. `NONE` cannot: it only selects all alarms in a query.
pub(crate) fn is_raisable(alarm: i32) -> bool {
    matches!(AlarmType::try_from(alarm), Ok(AlarmType::Nospace | AlarmType::Corrupt))
}

/// The active alarms, ordered by type and member ID.
#[derive(Default)]
pub(crate) struct Alarms {
    raised: BTreeSet<(i32, u64)>,
}

impl Alarms {
    /// Raises an alarm. Returns `true` if it was not active before.
    pub fn raise(&mut self, alarm: AlarmMember) -> bool {
        self.raised.insert((alarm.alarm, alarm.member_id))
    }

    /// Clears an alarm. Returns `true` if it was active.
    pub fn clear(&mut self, alarm: AlarmMember) -> bool {
        self.raised.remove(&(alarm.alarm, alarm.member_id))
    }

    /// The alarms of one type, or all for `AlarmType::None`, by type and member.
    pub fn list(&self, of_type: i32) -> Vec<AlarmMember> {
        self.raised
            .iter()
            .filter(|(alarm, _)| of_type == AlarmType::None as i32 || *alarm == of_type)
            .map(|&(alarm, member_id)| AlarmMember { member_id, alarm })
            .collect()
    }

    /// Whether CORRUPT is raised for the whole cluster, so that no member's data is known to be right. A member with
    /// its own CORRUPT alarm rejects its clients itself (decision 0010) and keeps applying the log.
    fn is_cluster_corrupt(&self) -> bool {
        self.raised.contains(&(AlarmType::Corrupt as i32, WHOLE_CLUSTER))
    }

    fn stands(&self, of_type: AlarmType) -> bool {
        self.raised.iter().any(|(alarm, _)| *alarm == of_type as i32)
    }

    /// Rejects key and lease operations under a cluster-wide CORRUPT alarm, and operations that add data under NOSPACE.
    pub fn check(&self, op: &Op) -> Result<(), Error> {
        if self.raised.is_empty() {
            return Ok(());
        }
        let on_keys_or_leases = !matches!(
            op,
            Op::Alarm(_)
                | Op::MemberAttributes(_)
                | Op::ClusterVersion(_)
                | Op::MembershipRecord(_)
                | Op::Downgrade(_)
                | Op::LeaseCheckpoint(_)
                | Op::Auth(_)
                | Op::Limit(_)
        );
        if on_keys_or_leases {
            self.check_read()?;
        }
        if takes_space(op) && self.stands(AlarmType::Nospace) {
            return Err(Error::NoSpace);
        }
        Ok(())
    }

    /// Refuses reads when the cluster is corrupt.
    pub fn check_read(&self) -> Result<(), Error> {
        if !self.raised.is_empty() && self.is_cluster_corrupt() {
            return Err(Error::Corrupt);
        }
        Ok(())
    }
}

fn takes_space(op: &Op) -> bool {
    match op {
        Op::Put(_) | Op::LeaseGrant(_) => true,
        Op::Txn(txn) => contains_put(txn),
        Op::V2(request) => request.write.takes_space(),
        _ => false,
    }
}

fn contains_put(txn: &TxnRequest) -> bool {
    let is_put = |op: &RequestOp| match &op.request {
        Some(Request::RequestPut(_)) => true,
        Some(Request::RequestTxn(nested)) => contains_put(nested),
        _ => false,
    };
    txn.success.iter().chain(&txn.failure).any(is_put)
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{CompactionRequest, DeleteRangeRequest, PutRequest};

    use super::*;
    use crate::model::auth::AuthOp;
    use crate::model::v2;

    fn alarm(member_id: u64, alarm: AlarmType) -> AlarmMember {
        AlarmMember { member_id, alarm: alarm as i32 }
    }

    fn put_in_the_failure_branch_of_a_nested_txn() -> Op {
        let put = RequestOp { request: Some(Request::RequestPut(PutRequest::default())) };
        let nested = TxnRequest { failure: vec![put], ..Default::default() };
        let nested = RequestOp { request: Some(Request::RequestTxn(nested)) };
        Op::Txn(TxnRequest { success: vec![nested], ..Default::default() })
    }

    fn v2_write(write: v2::Write) -> Op {
        Op::V2(v2::Request { at: v2::UnixNanos(1), write })
    }

    #[test]
    fn nospace_alarm_rejects_only_requests_that_use_space() {
        let mut alarms = Alarms::default();
        assert!(alarms.raise(alarm(7, AlarmType::Nospace)));
        assert!(!alarms.raise(alarm(7, AlarmType::Nospace)));
        for op in [
            Op::Put(PutRequest::default()),
            put_in_the_failure_branch_of_a_nested_txn(),
            Op::LeaseGrant(Default::default()),
            v2_write(v2::Write::Set(v2::Path::root().child("a"), v2::New::default())),
        ] {
            assert_eq!(alarms.check(&op), Err(Error::NoSpace));
        }
        for op in [
            Op::DeleteRange(DeleteRangeRequest::default()),
            Op::Txn(TxnRequest::default()),
            Op::Compact(CompactionRequest::default()),
            Op::LeaseRevoke(vec![]),
            Op::Auth(AuthOp::RoleAdd { name: "r".to_owned() }),
            v2_write(v2::Write::Delete(v2::Path::root().child("a"), v2::DeleteScope::File)),
            v2_write(v2::Write::Expire(1)),
        ] {
            assert_eq!(alarms.check(&op), Ok(()));
        }
        assert!(alarms.clear(alarm(7, AlarmType::Nospace)));
        assert!(!alarms.clear(alarm(7, AlarmType::Nospace)));
        assert_eq!(alarms.check(&Op::Put(PutRequest::default())), Ok(()));
    }

    #[test]
    fn cluster_wide_corrupt_alarm_rejects_everything_but_alarm_requests() {
        let mut alarms = Alarms::default();
        alarms.raise(alarm(WHOLE_CLUSTER, AlarmType::Corrupt));
        assert_eq!(alarms.check_read(), Err(Error::Corrupt));
        assert_eq!(alarms.check(&Op::LeaseRevoke(vec![])), Err(Error::Corrupt));
        assert_eq!(alarms.check(&Op::Alarm(Default::default())), Ok(()));
        assert_eq!(alarms.check(&Op::Auth(AuthOp::Disable)), Ok(()));
    }

    #[test]
    fn corrupt_alarm_for_one_member_does_not_stop_the_others() {
        let mut alarms = Alarms::default();
        alarms.raise(alarm(7, AlarmType::Corrupt));
        assert_eq!(alarms.check_read(), Ok(()));
        assert_eq!(alarms.check(&Op::Put(PutRequest::default())), Ok(()));
    }

    #[test]
    fn alarms_are_listed_by_type_and_member() {
        let mut alarms = Alarms::default();
        let (a, b) = (alarm(9, AlarmType::Nospace), alarm(1, AlarmType::Corrupt));
        alarms.raise(b);
        alarms.raise(a);
        assert_eq!(alarms.list(AlarmType::None as i32), [a, b]);
        assert_eq!(alarms.list(AlarmType::Corrupt as i32), [b]);
    }
}
