//! The service `grpc.health.v1.Health`: whether this member takes calls.
//!
//! As in etcd, the only known service is the empty name, meaning the whole member. It is serving while a write through
//! the member commits. The usual admission checks apply, so a learner rejects the request, as a load balancer should see.

mod check;
mod list;
mod watch;

use api::health::health_check_response::ServingStatus;

pub use self::check::check;
pub use self::list::list;
pub use self::watch::watch;
use crate::member::{Member, readiness};

/// The member as a whole.
const MEMBER: &str = "";

/// The status of a service; `None` when it is not known.
async fn status(member: &Member, service: &str) -> Option<ServingStatus> {
    if service != MEMBER {
        return None;
    }
    let is_ready = tokio::select! {
        biased;
        () = member.stopped() => false,
        outcome = readiness::check(member) => outcome.is_ok() && !member.is_corrupt(),
    };
    Some(if is_ready { ServingStatus::Serving } else { ServingStatus::NotServing })
}
