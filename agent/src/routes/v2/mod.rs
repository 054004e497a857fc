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

use self::keys::Puts;
use self::stats::Page;
use crate::member::Member;
use crate::routes::http::{drain_body, reply};
use transport::rpc::caller::Connection;
use transport::rpc::response_body::Answer;

/// Everything about keys is at this path and below.
const KEYS: &str = "/v2/keys";

/// What a path leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place<'a> {
    Keys,
    /// Holds the rest of the path.
    Members(&'a str),
    Machines,
    Stats(Page),
    /// Users and roles; holds the rest of the path.
    Auth(&'a str),
}

impl<'a> Place<'a> {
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
    Place::of(path).is_some()
}

/// What follows `place` in a path; empty when it is the same.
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
    let place = Place::of(&path);
    if !matches!(place, Some(Place::Keys | Place::Members(_) | Place::Auth(_))) {
        drain_body::arrive(&mut request).await;
    }
    match place {
        Some(Place::Members(place)) => members::serve(member, connection, place, request).await,
        Some(Place::Machines) => machines::serve(member, request.method()),
        Some(Place::Stats(page)) => stats::serve(member, page, request.method()),
        Some(Place::Auth(rest)) => match auth::Page::of(rest) {
            Some(page) => auth::serve(member, connection, page, request).await,
            None => reply::not_found(),
        },
        Some(Place::Keys) | None => keys::serve(member, connection, request, Puts::AsAsked).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_v2_paths_are_routed() {
        for (path, expected) in [
            ("/v2/keys", Place::Keys),
            ("/v2/keys/", Place::Keys),
            ("/v2/keys/a/b", Place::Keys),
            ("/v2/members", Place::Members("")),
            ("/v2/members/12", Place::Members("/12")),
            ("/v2/machines", Place::Machines),
            ("/v2/stats/self", Place::Stats(Page::Itself)),
            ("/v2/auth/enable", Place::Auth("/enable")),
            ("/v2/auth/users", Place::Auth("/users")),
            ("/v2/auth/roles/root", Place::Auth("/roles/root")),
        ] {
            assert_eq!(Place::of(path), Some(expected), "{path}");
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
