//! Unlock: deletes the key, which passes the lock to the next waiter.

use api::v3lockpb::{UnlockRequest, UnlockResponse};
use bytes::Bytes;

use crate::member::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles an `UnlockRequest`. Succeeds even if the key no longer exists.
///
/// # Errors
/// Those of a deletion, `Unknown` with their texts.
pub async fn unlock(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let UnlockRequest { key } = decode(raw)?;
    let deleted = concurrency::delete(member, access, key).await?;
    Ok(Frame::encode(&UnlockResponse { header: deleted.header }))
}
