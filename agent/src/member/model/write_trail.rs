//! What the commands of a request did to keys and leases.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{DeleteRangeRequest, TxnRequest, TxnResponse};
use bytes::Bytes;
use client::audit::KeyAction;
use parking_lot::Mutex;
use store::{LeaseId, Op, Reply, RevokedLease, Store};

use crate::member::model::audit_event::KEY_BYTES_MAX;
use crate::member::model::audit_event::{AuditClass, AuditEvent, KeyOperation};

/// The keys that are copied under the store's lock before one command revokes leases.
const PLANNED_KEYS_MAX: usize = 1024;

/// Collects the effects of a request's commands. A lock, for example, may grant a lease and then write a key.
#[derive(Debug, Default)]
pub struct WriteTrail {
    applied: Mutex<Option<AuditEvent>>,
    planned: Mutex<Option<AuditEvent>>,
}

impl WriteTrail {
    /// Notes the keys of a lease that the request is about to revoke, since its message does not name them.
    pub fn revoking(&self, store: &Store, leases: &[LeaseId]) {
        *self.planned.lock() = planned_revocations(store, leases).pop();
    }

    /// Notes a command that was applied. Takes the keys of revoked leases out of `reply`.
    pub fn applied(&self, op: &Op, reply: &mut Reply) {
        let mut event = self.applied.lock();
        let event = event.get_or_insert_with(|| AuditEvent {
            class: AuditClass::Write,
            ..AuditEvent::default()
        });
        let header = match (op, reply) {
            (Op::Put(put), Reply::Put(response)) => {
                event.add_keys(KeyAction::Put, put.key.clone(), Bytes::new());
                response.header
            }
            (Op::DeleteRange(delete), Reply::DeleteRange(response)) => {
                add_deletion(event, delete, response.deleted);
                response.header
            }
            (Op::Txn(txn), Reply::Txn(response)) => {
                add_txn(event, txn, response);
                response.header
            }
            (_, Reply::Deferred(deferred)) => match (op, deferred.outline()) {
                (Op::Put(put), Response::ResponsePut(response)) => {
                    event.add_keys(KeyAction::Put, put.key.clone(), Bytes::new());
                    response.header
                }
                (Op::DeleteRange(delete), Response::ResponseDeleteRange(response)) => {
                    add_deletion(event, delete, response.deleted);
                    response.header
                }
                (Op::Txn(txn), Response::ResponseTxn(response)) => {
                    add_txn(event, txn, response);
                    response.header
                }
                _ => None,
            },
            (_, Reply::LeaseGrant(response)) => {
                event.add_target("lease", format_args!("{:016x}", response.id));
                response.header
            }
            (_, Reply::LeaseRevoke(response, leases)) => {
                leases.iter_mut().for_each(|lease| add_revocation(event, lease));
                response.header
            }
            _ => None,
        };
        event.revision = header.map(|header| header.revision);
    }

    /// The effects so far, or else the revocation that may have been applied; `None` if there is neither.
    pub(crate) fn take(&self, is_outcome_unknown: bool) -> Option<AuditEvent> {
        let applied = self.applied.lock().take();
        if applied.is_some() {
            return applied;
        }
        let planned = self.planned.lock().take();
        if is_outcome_unknown { planned } else { None }
    }
}

/// Adds a lease, and moves the keys that were deleted with it to the event.
pub(crate) fn add_revocation(event: &mut AuditEvent, lease: &mut RevokedLease) {
    event.add_target("lease", format_args!("{:016x}", lease.id.0));
    event.revoked_keys.push(std::mem::take(&mut lease.keys));
}

/// One event for each lease, with its current keys, for a revocation whose outcome turns out to be unknown. Call it
/// before the proposal: afterwards the keys may be gone.
pub fn planned_revocations(store: &Store, leases: &[LeaseId]) -> Vec<AuditEvent> {
    let mut keys_left = PLANNED_KEYS_MAX;
    let plan = |&lease: &LeaseId| {
        let mut event = AuditEvent { class: AuditClass::Write, ..AuditEvent::default() };
        event.add_target("lease", format_args!("{:016x}", lease.0));
        let mut keys = store.lease_keys(lease);
        for key in keys.by_ref().take(keys_left) {
            // The extra byte makes the line mark the key as truncated.
            let kept = Bytes::copy_from_slice(&key[..key.len().min(KEY_BYTES_MAX + 1)]);
            event.add_keys(KeyAction::Delete, kept, Bytes::new());
        }
        keys_left -= event.keys.len();
        if keys.next().is_some() {
            event.has_unnamed_keys = true;
            event.add_target("more keys than", event.keys.len());
        }
        event
    };
    leases.iter().map(plan).collect()
}

fn add_deletion(event: &mut AuditEvent, request: &DeleteRangeRequest, deleted: i64) {
    let (key, range_end) = (request.key.clone(), request.range_end.clone());
    event.keys.push(KeyOperation {
        action: KeyAction::Delete,
        key,
        range_end,
        deleted: Some(deleted),
    });
}

/// Adds the operations of the branch that was taken.
fn add_txn(event: &mut AuditEvent, request: &TxnRequest, response: &TxnResponse) {
    let branch = if response.succeeded { &request.success } else { &request.failure };
    for (op, result) in branch.iter().zip(&response.responses) {
        match (&op.request, &result.response) {
            (Some(Request::RequestRange(range)), _) => {
                event.add_keys(KeyAction::Get, range.key.clone(), range.range_end.clone());
            }
            (Some(Request::RequestPut(put)), _) => {
                event.add_keys(KeyAction::Put, put.key.clone(), Bytes::new())
            }
            (
                Some(Request::RequestDeleteRange(delete)),
                Some(Response::ResponseDeleteRange(result)),
            ) => {
                add_deletion(event, delete, result.deleted);
            }
            (Some(Request::RequestTxn(nested)), Some(Response::ResponseTxn(result))) => {
                add_txn(event, nested, result)
            }
            _ => {}
        }
    }
}
