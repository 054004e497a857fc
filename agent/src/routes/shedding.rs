//! Which requests a member refuses while it sends its clients to the other members.
//!
//! A refused request has had no effect. `transport::shedding` decides which clients can repeat it elsewhere.

use std::future::pending;
use std::time::Duration;

use api::Error;
use http::{HeaderMap, HeaderValue, Response, StatusCode};

use crate::member::Member;
use crate::member::admit::admission;
use transport::rpc::caller::{Caller, Connection};
use transport::rpc::metadata;
use transport::rpc::method::Method;
use transport::rpc::response_body::Answer;
use transport::rpc::status;
use transport::shedding::{CallSummary, REFUSED, Shedding, declared_alternative};

/// A call that waits for a leader is refused when this much of its time is left, which is enough for another member.
const REPEAT_TIME: Duration = Duration::from_secs(1);

/// Whether a gRPC call that arrives now may be refused, at once or after a wait.
pub fn may_refuse(member: &Member) -> bool {
    member.node.is_shedding() || !member.has_leader()
}

/// The response that makes the transport refuse a request.
pub fn refusal() -> Response<Answer> {
    status::unprocessed(&Error::NotProposed.into())
}

/// Runs `serve`, which handles a gRPC call, unless the call is refused. `message` is empty for a stream.
pub async fn steer(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    message: &[u8],
    serve: impl Future<Output = Response<Answer>>,
) -> Response<Answer> {
    let call = CallSummary::of(method, caller.headers, message);
    if !is_exempt(member, method, caller.headers)
        && caller.connection.steering.refuses(call, caller.headers).await
    {
        return refusal();
    }
    // Read before `serve` is first polled. A command goes only to a leader that this channel has named.
    let leadership = member.node.leadership();
    let at_arrival = *leadership.borrow();
    let refused_after_wait = async {
        if at_arrival.leader.is_none()
            && admission::is_one_step(method)
            && let Some(wait) = leader_wait(member, caller.headers)
            && !caller.connection.steering.may_be_repetition(&call)
        {
            tokio::time::sleep(wait).await;
            caller.connection.steering.trials_end().await;
            let has_had_no_leader = leadership.borrow().leaders_named == at_arrival.leaders_named;
            if has_had_no_leader
                && caller.connection.steering.refuses_after_wait(call, caller.headers)
            {
                return;
            }
        }
        pending().await
    };
    tokio::select! {
        biased;
        response = serve => response,
        () = refused_after_wait => refusal(),
    }
}

/// Refuses a request for keys through the JSON gateway or the v2 API; `None` if the request is served.
pub fn refuse_http(
    member: &Member,
    connection: &Connection,
    headers: &HeaderMap,
) -> Option<Response<Answer>> {
    if !member.node.is_shedding() {
        return None;
    }
    match declared_alternative(headers) {
        Some(true) => {
            let mut response = Response::new(Answer::Empty);
            *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
            response.headers_mut().insert(REFUSED, HeaderValue::from_static("true"));
            Some(response)
        }
        // Patroni and similar clients try another member only if they get no response.
        None if connection.steering.is_outdated() => Some(refusal()),
        Some(false) | None => None,
    }
}

/// Whether a call is served whichever other endpoints its client has.
fn is_exempt(member: &Member, method: Method, headers: &HeaderMap) -> bool {
    // Not every caller in `quoratectl` reopens a stream that is refused.
    let is_own_client = declared_alternative(headers).is_some();
    match method {
        // A probe asks this very member, and has little time.
        Method::HealthCheck | Method::Status => true,
        Method::Snapshot => is_own_client,
        Method::Watch => is_own_client && member.node.shedding_now() != Shedding::AllCalls,
        _ => false,
    }
}

/// How long a call waits for a leader before it may be refused. `None` if the call has too little time for that, as the
/// repetition of such a call has.
fn leader_wait(member: &Member, headers: &HeaderMap) -> Option<Duration> {
    let request_timeout = member.node.request_timeout();
    let timeout = metadata::timeout(headers).unwrap_or(request_timeout);
    timeout.min(request_timeout).checked_sub(REPEAT_TIME)
}
