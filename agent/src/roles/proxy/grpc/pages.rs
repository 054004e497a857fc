//! Plain HTTP on a gRPC proxy: its own health and metrics, and what it passes on to a member.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::{RangeRequest, RangeResponse};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use serde_json::json;
use tokio::time::timeout;
use tonic::Code;
use transport::listener::Port;
use transport::rpc::response_body::Answer;

use super::{Proxy, RANGE};
use crate::roles::proxy::forward;
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;
use crate::routes::http::{metrics, reply};

/// A member's pages that show no keys. Nothing else is passed on at `--metrics-addr` or with `--namespace`.
const KEYLESS: [&str; 5] = ["/health", "/livez", "/readyz", "/metrics", "/version"];

const GRPC_ONLY: &str =
    "a proxy with --namespace serves only gRPC; use a member, or a proxy without --namespace";

/// How long the health check waits for its read.
const HEALTH_WAIT_MAX: Duration = Duration::from_secs(5);

/// Answers a request that is not a gRPC call.
pub async fn answer(proxy: &Proxy, port: Port, request: Request<Incoming>) -> Response<Answer> {
    match request.uri().path() {
        "/proxy/health" if request.method() != Method::GET => reply::method_not_allowed(),
        "/proxy/health" => health(&proxy.members).await,
        "/proxy/metrics" => {
            let page = metrics::render_with_process(Box::new(proxy.metrics.clone()));
            reply::with(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", page)
        }
        path if KEYLESS.contains(&path) => forward::fetch(&proxy.members, request).await,
        _ if port == Port::Metrics => reply::not_found(),
        _ if proxy.namespace.is_some() => forward::refusal(StatusCode::NOT_IMPLEMENTED, GRPC_ONLY),
        _ => forward::fetch(&proxy.members, request).await,
    }
}

/// Healthy when a linearizable read through this proxy succeeds or, as in etcd, is refused for lack of
/// credentials.
async fn health(members: &Arc<Members<Upstream>>) -> Response<Answer> {
    let range = RangeRequest { key: "health".into(), count_only: true, ..Default::default() };
    let read = forward::ask::<RangeResponse>(members, RANGE, HeaderMap::new(), &range);
    let reason = match timeout(HEALTH_WAIT_MAX, read).await {
        Ok(Ok(_)) => String::new(),
        Ok(Err(failure)) => match failure.code {
            Code::InvalidArgument | Code::PermissionDenied | Code::Unauthenticated => String::new(),
            _ => format!("GET ERROR:{}", failure.text),
        },
        Err(_) => format!("GET ERROR:no response within {HEALTH_WAIT_MAX:?}"),
    };
    let body = json!({ "health": reason.is_empty().to_string(), "reason": reason }).to_string();
    if reason.is_empty() {
        reply::text(StatusCode::OK, body)
    } else {
        reply::error(StatusCode::SERVICE_UNAVAILABLE, &body)
    }
}
