//! Reads an operator lock and updates it with compare-and-swap.

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{RangeRequest, RangeResponse, TxnRequest};
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, Op, Reply};

use super::LockError;
use crate::member::Member;
use crate::member::model::fault;
use crate::services::concurrency;

/// The state of a lock when it was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LockState {
    /// Member name; `None` when nobody has the lock.
    pub holder: Option<String>,
    /// Bound to the key; 0 for none.
    pub lease: i64,
    /// Revision of the key's last change; 0 when nobody has the lock.
    mod_revision: i64,
}

impl LockState {
    /// Reads the lock with a linearizable read.
    pub async fn read(member: &Member, key: &Bytes) -> Result<Self, Error> {
        member.node.read_index().await?;
        let request = RangeRequest { key: key.clone(), ..Default::default() };
        let (store, header) = (member.store.clone(), member.header());
        // The value may have to be read from disk.
        let encoded = host::task::spawn_blocking(move || store.range(&request, &header));
        let encoded = encoded.await.map_err(|_| Error::Stopped)?.map_err(fault::read)?;
        let found = RangeResponse::decode(encoded).map_err(|error| {
            Error::Internal(format!("etcdserver: cannot decode the lock's range response: {error}"))
        })?;
        Ok(found.kvs.into_iter().next().map_or_else(Self::default, |row| Self {
            holder: Some(String::from_utf8_lossy(&row.value).into_owned()),
            lease: row.lease,
            mod_revision: row.mod_revision,
        }))
    }

    /// Checks that the lock is free or held by `holder`.
    ///
    /// # Errors
    /// `Taken`.
    pub fn check_holder(&self, holder: &str) -> Result<(), LockError> {
        match self.holder.as_deref() {
            Some(other) if other != holder => Err(LockError::Taken { holder: other.to_owned() }),
            _ => Ok(()),
        }
    }

    /// Runs `action` if the key is unchanged since it was read. Returns whether it ran.
    pub async fn replace(
        &self,
        member: &Member,
        key: &Bytes,
        action: Request,
    ) -> Result<bool, Error> {
        let request = TxnRequest {
            compare: vec![concurrency::modified_at(key.clone(), self.mod_revision)],
            success: vec![concurrency::op(action)],
            failure: Vec::new(),
        };
        match member.node.propose_op(Op::Txn(request)).await? {
            Reply::Txn(response) => Ok(response.succeeded),
            _ => Err(fault::mismatched_reply()),
        }
    }
}

/// Revokes a lease that is no longer needed. Errors are only logged, because the lease expires anyway.
pub async fn end_lease(member: &Member, lease: i64) {
    if lease == 0 {
        return;
    }
    if let Err(error) = member.node.propose_op(Op::LeaseRevoke(vec![LeaseId(lease)])).await {
        tracing::debug!(%error, "cannot revoke an operator lock's lease; it will expire");
    }
}
