//! Plain HTTP endpoints with etcd's paths and formats: the JSON gateway, health, version and metrics. Also
//! the `/status/` page.

mod clean_path;
mod debug;
pub mod drain_body;
mod health;
pub mod members;
pub mod metrics;
pub mod probes;
pub mod public_text;
pub mod query;
pub mod reply;
pub mod status;
mod version;

use std::sync::Arc;

use http::{Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use tonic::Code;

use self::query::Query;
use crate::member::Member;
use crate::member::model::audit_event::AuditClass;
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::request::RequestContext;
use crate::routes::{json, shedding, v2};
use transport::rpc::caller::Connection;
use transport::rpc::response_body::Answer;

/// Handles an HTTP request on the client port, applying the CORS and host rules.
pub async fn handle_client(
    member: &Arc<Member>,
    connection: &Connection,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let rules = &member.web;
    let refusal = refusal(member, connection, &request);
    let path = request.uri().path();
    let is_proper = *request.method() != Method::OPTIONS && clean_path::path(path).is_none();
    let is_for_gateway = is_proper && rules.gateway && json::asked(path).is_some();
    let is_for_v2 = is_proper && rules.v2 && v2::is_asked(path);
    let is_for_registry = is_proper && rules.discovery && v2::registry::is_asked(path);
    if refusal.is_some() || !(is_for_gateway || is_for_v2 || is_for_registry) {
        drain_body::arrive(&mut request).await;
    }
    if let Some(refusal) = refusal {
        if is_for_gateway || is_for_v2 || is_for_registry {
            record_refusal(
                member,
                if is_for_gateway { Api::Json } else { Api::V2 },
                connection,
                &request,
            );
        }
        return refusal;
    }
    if is_for_v2
        && v2::is_for_keys(request.uri().path())
        && let Some(refusal) = shedding::refuse_http(member, connection, request.headers())
    {
        drain_body::discard(&mut request).await;
        return refusal;
    }
    let mut allowed = http::HeaderMap::new();
    rules.access.allow(request.headers(), &mut allowed);
    let mut response = match *request.method() {
        // A CORS preflight request, accepted for any path.
        Method::OPTIONS => Response::new(Answer::Empty),
        _ if is_for_gateway => Box::pin(json::serve(member, connection, request)).await,
        _ if is_for_v2 || is_for_registry => Box::pin(v2::serve(member, connection, request)).await,
        _ if request.uri().path() == debug::VARS => debug::vars(member, request.method()),
        _ => handle(member, request).await,
    };
    response.headers_mut().extend(allowed);
    response
}

/// The error response for a request that must be rejected regardless of what it asks for.
fn refusal(
    member: &Member,
    connection: &Connection,
    request: &Request<Incoming>,
) -> Option<Response<Answer>> {
    let is_open = !member.store.auth_is_enabled() && connection.common_name.is_none();
    if is_open && member.web.access.is_from_foreign_page(request) {
        let line = "a web page of another origin may not use a member without authentication; add the origin to --cors";
        return Some(reply::error(StatusCode::FORBIDDEN, line));
    }
    // TLS prevents DNS rebinding: the attacker's host name would not match our certificate.
    if connection.is_secure {
        return None;
    }
    member.web.access.foreign_host(request).map(|host| misdirected(&host))
}

/// Records an API request that [`refusal`] has rejected before any handler saw it.
fn record_refusal(member: &Member, api: Api, connection: &Connection, request: &Request<Incoming>) {
    let client = ClientIdentity::of(api, connection, request.headers());
    let mut context =
        RequestContext::new(&member.recorder, client, "HttpRequest", AuditClass::Routine);
    context.describe(|event| {
        event.add_target(request.method().as_str(), v2::logged_path(request.uri().path()));
    });
    context.finish(RequestResult::Grpc(Code::PermissionDenied, ""), 0);
}

fn misdirected(host: &str) -> Response<Answer> {
    tracing::debug!(host, "rejected a request for a host that is not in --host-whitelist");
    let line = format!(
        "the host name {host:?} is not allowed: use TLS, or add the name to --host-whitelist"
    );
    reply::error(StatusCode::MISDIRECTED_REQUEST, &line)
}

/// Answers an HTTP request.
pub async fn handle<B>(member: &Arc<Member>, request: Request<B>) -> Response<Answer> {
    if let Some(moved) = clean_path::moved(request.uri()) {
        return moved;
    }
    let path = request.uri().path();
    // Any method gets these, as in etcd.
    match path {
        "/metrics" => return metrics_page(member, &request),
        status::PATH => return status::answer(member, &Query::new(request.uri().query())).await,
        status::SHORT_PATH => return status::moved(request.uri()),
        _ => {}
    }
    let is_known =
        matches!(path, "/health" | "/version" | members::PATH) || probes::find(path).is_some();
    if !is_known {
        return reply::not_found();
    }
    if request.method() != Method::GET {
        return reply::method_not_allowed();
    }
    let query = Query::new(request.uri().query());
    match path {
        "/health" => health::answer(member, &query).await,
        "/version" => version::answer(member),
        members::PATH => members::answer(member),
        probe => match probes::find(probe) {
            Some(checks) => probes::answer(member, checks, &query).await,
            None => reply::not_found(),
        },
    }
}

fn metrics_page<B>(member: &Arc<Member>, request: &Request<B>) -> Response<Answer> {
    let accept = request.headers().get(http::header::ACCEPT);
    let openmetrics = accept
        .and_then(|accept| accept.to_str().ok())
        .is_some_and(|accept| accept.contains("application/openmetrics-text"));
    let text = metrics::render(member, openmetrics);
    let kind = if openmetrics {
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    } else {
        "text/plain; version=0.0.4; charset=utf-8"
    };
    reply::with(StatusCode::OK, kind, text)
}
