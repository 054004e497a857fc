//! The Limits service: root sets, removes and lists limits (docs/design/formats/limits.md).
//!
//! Admission has checked the root role. The admin socket calls [`set_limit`] and [`remove_limit`] directly.

mod change;
mod list;

use std::fmt::Display;

use api::limits::Limit;
use bytes::Bytes;
use client::limits::{LimitRemoveRequest, LimitRemoveResponse, LimitSetRequest};
use tonic::Code;
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

pub use self::change::{Requester, remove_limit, set_limit};
pub use self::list::{answer_peer, list, list_for_cluster};
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};

/// Answers a `LimitSetRequest`.
///
/// # Errors
/// As [`set_limit`].
pub async fn set(
    member: &Member,
    _caller: &Caller<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let LimitSetRequest { target, values } = decode(raw)?;
    let limit = Limit { target: target.parse().map_err(invalid)?, values };
    // Boxed, so that it does not enlarge the future of every unary call.
    Ok(Frame::encode(&Box::pin(set_limit(member, Requester::Client(access), &limit)).await?))
}

/// Answers a `LimitRemoveRequest`.
///
/// # Errors
/// `InvalidArgument` for a malformed target, and those of [`remove_limit`].
pub async fn remove(
    member: &Member,
    _caller: &Caller<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let LimitRemoveRequest { target } = decode(raw)?;
    let target = target.parse().map_err(invalid)?;
    let previous = Box::pin(remove_limit(member, Requester::Client(access), &target)).await?;
    Ok(Frame::encode(&LimitRemoveResponse { previous }))
}

/// The `InvalidArgument` failure for a malformed target or limit.
pub fn invalid(error: impl Display) -> Failure {
    Failure::new(Code::InvalidArgument, format!("etcdserver: invalid limit: {error}"))
}
