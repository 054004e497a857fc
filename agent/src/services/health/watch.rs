//! Health/Watch: the status now and when it changes.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use api::health::health_check_response::ServingStatus;
use api::health::{HealthCheckRequest, HealthCheckResponse};
use futures::stream::try_unfold;

use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::read_message;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Frames, frames};
use transport::rpc::status::Failure;

/// The pause between two checks for an open stream.
const CHECK_PAUSE: Duration = Duration::from_secs(2);

/// Opens a stream of statuses. When the member stops, it sends the final status and ends with
/// `Unavailable`.
///
/// # Errors
/// Those of reading the request.
pub async fn watch(member: &Arc<Member>, mut body: RequestBody) -> Result<Frames, Failure> {
    let raw = read_message::read(&mut body, member.limits.message_bytes_max()).await?;
    let HealthCheckRequest { service } = decode(raw)?;
    let stream = Stream { member: member.clone(), service, sent: None };
    Ok(frames(try_unfold(stream, Stream::next)))
}

/// A stream in progress.
struct Stream {
    member: Arc<Member>,
    service: String,
    /// The status sent last.
    sent: Option<ServingStatus>,
}

impl Stream {
    async fn next(mut self) -> Result<Option<(Frame, Self)>, Failure> {
        loop {
            let has_stopped = *self.member.stop.borrow();
            let status = super::status(&self.member, &self.service).await;
            let status = status.unwrap_or(ServingStatus::ServiceUnknown);
            if self.sent.replace(status) != Some(status) {
                let response = HealthCheckResponse { status: status.into() };
                return Ok(Some((Frame::encode(&response), self)));
            }
            if has_stopped {
                return Err(Error::Stopped.into());
            }
            let _ = tokio::time::timeout(CHECK_PAUSE, self.member.stopped()).await;
        }
    }
}
