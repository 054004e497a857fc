//! v2 API responses, with the headers for the v2 index and the raft state.

use api::limits::REFUSAL_PREFIX;
use http::header::{ALLOW, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};
use store::v2::{Error, ErrorCode, Index, json};

use crate::member::Member;
use crate::routes::http::reply;
use crate::services::v2::reported_index;
use transport::rpc::response_body::Answer;

const JSON: HeaderValue = HeaderValue::from_static("application/json");
const CLUSTER_ID: HeaderName = HeaderName::from_static("x-etcd-cluster-id");
const INDEX: HeaderName = HeaderName::from_static("x-etcd-index");
const RAFT_INDEX: HeaderName = HeaderName::from_static("x-raft-index");
const RAFT_TERM: HeaderName = HeaderName::from_static("x-raft-term");

/// The maximum number of response headers: the headers above, plus CORS, length and date.
const HEADERS_MAX: usize = 10;

/// A keys API response, with the v2 index and the raft index and term.
pub fn of_keys(
    member: &Member,
    status: StatusCode,
    index: Index,
    body: Answer,
) -> Response<Answer> {
    let mut response = with_json(member, status, body);
    let headers = response.headers_mut();
    let log = member.node.status();
    headers.insert(INDEX, reported_index(index).0.into());
    headers.insert(RAFT_INDEX, log.committed_index.into());
    headers.insert(RAFT_TERM, log.term.into());
    response
}

/// An error response of the keys API.
pub fn of_error(member: &Member, error: &Error) -> Response<Answer> {
    // After a 5xx status, v2 clients drop the error's text and try the next member.
    let status = if error.code == ErrorCode::RaftInternal && error.cause.starts_with(REFUSAL_PREFIX)
    {
        StatusCode::TOO_MANY_REQUESTS
    } else {
        StatusCode::from_u16(error.code.http_status())
            .expect("the error table has valid HTTP statuses")
    };
    // Only these errors can come from an unused tree. As in etcd, a request that never reaches the tree reports 0.
    let index = match error.code {
        ErrorCode::KeyNotFound | ErrorCode::RootIsReadOnly => reported_index(error.index),
        _ => error.index,
    };
    let body = Answer::Full(json::error(&Error { index, ..error.clone() }).into());
    let mut response = with_json(member, status, body);
    response.headers_mut().insert(INDEX, index.0.into());
    response
}

/// A JSON response with the cluster ID header.
pub fn with_json(member: &Member, status: StatusCode, body: Answer) -> Response<Answer> {
    let mut response = of_json(status, body);
    name_cluster(member, response.headers_mut());
    response
}

/// JSON, or nothing.
pub fn of_json(status: StatusCode, body: Answer) -> Response<Answer> {
    let has_type = !matches!(body, Answer::Empty);
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().reserve(HEADERS_MAX);
    if has_type {
        response.headers_mut().insert(CONTENT_TYPE, JSON);
    }
    response
}

/// Sets the JSON content type even on an empty body, as etcd does for users and roles.
pub fn set_json(response: &mut Response<Answer>) {
    response.headers_mut().insert(CONTENT_TYPE, JSON);
}

/// The error body of every v2 API other than keys.
pub fn message(text: &str) -> Answer {
    Answer::Full(serde_json::json!({ "message": text }).to_string().into())
}

fn name_cluster(member: &Member, headers: &mut HeaderMap) {
    let cluster = format!("{:x}", member.node.cluster_id());
    headers.insert(
        CLUSTER_ID,
        HeaderValue::try_from(cluster).expect("digits are a valid header value"),
    );
}

/// The path is there, but not for this method.
pub fn method_not_allowed(allowed: &'static str) -> Response<Answer> {
    let mut response = reply::error(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed");
    response.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
    response
}
