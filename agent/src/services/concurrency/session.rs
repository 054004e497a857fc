//! The lease a waiter's key is bound to.

use super::requests;
use crate::member::Member;
use crate::member::identify::auth::Access;
use transport::rpc::status::Failure;

/// TTL of the lease granted for a client that supplies none, as in etcd. Only the client renews it, taking
/// the lease ID from the key name.
pub const SESSION_TTL_S: i64 = 60;

/// Returns `lease`, or a newly granted lease if it is 0, and whether a lease was granted.
///
/// # Errors
/// Those of a lease grant, with code `Unknown`.
pub async fn session(member: &Member, access: &Access, lease: i64) -> Result<(i64, bool), Failure> {
    if lease != 0 {
        return Ok((lease, false));
    }
    let granted = requests::grant(member, access, SESSION_TTL_S).await?;
    Ok((granted.id, true))
}
