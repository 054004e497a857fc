//! The service `grpc.health.v1.Health`: whether this member takes calls.
//!
//! As in etcd, the only known service is the empty name, meaning the whole member. It is serving from
//! startup until the member stops; `/health` and `/readyz` report on the leader, alarms and the store. The
//! usual admission checks apply, so a learner rejects the request, as a load balancer should see.

mod check;
mod list;
mod watch;

use api::health::health_check_response::ServingStatus;

pub use self::check::check;
pub use self::list::list;
pub use self::watch::watch;
use crate::member::Member;

/// The member as a whole.
const MEMBER: &str = "";

/// The status of a service; `None` when it is not known.
fn status(member: &Member, service: &str) -> Option<ServingStatus> {
    let stopping = *member.stop.borrow();
    let status = if stopping { ServingStatus::NotServing } else { ServingStatus::Serving };
    (service == MEMBER).then_some(status)
}
