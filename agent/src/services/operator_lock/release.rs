//! Releases an operator lock.

use api::Error;
use api::etcdserverpb::DeleteRangeRequest;
use api::etcdserverpb::request_op::Request;

use super::state::{LockState, end_lease};
use super::{LockError, key};
use crate::member::Member;

/// Maximum number of attempts when the lock changes concurrently.
const ATTEMPTS_MAX: usize = 3;

/// Releases a lock held by the member named `holder`. Releasing a free lock succeeds, so retries are safe.
///
/// # Errors
/// `Taken` when another member has it, and those of a proposal.
pub async fn release(member: &Member, name: &str, holder: &str) -> Result<(), LockError> {
    let key = key(name);
    for _ in 0..ATTEMPTS_MAX {
        let state = LockState::read(member, &key).await?;
        state.check_holder(holder)?;
        if state.holder.is_none() {
            return Ok(());
        }
        let delete = DeleteRangeRequest { key: key.clone(), ..Default::default() };
        if state.replace(member, &key, Request::RequestDeleteRange(delete)).await? {
            end_lease(member, state.lease).await;
            return Ok(());
        }
    }
    let text = format!("etcdserver: the lock {name} is being renewed; try again");
    Err(Error::Unavailable(text).into())
}
