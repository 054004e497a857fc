//! Health/Watch: the status now and when it changes.

use std::sync::Arc;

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
        let mut status = self.status();
        if self.sent == Some(status) {
            self.member.stopped().await;
            status = self.status();
        }
        if self.sent.replace(status) == Some(status) {
            return Err(Error::Stopped.into());
        }
        Ok(Some((Frame::encode(&HealthCheckResponse { status: status.into() }), self)))
    }

    fn status(&self) -> ServingStatus {
        super::status(&self.member, &self.service).unwrap_or(ServingStatus::ServiceUnknown)
    }
}
