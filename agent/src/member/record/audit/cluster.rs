//! Audit lines for changes that no client requested. The member that proposes the change writes the line, or else the
//! leader.

use bytes::Bytes;
use client::audit::KeyAction;
use raft::{ClusterOrigin, Node};
use store::v2::Action;
use store::{AuthOp, Change, Op, Outcome, Reply};

use super::AuditLog;
use crate::member::model::audit_event::{AuditClass, AuditEvent};
use crate::member::model::identity::ClientIdentity;
use crate::member::model::result::RequestResult;
use crate::member::model::write_trail::{self, WriteTrail};

const LEASE_EXPIRE: &str = "LeaseExpire";

impl AuditLog {
    /// Logs each lease that the leader has revoked because it expired, and takes the deleted keys out of `outcome`. If
    /// the outcome is unknown, logs `planned`, the result of [`write_trail::planned_revocations`].
    pub fn leases_expired(&self, planned: Vec<AuditEvent>, outcome: &mut Outcome) {
        let client = ClientIdentity::cluster();
        if let Ok(Reply::LeaseRevoke(_, leases)) = outcome {
            let events = leases.iter_mut().map(|lease| {
                let mut event = event(AuditClass::Write, Some(lease.revision));
                write_trail::add_revocation(&mut event, lease);
                event
            });
            self.write_applied(&client, LEASE_EXPIRE, events.collect::<Vec<_>>());
            return;
        }
        let result = RequestResult::of_command(&*outcome);
        if result.is_outcome_unknown() {
            for event in planned {
                self.write(&client, LEASE_EXPIRE, event, result);
            }
        }
    }

    /// Logs the command that removes `key` after a lock or campaign request has failed or was canceled.
    pub fn waiter_removed(&self, key: Bytes, removal: &Op, outcome: &mut Outcome) {
        let trail = WriteTrail::default();
        if let Ok(reply) = outcome {
            trail.applied(removal, reply);
        }
        let event = trail.take(false).unwrap_or_else(|| {
            let mut event = event(AuditClass::Write, None);
            event.add_keys(KeyAction::Delete, key, Bytes::new());
            event
        });
        let result = RequestResult::of_command(&*outcome);
        self.write(&ClientIdentity::cluster(), "LockCleanup", event, result);
    }

    /// Logs a change that `ETCD_ROOT_PASSWORD` has caused, unless it was rejected.
    pub fn root_bootstrapped(&self, change: &AuthOp, outcome: &Outcome) {
        let result = RequestResult::of_command(outcome);
        if result.is_ok() || result.is_outcome_unknown() {
            let mut event = event(AuditClass::Administration, None);
            event.add_auth_change(change);
            self.write(&ClientIdentity::cluster(), "RootPasswordBootstrap", event, result);
        }
    }

    /// Logs that `node` has started for the first time on restored, recovered or imported data. The line concerns every
    /// key, so a search for a key that has vanished shows it.
    pub fn data_replaced(&self, node: &Node, is_imported: bool) {
        let operation = match node.origin() {
            _ if is_imported => "ClusterImported",
            Some(ClusterOrigin::Restored) => "ClusterRestored",
            Some(ClusterOrigin::Recovered) => "ClusterRecovered",
            None => return,
        };
        let mut event = event(AuditClass::Administration, Some(node.store().current_revision()));
        event.add_target("cluster", format_args!("{:x}", node.cluster_id()));
        event.add_keys(KeyAction::Put, Bytes::from_static(&[0]), Bytes::from_static(&[0]));
        self.write_own(operation, event);
    }

    /// Logs an expired v2 node, a raised or cleared alarm, and a member that has started or was removed. Ignores other
    /// changes.
    pub fn changed(&self, change: &Change) {
        match change {
            Change::V2(applied) if applied.event.action == Action::Expire => {
                let mut event =
                    event(AuditClass::Write, i64::try_from(applied.event.index().0).ok());
                event.add_path(KeyAction::Delete, &applied.event.path, applied.removed.len() > 1);
                self.write_own("V2Expire", event);
            }
            Change::MemberAttributes(attributes) => {
                let mut event = event(AuditClass::Administration, None);
                event.add_target("member", format_args!("{:x}", attributes.member.0));
                event.add_target("name", &attributes.name);
                self.write_own("MemberStarted", event);
            }
            Change::MemberRemoved(member) => {
                let mut event = event(AuditClass::Administration, None);
                event.add_target("member", format_args!("{:x}", member.0));
                self.write_own("MemberRemoved", event);
            }
            Change::AlarmRaised(alarm) | Change::AlarmCleared(alarm) => {
                let mut event = event(AuditClass::Administration, None);
                event.add_target("alarm", alarm.alarm().as_str_name());
                event.add_target("member", format_args!("{:x}", alarm.member_id));
                let is_raised = matches!(change, Change::AlarmRaised(_));
                self.write_own(if is_raised { "AlarmRaised" } else { "AlarmCleared" }, event);
            }
            _ => {}
        }
    }

    fn write_own(&self, operation: &str, event: AuditEvent) {
        self.write(&ClientIdentity::cluster(), operation, event, RequestResult::OK);
    }
}

fn event(class: AuditClass, revision: Option<i64>) -> AuditEvent {
    AuditEvent { class, revision, ..AuditEvent::default() }
}
