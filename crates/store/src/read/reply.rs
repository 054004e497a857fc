//! The replies to commands and read-only transactions.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::{
    AlarmResponse, CompactionResponse, DeleteRangeResponse, LeaseGrantResponse,
    LeaseRevokeResponse, PutResponse, ResponseHeader, TxnResponse,
};

use crate::model::v2;
use crate::read::response::Deferred;
use crate::state::lease::RevokedLease;

/// The result of applying a command. Headers carry only the revision; the request handler fills in the rest.
pub type Outcome = Result<Reply, Error>;

/// The response to an applied command.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The reply to [`Op::Put`](crate::Op::Put).
    Put(PutResponse),
    /// The reply to [`Op::DeleteRange`](crate::Op::DeleteRange).
    DeleteRange(DeleteRangeResponse),
    /// The reply to [`Op::Txn`](crate::Op::Txn).
    Txn(TxnResponse),
    /// To a put, deletion or transaction whose response is too large to build while applying.
    Deferred(Box<Deferred>),
    /// The reply to [`Op::Compact`](crate::Op::Compact). The compaction is only logical so far; rows are removed later.
    Compact(CompactionResponse),
    /// The reply to [`Op::LeaseGrant`](crate::Op::LeaseGrant).
    LeaseGrant(LeaseGrantResponse),
    /// The reply to [`Op::LeaseRevoke`](crate::Op::LeaseRevoke), with the leases that still existed.
    LeaseRevoke(LeaseRevokeResponse, Vec<RevokedLease>),
    /// The reply to [`Op::Alarm`](crate::Op::Alarm): the alarms asked for, or the one raised or cleared.
    Alarm(AlarmResponse),
    /// The reply to [`Op::Auth`](crate::Op::Auth).
    Auth(AuthReply),
    /// The reply to [`Op::V2`](crate::Op::V2): the resulting event, or the v2 error.
    V2(Result<Arc<v2::Event>, v2::Error>),
    /// The reply to internal commands, which return no data.
    Empty,
}

/// The response to an operation on users and roles.
#[derive(Clone, Debug, PartialEq)]
pub struct AuthReply {
    /// The response header, the only field in most of etcd's auth responses.
    pub header: Option<ResponseHeader>,
    /// The auth revision after the operation.
    pub auth_revision: u64,
}

/// A header with only the revision set. The request handler fills in the rest.
pub(crate) fn header(revision: i64) -> Option<ResponseHeader> {
    Some(ResponseHeader { revision, ..Default::default() })
}
