//! Routing for the v2 HTTP API.
//!
//! Responses match etcd 3.4, down to the order in which parameters are validated.

mod answer;
mod auth;
mod events;
mod form;
#[doc(hidden)]
pub mod fuzzing;
mod keys;
pub(super) mod login;
mod machines;
mod members;
mod parameters;
mod percent;
pub mod registry;
mod stats;

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;

use http::{Method, Request, Response};
use http_body::Body;
use hyper::body::Incoming;
use store::v2::Path;

use self::keys::PutMode;
use self::percent::Plus;
use self::stats::Page;
use super::slow_log::FinishedRequest;
use crate::member::Member;
use crate::member::model::audit_event::AuditClass;
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::request::RequestContext;
use crate::metrics::request_stages;
use crate::routes::http::{drain_body, reply};
use transport::rpc::caller::Connection;
use transport::rpc::response_body::Answer;

/// Everything about keys is at this path and below.
const KEYS: &str = "/v2/keys";

/// What a path leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum V2Route<'a> {
    Keys,
    /// Holds the rest of the path.
    Members(&'a str),
    Machines,
    Stats(Page),
    /// Users and roles; holds the rest of the path.
    Auth(&'a str),
}

impl<'a> V2Route<'a> {
    fn of(path: &'a str) -> Option<Self> {
        if below(KEYS, path).is_some() {
            return Some(Self::Keys);
        }
        if let Some(rest) = below("/v2/members", path) {
            return Some(Self::Members(rest));
        }
        if let Some(rest) = below("/v2/stats", path) {
            return Page::of(rest).map(Self::Stats);
        }
        if let Some(rest) = below("/v2/auth", path) {
            return auth::Page::of(rest).map(|_| Self::Auth(rest));
        }
        (path == "/v2/machines").then_some(Self::Machines)
    }
}

/// Whether a path belongs to the v2 API.
pub fn is_asked(path: &str) -> bool {
    V2Route::of(path).is_some()
}

/// Whether a path names a key or a directory.
pub fn is_for_keys(path: &str) -> bool {
    V2Route::of(path) == Some(V2Route::Keys)
}

/// A request's path for the audit log, which recognizes a discovery token only in a decoded and normalized key. So the
/// path of a key is given in that form, and without the key if the key is invalid.
pub fn logged_path(path: &str) -> Cow<'_, str> {
    let key = match (registry::key_of(path), below(KEYS, path)) {
        (Some(key), _) => parse_key(&key),
        (None, Some(key)) => parse_key(key),
        (None, None) => return path.into(),
    };
    format!("{KEYS}{}", key.as_ref().map_or("", Path::as_str)).into()
}

/// The key that a percent-encoded path stands for; `None` if the path is invalid.
fn parse_key(encoded: &str) -> Option<Path> {
    Path::parse(&percent::decode(encoded.as_bytes(), Plus::Plus).ok()?).ok()
}

/// Returns the rest of `path` after the prefix `place`; empty if the two are equal.
fn below<'a>(place: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(place).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Answers a request whose path [`is_asked`] or [`registry::is_asked`] knows.
pub async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    request: Request<Incoming>,
) -> Response<Answer> {
    let path = request.uri().path().to_owned();
    let route = V2Route::of(&path);
    let (operation, class) = operation(route, request.method());
    let client = ClientIdentity::of(Api::V2, connection, request.headers());
    let mut context = RequestContext::new(&member.recorder, client, operation, class);
    let query_bytes = request.uri().query().map_or(0, str::len);
    context.received_bytes = path.len() + query_bytes + known_bytes(request.body());
    let (response, trace) = {
        let clock = context.stage_clock();
        let response = pin!(respond(member, connection, &mut context, route, request));
        request_stages::timed(clock, response).await
    };
    let result = RequestResult::Http(response.status());
    let answer_bytes = known_bytes(response.body());
    context.was_slowed |= trace.was_queued;
    let took = context.finish(result, answer_bytes);
    FinishedRequest { result, took, spent: trace.spent, answer_bytes }
        .report_if_slow(member, &context);
    response
}

/// The name of a request in logs, and its class in the audit log. A request without a route is for the registry.
fn operation(route: Option<V2Route<'_>>, method: &Method) -> (&'static str, AuditClass) {
    let only_reads = !matches!(*method, Method::PUT | Method::POST | Method::DELETE);
    match route {
        Some(V2Route::Keys) | None => match *method {
            Method::PUT => ("V2Put", AuditClass::Write),
            Method::POST => ("V2Post", AuditClass::Write),
            Method::DELETE => ("V2Delete", AuditClass::Write),
            _ => ("V2Get", AuditClass::Read),
        },
        Some(V2Route::Auth(_)) if only_reads => ("V2AuthGet", AuditClass::Read),
        Some(V2Route::Auth(_)) => ("V2AuthChange", AuditClass::Administration),
        Some(V2Route::Members(_)) if !only_reads => ("V2MemberChange", AuditClass::Administration),
        Some(V2Route::Members(_) | V2Route::Machines | V2Route::Stats(_)) => {
            ("V2Status", AuditClass::Routine)
        }
    }
}

/// The length of a body, or 0 if it is streamed.
fn known_bytes(body: &impl Body) -> usize {
    u32::try_from(body.size_hint().lower()).unwrap_or(u32::MAX) as usize
}

async fn respond(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    route: Option<V2Route<'_>>,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    match route {
        Some(V2Route::Machines | V2Route::Stats(_)) => drain_body::arrive(&mut request).await,
        Some(V2Route::Members(_) | V2Route::Auth(_)) => {
            context.describe(|event| {
                event.add_target(request.method().as_str(), request.uri().path())
            });
        }
        Some(V2Route::Keys) | None => {}
    }
    match route {
        Some(V2Route::Members(place)) => {
            members::serve(member, connection, context, place, request).await
        }
        Some(V2Route::Machines) => machines::serve(member, request.method()),
        Some(V2Route::Stats(page)) => stats::serve(member, page, request.method()),
        Some(V2Route::Auth(rest)) => match auth::Page::of(rest) {
            Some(page) => auth::serve(member, connection, context, page, request).await,
            None => reply::not_found(),
        },
        Some(V2Route::Keys) => {
            keys::serve(member, connection, context, request, PutMode::AsAsked).await
        }
        None => registry::serve(member, connection, context, request).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_v2_paths_are_routed() {
        for (path, expected) in [
            ("/v2/keys", V2Route::Keys),
            ("/v2/keys/", V2Route::Keys),
            ("/v2/keys/a/b", V2Route::Keys),
            ("/v2/members", V2Route::Members("")),
            ("/v2/members/12", V2Route::Members("/12")),
            ("/v2/machines", V2Route::Machines),
            ("/v2/stats/self", V2Route::Stats(Page::SelfStats)),
            ("/v2/auth/enable", V2Route::Auth("/enable")),
            ("/v2/auth/users", V2Route::Auth("/users")),
            ("/v2/auth/roles/root", V2Route::Auth("/roles/root")),
        ] {
            assert_eq!(V2Route::of(path), Some(expected), "{path}");
        }
        for path in [
            "/",
            "/v2",
            "/v2/",
            "/v2/keysx",
            "/v2/key",
            "/v3/keys",
            "/a/v2/keys",
            "*",
            "/v2/machines/",
            "/v2/stats",
            "/v2/stats/x",
            "/v2/auth",
            "/v2/auth/enable/",
        ] {
            assert!(!is_asked(path), "{path}");
        }
    }
}
