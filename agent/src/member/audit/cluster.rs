//! Audit lines for changes that no client requested. The leader writes them.

use client::audit::KeyAction;
use store::v2::Action;
use store::{Change, Outcome, Reply};

use super::event::{AuditClass, AuditEvent};
use super::{AuditLog, applied};
use crate::member::request::{ClientIdentity, RequestResult};

impl AuditLog {
    /// Logs each lease that the leader has revoked because it expired, with the keys that were deleted.
    pub fn leases_expired(&self, outcome: &Outcome) {
        let Ok(Reply::LeaseRevoke(_, leases)) = outcome else { return };
        for lease in leases {
            let mut event = event(AuditClass::Write, Some(lease.revision));
            applied::add_revocation(&mut event, lease);
            self.write_own("LeaseExpire", event);
        }
    }

    /// Logs an expired v2 node, a member that has started, or a member that was removed. Ignores other changes.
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
