//! What the commands of a request did to keys and leases.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{DeleteRangeRequest, TxnRequest, TxnResponse};
use bytes::Bytes;
use client::audit::KeyAction;
use parking_lot::Mutex;
use store::{Op, Reply, RevokedLease};

use super::event::{AuditClass, AuditEvent, KeyOperation};

/// Collects the effects of a request's commands. A lock, for example, may grant a lease and then write a key.
#[derive(Debug, Default)]
pub struct WriteTrail(Mutex<Option<AuditEvent>>);

impl WriteTrail {
    /// Notes a command that was applied.
    pub fn applied(&self, op: &Op, reply: &Reply) {
        let mut event = self.0.lock();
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
                leases.iter().for_each(|lease| add_revocation(event, lease));
                response.header
            }
            _ => None,
        };
        event.revision = header.map(|header| header.revision);
    }

    /// The effects so far; `None` if no command was applied.
    pub(super) fn take(&self) -> Option<AuditEvent> {
        self.0.lock().take()
    }
}

/// Adds a lease and the keys that were deleted with it.
pub(super) fn add_revocation(event: &mut AuditEvent, lease: &RevokedLease) {
    event.add_target("lease", format_args!("{:016x}", lease.id.0));
    event.keys.extend(lease.keys.iter().map(|key| KeyOperation {
        action: KeyAction::Delete,
        key: Bytes::copy_from_slice(key),
        range_end: Bytes::new(),
        deleted: Some(1),
    }));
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
