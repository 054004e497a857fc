//! Top: this member's load in the last minute.

use api::Error;
use bytes::Bytes;
use client::top::TopRequest;
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use crate::member::{Member, decode};
use crate::services::maintenance::v2_root;
use crate::services::v2;

/// Answers a `TopRequest` of a caller with the root role. While v2 authentication is on, v2 clients and prefixes need
/// the v2 root role too.
///
/// # Errors
/// If the request is malformed, or the member stops.
pub async fn top(member: &Member, caller: &Caller<'_>, raw: Bytes) -> Result<Frame, Failure> {
    let request: TopRequest = decode(raw)?;
    let includes_v2 =
        !v2::auth::is_enabled(member) || v2_root(member, caller, &request.v2_login).await.is_some();
    let (recorder, hub) = (member.recorder.clone(), member.watchers.clone());
    let permit = member.top_reports.clone().acquire_owned().await;
    let report = host::task::spawn_blocking(move || {
        let _permit = permit;
        Frame::encode(&recorder.traffic.report(&recorder.watches, &hub, includes_v2))
    });
    Ok(report.await.map_err(|_| Error::Stopped)?)
}
