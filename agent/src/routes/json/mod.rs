//! The JSON gateway: etcd's API as JSON over HTTP under `/v3/` (docs/reference/gateway.md).
//!
//! A request is converted to protobuf and passed to the gRPC handlers, and the response is converted back
//! as it is sent. So each call has one implementation and one permission check, and no loopback connection
//! is needed.
//!
//! - [`routes`]: which path is which call
//! - [`decode`], [`scalar`]: JSON to protobuf
//! - [`encode`]: protobuf to JSON
//! - [`headers`]: HTTP headers to metadata
//! - [`unary`], [`stream`]: one answer, or a stream of them
//! - [`value_stream`]: the JSON values of a request body, one by one
//! - [`errors`]: errors, in etcd's JSON and with HTTP's statuses
//! - [`websocket`], [`websocket_keepalive`]: streams for web pages

mod decode;
mod encode;
mod errors;
#[doc(hidden)]
pub mod fuzzing;
mod headers;
mod routes;
mod scalar;
mod stream;
mod unary;
mod value_stream;
pub mod websocket;
mod websocket_keepalive;

use std::sync::Arc;

use http::{Method as Verb, Request, Response};
use hyper::body::Incoming;

use crate::member::Member;
use crate::routes::http::drain_body;
use crate::routes::shedding;
use transport::rpc::caller::Connection;
use transport::rpc::method::Kind;
use transport::rpc::response_body::Answer;

/// What all paths start with; clients of etcd 3.3 know the second, which etcd still takes.
const PREFIXES: [&str; 2] = ["/v3/", "/v3beta/"];

/// The path after the gateway prefix; `None` if it is not a gateway path.
pub fn asked(path: &str) -> Option<&str> {
    PREFIXES.iter().find_map(|prefix| path.strip_prefix(prefix))
}

/// Handles a request under the gateway prefix, including unknown paths.
pub async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let Some((method, call)) = routes::find(request.uri().path()) else {
        drain_body::arrive(&mut request).await;
        return errors::not_found();
    };
    let is_for_operator =
        matches!(method.service(), "etcdserverpb.Maintenance" | "etcdserverpb.Cluster");
    if !is_for_operator
        && let Some(refusal) = shedding::refuse_http(member, connection, request.headers())
    {
        drain_body::discard(&mut request).await;
        return refusal;
    }
    if method.kind() != Kind::Unary && websocket::is_asked_for(&request) {
        return websocket::serve(member, connection, method, call, request);
    }
    if request.method() != Verb::POST {
        drain_body::arrive(&mut request).await;
        return errors::method_not_allowed();
    }
    let (head, body) = request.into_parts();
    match method.kind() {
        Kind::Unary => unary::serve(member, connection, method, call, &head.headers, body).await,
        Kind::ServerStream | Kind::BidiStream => {
            stream::serve(member, connection, method, call, &head.headers, body).await
        }
    }
}
