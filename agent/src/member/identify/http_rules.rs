//! HTTP access rules: allowed origins (CORS) and host names.

use std::collections::HashSet;
use std::sync::Arc;

use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, HOST,
    ORIGIN,
};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Request};
use tokio::sync::Semaphore;

const METHODS: HeaderValue = HeaderValue::from_static("POST, GET, OPTIONS, PUT, DELETE");
const ORIGINS: HeaderValue = HeaderValue::from_static("*");
const HEADERS: HeaderValue = HeaderValue::from_static("accept, content-type, authorization");

/// WebSockets open at once: their connections are no longer counted by the listener.
pub const WEBSOCKETS_MAX: usize = 1024;

/// HTTP settings of the client port.
#[derive(Debug)]
pub struct HttpRules {
    /// `--cors` and `--host-whitelist`.
    pub access: Access,
    /// `--enable-grpc-gateway`.
    pub gateway: bool,
    /// `--enable-v2`.
    pub v2: bool,
    /// Whether this member is also a discovery service (`quorate discovery`).
    pub discovery: bool,
    /// One permit per open WebSocket.
    pub sockets: Arc<Semaphore>,
}

impl HttpRules {
    /// Creates the rules with no WebSocket open.
    pub fn new(access: Access, gateway: bool, v2: bool, discovery: bool) -> Self {
        let sockets = Arc::new(Semaphore::new(WEBSOCKETS_MAX));
        Self { access, gateway, v2, discovery, sockets }
    }
}

/// An allowlist of names.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Allowlist {
    All,
    Of(HashSet<String>),
}

impl Allowlist {
    /// As in etcd, an empty list or one that contains `*` allows everything.
    fn new(names: &[String]) -> Self {
        if names.is_empty() || names.iter().any(|name| name == "*") {
            return Self::All;
        }
        Self::Of(names.iter().cloned().collect())
    }

    fn include(&self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Of(names) => names.contains(name),
        }
    }
}

/// `--cors` and `--host-whitelist`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    origins: Allowlist,
    /// `--cors` is given, so `origins` is the operator's choice.
    are_origins_chosen: bool,
    hosts: Allowlist,
}

impl Access {
    /// Builds the allowlists from the values of the two flags.
    pub fn new(origins: &[String], hosts: &[String]) -> Self {
        Self {
            origins: Allowlist::new(origins),
            are_origins_chosen: !origins.is_empty(),
            hosts: Allowlist::new(hosts),
        }
    }

    /// Returns the request's host name if it is not allowed. This detects DNS rebinding, where a web page
    /// resolves its own name to our address.
    pub fn foreign_host<B>(&self, request: &Request<B>) -> Option<String> {
        let host = host_of(request);
        (!self.hosts.include(host)).then(|| host.to_owned())
    }

    /// Whether a web page of another origin has sent the request, and `--cors` does not allow that origin. A browser
    /// sends a plain POST or opens a WebSocket without asking first, so withholding the CORS headers stops no write.
    pub fn is_from_foreign_page<B>(&self, request: &Request<B>) -> bool {
        let Some(origin) = request.headers().get(ORIGIN) else { return false };
        let Ok(origin) = origin.to_str() else { return true };
        if self.are_origins_chosen && self.origins.include(origin) {
            return false;
        }
        let authority = origin.split_once("://").map(|(_, authority)| authority);
        !authority.is_some_and(|authority| authority.eq_ignore_ascii_case(authority_of(request)))
    }

    /// Adds the CORS response headers if the request's origin is allowed.
    pub fn allow(&self, asked: &HeaderMap, answered: &mut HeaderMap) {
        let Some(origin) = self.allowed_origin(asked) else { return };
        answered.insert(ACCESS_CONTROL_ALLOW_METHODS, METHODS);
        answered.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        answered.insert(ACCESS_CONTROL_ALLOW_HEADERS, HEADERS);
    }

    /// `*` if all origins are allowed, otherwise the request's origin if it is listed.
    fn allowed_origin(&self, asked: &HeaderMap) -> Option<HeaderValue> {
        if self.origins == Allowlist::All {
            return Some(ORIGINS);
        }
        let origin = asked.get(ORIGIN)?;
        origin.to_str().is_ok_and(|name| self.origins.include(name)).then(|| origin.clone())
    }
}

