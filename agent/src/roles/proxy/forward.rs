//! Forwards a request to the members in turn until one responds.

use std::fmt::Display;
use std::sync::Arc;

use api::Error;
use bytes::Bytes;
use http::header::{
    CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderName, PROXY_AUTHENTICATE, PROXY_AUTHORIZATION,
    TE, TRAILER, TRANSFER_ENCODING, UPGRADE,
};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Uri, Version};
use http_body::Body;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use prost::Message;
use serde_json::json;
use tonic::{Code, Status};
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::method::Method as RpcMethod;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::status::{self, Failure};
use transport::shedding::{REFUSED, declare_alternative};

use super::attempts::Attempts;
use super::members::{Endpoint, Members};
use super::replay::Replay;
use super::upstream::{CallAnswer, Failed, OwnCall, Upstream};

/// Bound on what is buffered whole: an HTTP request, kept for a retry, and the response to a call that
/// the proxy reads itself.
const BODY_BYTES_MAX: usize = 16 << 20;

/// Hop-by-hop headers (RFC 9110, section 7.6.1).
const HOP_BY_HOP: [HeaderName; 8] = [
    CONNECTION,
    HeaderName::from_static("keep-alive"),
    PROXY_AUTHENTICATE,
    PROXY_AUTHORIZATION,
    TE,
    TRAILER,
    TRANSFER_ENCODING,
    UPGRADE,
];

/// Why no member responded. Only after `Lost` may the request have been executed.
#[derive(Debug, thiserror::Error)]
pub enum ForwardError {
    #[error("the proxy has not obtained the member list yet")]
    NoMemberList,
    #[error("no member is reachable: {}", .addresses.join(", "))]
    Unreachable { addresses: Vec<String> },
    #[error("{address} {}: {reason}", client::REFUSED)]
    Declined { address: String, reason: String },
    #[error("{address}: {reason}")]
    Lost { address: String, reason: String },
}

/// Forwards a gRPC call, streaming its messages in both directions.
pub async fn call(
    members: &Arc<Members<Upstream>>,
    request: Request<RequestBody>,
) -> Response<Answer> {
    match open(members, request).await {
        Ok(response) => passed_on(response),
        Err(error) => status::failure(Code::Unavailable, &error.to_string()),
    }
}

/// As [`call`], for responses that the proxy decodes itself.
///
/// # Errors
/// The reason why no member responded.
pub async fn open(
    members: &Arc<Members<Upstream>>,
    request: Request<RequestBody>,
) -> Result<Response<CallAnswer>, ForwardError> {
    let method = RpcMethod::from_path(request.uri().path());
    let (mut request, mut attempts) = (Replay::new(request), Attempts::new(members));
    let (mut refused, mut is_leaderless) = (None, false);
    let mut declined = None;
    while request.can_be_sent()
        && let Some(attempt) = attempts.next()
    {
        let member = attempt.member.clone();
        match request.send(&member, attempt.has_alternative).await {
            Ok(response) => {
                let Some(error) = wrong_member(method, response.headers()) else {
                    request.commit();
                    return Ok(response);
                };
                // `NoLeader` tells the client more than a learner's refusal does.
                if !is_leaderless {
                    (refused, is_leaderless) = (Some(response), error == Error::NoLeader);
                }
            }
            Err(Failed::Unreached(reason)) => members.deactivate(member.clone(), &reason),
            Err(Failed::Declined(reason)) => {
                attempts.declined(attempt, &reason);
                declined =
                    Some(ForwardError::Declined { address: member.address().to_owned(), reason });
            }
            Err(Failed::Lost(reason)) => {
                return Err(ForwardError::Lost { address: member.address().to_owned(), reason });
            }
        }
    }
    refused.ok_or_else(|| declined.unwrap_or_else(|| nobody(members)))
}

