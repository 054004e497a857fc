//! Which requests a member refuses while it sends its clients to the other members.
//!
//! A refused request has had no effect. `transport::shedding` describes how its client comes to repeat it elsewhere.

use api::Error;
use api::etcdserverpb::RangeRequest;
use http::header::CONNECTION;
use http::{HeaderMap, Request, Response};
use prost::Message;

use crate::member::{Member, admission};
use transport::rpc::metadata;
use transport::rpc::method::Method;
use transport::rpc::response_body::Answer;
use transport::rpc::status::{self, Failure};
use transport::shedding::Shedding;

/// The response that makes the transport refuse a request.
pub fn refusal() -> Response<Answer> {
    status::unprocessed(&Error::NotProposed.into())
}

/// Whether a call is refused before its message is read. [`admit_range`] decides on a range request.
pub fn refuses_call(member: &Member, method: Method, headers: &HeaderMap) -> bool {
    let shedding = member.node.shedding_now();
    if shedding == Shedding::Off || gets_no_leader_error(member, headers) {
        return false;
    }
    match method {
        Method::Range => false,
        // An operator asks this very member.
        Method::Status
        | Method::Alarm
        | Method::Snapshot
        | Method::Defragment
        | Method::Hash
        | Method::HashKv
        | Method::MoveLeader
        | Method::MemberList
        | Method::HealthCheck
        | Method::HealthWatch
        | Method::HealthList
        | Method::Usage
        | Method::UsageV2
        | Method::Top
        | Method::LimitList => false,
        // That operator may have to log in first, which works while the member applies entries.
        Method::Authenticate => {
            let condition = member.node.condition();
            condition.is_leaderless || condition.is_lagging
        }
        Method::Watch | Method::RangeStream | Method::ElectionObserve => {
            shedding == Shedding::AllCalls
        }
        _ => true,
    }
}

/// Refuses a linearizable range request. A serializable one asks for this member's data, however old.
///
/// # Errors
/// One for which [`is_refused`] holds.
pub fn admit_range(member: &Member, raw: &[u8], headers: &HeaderMap) -> Result<(), Error> {
    if !member.node.is_shedding() || gets_no_leader_error(member, headers) {
        return Ok(());
    }
    if RangeRequest::decode(raw).is_ok_and(|request| !request.serializable) {
        return Err(Error::NotProposed);
    }
    Ok(())
}

/// Whether a call that has ended with `failure` had no effect, and should be repeated on another member.
pub fn is_refused(member: &Member, method: Method, failure: &Failure) -> bool {
    failure.is_not_proposed && admission::is_one_step(method) && member.node.is_shedding()
}

/// Whether a request of the v2 API is refused.
pub fn refuses_v2<B>(member: &Member, request: &Request<B>) -> bool {
    let shedding = member.node.shedding_now();
    if shedding == Shedding::Off || is_single_request(request.headers()) {
        return false;
    }
    let path = request.uri().path();
    if !path.starts_with("/v2/keys") && !path.starts_with("/v2/auth") {
        return false;
    }
    let mut parameters = request.uri().query().unwrap_or_default().split('&');
    let is_quorum_read = parameters.any(|parameter| parameter.eq_ignore_ascii_case("quorum=true"));
    let needs_quorum = !request.method().is_safe() || is_quorum_read;
    needs_quorum || shedding == Shedding::AllCalls
}

/// Whether an HTTP/1 client keeps no connection, as a script does. Such a client gets the best response that this
/// member has, because a closed connection would tell it nothing.
pub fn is_single_request(headers: &HeaderMap) -> bool {
    headers.get(CONNECTION).is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"close"))
}

/// Whether the client has asked for etcd's "no leader" error, and gets it now.
fn gets_no_leader_error(member: &Member, headers: &HeaderMap) -> bool {
    metadata::requires_leader(headers) && !member.has_leader()
}