/// The request's host and port. HTTP/2 carries them in the URI.
fn authority_of<B>(request: &Request<B>) -> &str {
    let header = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    header.or_else(|| request.uri().authority().map(Authority::as_str)).unwrap_or_default()
}

/// The request's host without the port.
fn host_of<B>(request: &Request<B>) -> &str {
    let host = authority_of(request);
    let name = match host.rsplit_once(':') {
        // A colon within brackets, or one of several, belongs to an IPv6 address.
        Some((name, port)) if !port.ends_with(']') && !is_bare_v6(name) => name,
        _ => host,
    };
    name.trim_start_matches('[').trim_end_matches(']')
}

fn is_bare_v6(name: &str) -> bool {
    name.contains(':') && !name.starts_with('[')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn access(origins: &[&str], hosts: &[&str]) -> Access {
        let owned =
            |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        Access::new(&owned(origins), &owned(hosts))
    }

    fn origin(access: &Access, asked: Option<&'static str>) -> Option<String> {
        let mut answered = HeaderMap::new();
        let asked = asked.map(|origin| (ORIGIN, HeaderValue::from_static(origin)));
        access.allow(&asked.into_iter().collect(), &mut answered);
        let origin = answered.get(ACCESS_CONTROL_ALLOW_ORIGIN)?;
        assert_eq!(answered[ACCESS_CONTROL_ALLOW_METHODS], "POST, GET, OPTIONS, PUT, DELETE");
        Some(origin.to_str().expect("text").to_owned())
    }

    #[test]
    fn cors_allows_all_origins_or_only_the_listed_ones() {
        for all in [access(&["*"], &[]), access(&[], &[]), access(&["http://a", "*"], &[])] {
            assert_eq!(origin(&all, None).as_deref(), Some("*"));
            assert_eq!(origin(&all, Some("http://b")).as_deref(), Some("*"));
        }
        let some = access(&["http://a", "http://b"], &[]);
        assert_eq!(origin(&some, Some("http://b")).as_deref(), Some("http://b"));
        assert_eq!(origin(&some, Some("http://c")), None);
        assert_eq!(origin(&some, None), None);
    }

    #[test]
    fn page_is_foreign_unless_it_has_our_origin_or_a_chosen_one() {
        let is_foreign = |origins: &[&str], origin: &str| {
            let request = Request::builder().header(HOST, "a:2379").header(ORIGIN, origin);
            access(origins, &[]).is_from_foreign_page(&request.body(()).expect("a request"))
        };
        for other in ["https://shop.example", "http://a:8080", "http://a", "null", "a:2379", ""] {
            assert!(is_foreign(&[], other) && is_foreign(&["http://b"], other), "{other}");
            assert!(!is_foreign(&["*"], other), "{other}");
        }
        assert!(!is_foreign(&[], "http://A:2379") && !is_foreign(&["http://b"], "http://b"));
    }

    #[test]
    fn hosts_are_compared_without_their_port() {
        let access = access(&[], &["etcd.local", "::1", "10.0.0.1"]);
        let foreign = |host: &str| {
            let request = Request::builder().header(HOST, host).body(()).expect("a request");
            access.foreign_host(&request)
        };
        for ours in ["etcd.local", "etcd.local:2379", "[::1]:2379", "[::1]", "::1", "10.0.0.1:1"] {
            assert_eq!(foreign(ours), None, "{ours}");
        }
        for other in ["evil.test", "evil.test:2379", "etcd.local.evil.test", "", ":2379", "[::2]:1"]
        {
            assert!(foreign(other).is_some(), "{other}");
        }
        assert_eq!(foreign("evil.test:2379").as_deref(), Some("evil.test"));
    }

    #[test]
    fn host_comes_from_the_request_line_without_a_host_header() {
        let request = Request::get("http://etcd.local:2379/version").body(()).expect("a request");
        assert_eq!(access(&[], &["etcd.local"]).foreign_host(&request), None);
        assert_eq!(access(&[], &["b"]).foreign_host(&request).as_deref(), Some("etcd.local"));
    }
}
