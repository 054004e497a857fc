//! Routing for the v2 HTTP API.
//!
//! Responses match etcd 3.4, down to the order in which parameters are validated.

mod answer;
mod auth;
mod events;
mod form;
mod keys;
mod login;
mod machines;
mod members;
mod parameters;
mod percent;
pub mod registry;
mod stats;

use std::sync::Arc;

use http::{Request, Response};
use hyper::body::Incoming;

use self::keys::PutMode;
use self::stats::Page;
use crate::member::Member;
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

/// Returns the rest of `path` after the prefix `place`; empty if the two are equal.
fn below<'a>(place: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(place).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Answers a request whose path [`is_asked`] knows.
pub async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let path = request.uri().path().to_owned();
    let place = V2Route::of(&path);
    if !matches!(place, Some(V2Route::Keys | V2Route::Members(_) | V2Route::Auth(_))) {
        drain_body::arrive(&mut request).await;
    }
    match place {
        Some(V2Route::Members(place)) => members::serve(member, connection, place, request).await,
        Some(V2Route::Machines) => machines::serve(member, request.method()),
        Some(V2Route::Stats(page)) => stats::serve(member, page, request.method()),
        Some(V2Route::Auth(rest)) => match auth::Page::of(rest) {
            Some(page) => auth::serve(member, connection, page, request).await,
            None => reply::not_found(),
        },
        Some(V2Route::Keys) | None => {
            keys::serve(member, connection, request, PutMode::AsAsked).await
        }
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
