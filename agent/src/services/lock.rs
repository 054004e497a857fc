//! The Lock service: mutual exclusion for clients that cannot run the recipe themselves.

use api::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use bytes::Bytes;
use tonic::Code;

use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency::{self, Queue, Waiter};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// The key went away while its holder waited (the Go client's text).
const SESSION_EXPIRED: &str = "mutex: session is expired";

/// Handles a `LockRequest`, and responds when the lock is held. Cancelling it removes the waiter's key.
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

/// Handles an `UnlockRequest`: deletes the key, which passes the lock to the next waiter. Succeeds even if the key no
/// longer exists.
///
/// # Errors
/// Those of a deletion, `Unknown` with their texts.
pub async fn unlock(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let UnlockRequest { key } = decode(raw)?;
    let deleted = concurrency::delete(member, access, key).await?;
    Ok(Frame::encode(&UnlockResponse { header: deleted.header }))
}