/// The error in these response headers, if it says that the call had no effect and another member may serve it.
fn wrong_member(method: Option<RpcMethod>, headers: &HeaderMap) -> Option<Error> {
    let status = Status::from_header_map(headers)?;
    let errors = [Error::NotSupportedForLearner, Error::NoLeader, Error::NotLeader];
    errors.into_iter().find(|error| error.text() == status.message()).filter(|error| match error {
        // A lock or campaign that loses the leader while it waits has created its key.
        Error::NoLeader => !method.is_some_and(RpcMethod::waits_for_others),
        Error::NotLeader => method == Some(RpcMethod::MoveLeader),
        _ => true,
    })
}

/// Builds a gRPC request that the proxy sends with a client's credentials. It requires a leader, so that a member that
/// is cut off refuses or ends it, and another member is tried.
pub fn request(
    path: &'static str,
    mut identity: HeaderMap,
    body: RequestBody,
) -> Request<RequestBody> {
    identity.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    identity.insert("hasleader", HeaderValue::from_static("true"));
    identity.insert(TE, HeaderValue::from_static("trailers"));
    let mut request = Request::new(body);
    *request.method_mut() = Method::POST;
    *request.uri_mut() = Uri::from_static(path);
    *request.headers_mut() = identity;
    request
}

/// Makes a unary call for a client and reads the response.
///
/// # Errors
/// The member's error, or `Unavailable` when no member responds.
pub async fn ask<T: Message + Default>(
    members: &Arc<Members<Upstream>>,
    path: &'static str,
    identity: HeaderMap,
    message: &impl Message,
) -> Result<T, Failure> {
    let body = RequestBody::Whole(Frame::encode(message).into_bytes());
    exchange(members, request(path, identity, body)).await
}

/// As [`ask`], for the proxy's own purposes: its certificate may authenticate the call. Nothing that a
/// client sent may go into `message`, and nothing of the response may go to a client.
///
/// # Errors
/// As [`ask`].
pub async fn ask_as_proxy<T: Message + Default>(
    members: &Arc<Members<Upstream>>,
    path: &'static str,
    message: &impl Message,
) -> Result<T, Failure> {
    let body = RequestBody::Whole(Frame::encode(message).into_bytes());
    let mut request = request(path, HeaderMap::new(), body);
    request.extensions_mut().insert(OwnCall);
    exchange(members, request).await
}

async fn exchange<T: Message + Default>(
    members: &Arc<Members<Upstream>>,
    request: Request<RequestBody>,
) -> Result<T, Failure> {
    let gone = |reason: String| Failure::new(Code::Unavailable, reason);
    let answer = open(members, request).await.map_err(|error| gone(error.to_string()))?;
    let (head, body) = answer.into_parts();
    let whole = Limited::new(body, BODY_BYTES_MAX).collect().await;
    let whole = whole.map_err(|error| gone(error.to_string()))?;
    let status = whole.trailers().and_then(Status::from_header_map);
    let status = status.or_else(|| Status::from_header_map(&head.headers));
    match status.filter(|status| status.code() != Code::Ok) {
        Some(status) => Err(Failure::new(status.code(), status.message().to_owned())),
        None => {
            let answer = whole.to_bytes();
            let message = answer.get(PREFIX_BYTES..).unwrap_or_default();
            T::decode(message).map_err(|error| Failure::new(Code::Internal, error.to_string()))
        }
    }
}

