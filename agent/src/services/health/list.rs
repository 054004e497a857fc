//! Health/List: every service there is, with its status.

use api::health::{HealthCheckResponse, HealthListResponse};

use super::MEMBER;
use crate::member::Member;
use transport::rpc::frame::Frame;

/// Answers with the one service that is known.
pub async fn list(member: &Member) -> Frame {
    let status = super::status(member, MEMBER)
        .await
        .map(|status| (MEMBER.to_owned(), HealthCheckResponse { status: status.into() }));
    Frame::encode(&HealthListResponse { statuses: status.into_iter().collect() })
}
