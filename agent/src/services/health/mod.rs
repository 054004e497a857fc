//! The service `grpc.health.v1.Health`: whether this member takes calls.
//!
//! As in etcd, the only known service is the empty name, meaning the whole member. It is serving while a write through
//! the member commits. The usual admission checks apply, so a learner rejects the request, as a load balancer should see.

mod watch;

use api::health::health_check_response::ServingStatus;
use api::health::{HealthCheckRequest, HealthCheckResponse, HealthListResponse};
use bytes::Bytes;
use tonic::Code;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

pub use self::watch::watch;
use crate::member::admit::readiness;
use crate::member::{Member, decode};

/// The member as a whole.
const MEMBER: &str = "";

/// Answers with the status of a service.
///
/// # Errors
/// `NotFound` for a service that is not known, with grpc-go's text.
pub async fn check(member: &Member, raw: Bytes) -> Result<Frame, Failure> {
    let request: HealthCheckRequest = decode(raw)?;
    match status(member, &request.service).await {
        Some(status) => Ok(Frame::encode(&HealthCheckResponse { status: status.into() })),
        None => Err(Failure::new(Code::NotFound, "unknown service")),
    }
}

/// Answers with the one service that is known.
pub async fn list(member: &Member) -> Frame {
    let status = status(member, MEMBER)
        .await
        .map(|status| (MEMBER.to_owned(), HealthCheckResponse { status: status.into() }));
    Frame::encode(&HealthListResponse { statuses: status.into_iter().collect() })
}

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