/// Forwards a plain HTTP request. A read-only one is retried if the member's connection is lost.
pub async fn fetch(
    members: &Arc<Members<Upstream>>,
    request: Request<Incoming>,
) -> Response<Answer> {
    let (mut head, body) = request.into_parts();
    let Ok(body) = Limited::new(body, BODY_BYTES_MAX).collect().await else {
        let line = format!("the request body is incomplete or larger than {BODY_BYTES_MAX} bytes");
        return refusal(StatusCode::PAYLOAD_TOO_LARGE, &line);
    };
    let body: Bytes = body.to_bytes();
    strip(&mut head.headers);
    // The length is set again from the buffered body, whatever the original framing.
    head.headers.remove(CONTENT_LENGTH);
    head.version = Version::HTTP_11;
    head.uri = origin(&head.uri);
    let only_reads = matches!(head.method, Method::GET | Method::HEAD | Method::OPTIONS);
    let mut attempts = Attempts::new(members);
    while let Some(attempt) = attempts.next() {
        let member = attempt.member.clone();
        declare_alternative(&mut head.headers, attempt.has_alternative);
        let request = Request::from_parts(head.clone(), Full::new(body.clone()));
        match member.fetch(request).await {
            Ok(response) if response.headers().contains_key(REFUSED) => {
                attempts.declined(attempt, "the member sends its clients to the other members");
            }
            Ok(response) => return passed_on(response),
            Err(Failed::Lost(reason)) if !only_reads => {
                let line = format!(
                    "lost the connection to {} before it responded; the request may have been applied: \
                     {reason}",
                    member.address()
                );
                members.avoid(member, &reason);
                return refusal(StatusCode::BAD_GATEWAY, &line);
            }
            Err(Failed::Declined(reason) | Failed::Lost(reason)) => {
                members.avoid(member.clone(), &reason)
            }
            Err(Failed::Unreached(reason)) => members.deactivate(member.clone(), &reason),
        }
    }
    refusal(StatusCode::SERVICE_UNAVAILABLE, &nobody(members).to_string())
}

/// The request target in origin form (path and query). An absolute URI may have no path.
fn origin(uri: &Uri) -> Uri {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    format!("{}{query}", uri.path()).parse().unwrap_or_default()
}

/// An answer of the proxy itself, in the form of the v2 API.
pub fn refusal(status: StatusCode, line: &str) -> Response<Answer> {
    let body = json!({ "message": line }).to_string();
    let response = Response::builder().status(status).header("content-type", "application/json");
    response.body(Answer::Full(body.into())).expect("a status and a type are valid")
}

fn nobody(members: &Members<Upstream>) -> ForwardError {
    let addresses = members.addresses();
    if addresses.is_empty() {
        return ForwardError::NoMemberList;
    }
    ForwardError::Unreachable { addresses }
}

fn passed_on<B>(response: Response<B>) -> Response<Answer>
where
    B: Body<Data = Bytes, Error: Display> + Send + 'static,
{
    let (mut head, body) = response.into_parts();
    strip(&mut head.headers);
    head.version = Version::default();
    if body.is_end_stream() {
        return Response::from_parts(head, Answer::Empty);
    }
    let body = body.map_frame(|frame| frame.map_data(Frame::plain));
    let body = body.map_err(|error| Status::unavailable(error.to_string()));
    Response::from_parts(head, Answer::Frames(Box::pin(body)))
}

fn strip(headers: &mut HeaderMap) {
    for name in &HOP_BY_HOP {
        headers.remove(name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_calls_without_an_effect_go_to_another_member() {
        let limited = || api::limits::REFUSAL_PREFIX.to_owned();
        for (method, error, is_retried) in [
            (RpcMethod::Range, Error::Unavailable(limited()), false),
            (RpcMethod::Put, Error::ResourceExhausted(limited()), false),
            (RpcMethod::Put, Error::NotSupportedForLearner, true),
            (RpcMethod::Put, Error::NoLeader, true),
            (RpcMethod::Put, Error::Timeout, false),
            (RpcMethod::Put, Error::NotLeader, false),
            (RpcMethod::MoveLeader, Error::NotLeader, true),
            (RpcMethod::Lock, Error::NotSupportedForLearner, true),
            (RpcMethod::Lock, Error::NoLeader, false),
        ] {
            let headers = status::error_trailers(error.code(), error.text());
            assert_eq!(
                wrong_member(Some(method), &headers).is_some(),
                is_retried,
                "{method:?}: {error}"
            );
        }
    }

    #[test]
    fn every_valid_request_target_is_forwarded() {
        for (sent, passed_on) in [
            ("/v2/keys/a?wait=true", "/v2/keys/a?wait=true"),
            ("http://a:1/v2", "/v2"),
            ("http://a:1?x", "/?x"),
            ("http://a:1", "/"),
            ("a:1", "/"),
            ("*", "*"),
        ] {
            let sent: Uri = sent.parse().expect("a target");
            assert_eq!(origin(&sent).to_string(), passed_on, "{sent}");
        }
    }
}
