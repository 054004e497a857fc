//! Lock: answered when the lock is held.

use api::v3lockpb::{LockRequest, LockResponse};
use bytes::Bytes;
use tonic::Code;

use super::SESSION_EXPIRED;
use crate::member::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency::{Queue, Waiter};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `LockRequest`. Cancelling it removes the waiter's key.
///
/// # Errors
/// `Unknown` with the text of whatever went wrong; "mutex: session is expired" when the key went
/// away while waiting.
pub async fn lock(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let LockRequest { name, lease } = decode(raw)?;
    let mut waiter =
        Waiter::enqueue(member, access, Queue::named(&name), lease, Bytes::new()).await?;
    let Some(header) = waiter.acquire(member, access).await? else {
        return Err(Failure::new(Code::Unknown, SESSION_EXPIRED));
    };
    let response = LockResponse { header: Some(header), key: waiter.key.clone() };
    waiter.keep();
    Ok(Frame::encode(&response))
}
