//! Acquires and renews an operator lock.

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{LeaseGrantRequest, PutRequest};
use bytes::Bytes;
use store::{Op, Reply};

use super::state::{LockState, end_lease};
use super::{LockError, key};
use crate::member::Member;
use crate::member::model::fault;
use crate::services::lease;

/// Maximum number of attempts when the lock changes concurrently.
const ATTEMPTS_MAX: usize = 3;

/// Takes a lock for the member called `holder`, or renews the one it has. `ttl_s` is raised to the
/// shortest lease this cluster keeps.
///
/// Polling for a lock that another member holds causes no writes.
///
/// # Errors
/// `Taken` while another member has it, and those of a proposal.
pub async fn take(member: &Member, name: &str, holder: &str, ttl_s: i64) -> Result<(), LockError> {
    let key = key(name);
    for _ in 0..ATTEMPTS_MAX {
        let state = LockState::read(member, &key).await?;
        state.check_holder(holder)?;
        let lease = grant(member, ttl_s).await?;
        match state.replace(member, &key, put(&key, holder, lease)).await {
            Ok(true) => {
                // The key belongs to the new lease now; the old one has nothing left.
                end_lease(member, state.lease).await;
                return Ok(());
            }
            Ok(false) => end_lease(member, lease).await,
            Err(error) => {
                // The put may have succeeded anyway; revoking the lease undoes it. Skip that on a renewal,
                // where it would cost the holder its lock.
                if state.holder.is_none() {
                    end_lease(member, lease).await;
                }
                return Err(error.into());
            }
        }
    }
    let text = format!("etcdserver: the lock {name} is contended; try again");
    Err(Error::Unavailable(text).into())
}

async fn grant(member: &Member, ttl_s: i64) -> Result<i64, Error> {
    let request = LeaseGrantRequest { ttl: ttl_s, id: 0 };
    let request = lease::settle(request, member.limits.lease_ttl_min_s)?;
    match member.node.propose_op(Op::LeaseGrant(request)).await? {
        Reply::LeaseGrant(granted) => Ok(granted.id),
        _ => Err(fault::mismatched_reply()),
    }
}

fn put(key: &Bytes, holder: &str, lease: i64) -> Request {
    let value = Bytes::copy_from_slice(holder.as_bytes());
    Request::RequestPut(PutRequest { key: key.clone(), value, lease, ..Default::default() })
}
