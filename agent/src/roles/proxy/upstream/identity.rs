//! Keeps members from authenticating a forwarded request by the common name of the proxy's certificate.
//!
//! No single header does that for every server, so a request may get two:
//!
//! | Server | gRPC | v2 API | JSON gateway |
//! |---|---|---|---|
//! | Quorate | [`FORWARDED`] | [`FORWARDED`] | [`FORWARDED`] |
//! | etcd | [`FORWARDED`] | [`NO_CREDENTIALS`] | never uses the name |
//! | one that ignores the marker | [`NO_CREDENTIALS`] | [`NO_CREDENTIALS`] | never uses the name |
//!
//! gRPC calls get both unless the server is known to be etcd 3.4 or 3.5: etcd 3.4 rejects an invalid
//! token even while authentication is off.

use std::path::Path;

use http::header::{ACCEPT, AUTHORIZATION, WARNING};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use serde::Deserialize;
use tonic::Status;
use transport::rpc::method::Method;
use transport::rpc::status;

use crate::routes::forwarded::{FORWARDED, NO_CREDENTIALS};
use crate::routes::json;

const ANY_TYPE: HeaderValue = HeaderValue::from_static("*/*");

const WHY_UNAUTHORIZED: HeaderValue = HeaderValue::from_static(
    "199 - \"the proxy's certificate does not authenticate its clients; send a user and password\"",
);

/// Request extension for a call that the proxy makes for itself, which its certificate may authenticate.
#[derive(Clone, Copy, Debug)]
pub struct OwnCall;

/// The headers that forwarded gRPC calls need on one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Masking {
    /// The proxy presents no common name.
    Unneeded,
    /// The server honours [`FORWARDED`].
    Marker,
    /// The server may not, so calls without a token also get [`NO_CREDENTIALS`].
    MarkerAndToken,
}

impl Masking {
    /// Chooses by the body of the server's `/version` page.
    pub fn for_version_page(page: &[u8]) -> Self {
        #[derive(Deserialize)]
        struct Page {
            etcdserver: String,
        }
        // Every Quorate release reports 3.7 or later.
        let is_etcd = serde_json::from_slice(page).is_ok_and(|Page { etcdserver }| {
            ["3.4.", "3.5."].iter().any(|series| etcdserver.starts_with(series))
        });
        if is_etcd { Self::Marker } else { Self::MarkerAndToken }
    }

    /// Adds the headers to a call. Returns whether [`NO_CREDENTIALS`] stands in for a token.
    pub fn apply(self, head: &mut Parts) -> bool {
        if self == Self::Unneeded || head.extensions.get::<OwnCall>().is_some() {
            return false;
        }
        head.headers.insert(FORWARDED, ANY_TYPE);
        // An HTTP-only port serves a path such as /v2/keys whatever the content type is.
        if Method::from_path(head.uri.path()).is_none() {
            return fill_authorization(&mut head.headers);
        }
        self == Self::MarkerAndToken
            && !head.headers.contains_key("token")
            && fill_authorization(&mut head.headers)
    }
}

/// Adds the headers to a plain HTTP request. Returns whether [`NO_CREDENTIALS`] was among them.
pub fn mask_http(path: &str, headers: &mut HeaderMap) -> bool {
    headers.insert(FORWARDED, ANY_TYPE);
    if json::asked(path).is_none() {
        return fill_authorization(headers);
    }
    // etcd's gateway derives its own marker from this header.
    headers.entry(ACCEPT).or_insert(ANY_TYPE);
    false
}

/// etcd's v2 API treats a blank header as a missing one, so a blank one is replaced too.
fn fill_authorization(headers: &mut HeaderMap) -> bool {
    let is_missing =
        headers.get(AUTHORIZATION).is_none_or(|value| value.as_bytes().trim_ascii().is_empty());
    if is_missing {
        headers.insert(AUTHORIZATION, NO_CREDENTIALS);
    }
    is_missing
}

/// Turns a server's rejection of [`NO_CREDENTIALS`] into the error for a call without a token.
pub fn explain_call(headers: &mut HeaderMap) {
    let rejected = api::Error::InvalidAuthToken;
    if Status::from_header_map(headers).is_some_and(|status| status.message() == rejected.text()) {
        let error = api::Error::UserEmpty;
        headers.extend(status::error_trailers(error.code(), error.text()));
    }
}

/// Says why an HTTP request that was sent with [`NO_CREDENTIALS`] is unauthorized.
pub fn explain_http<B>(response: &mut Response<B>) {
    if response.status() == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(WARNING, WHY_UNAUTHORIZED);
    }
}

/// Whether the first certificate in the file has a common name; true when that cannot be determined.
/// Blocks.
pub fn has_common_name(cert_file: &Path) -> bool {
    let is_nameless = || {
        let text = std::fs::read(cert_file).ok()?;
        let blocks = tls::pem::blocks(&text).ok()?;
        let leaf = blocks.iter().find(|block| block.label.ends_with("CERTIFICATE"))?;
        let (_, certificate) = x509_parser::parse_x509_certificate(&leaf.der).ok()?;
        Some(certificate.subject().iter_common_name().next().is_none())
    };
    is_nameless() != Some(true)
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    const RANGE: &str = "/etcdserverpb.KV/Range";

    fn masked(masking: Masking, path: &str, sent: &[(&str, &str)]) -> HeaderMap {
        let with = |request: http::request::Builder, (name, value): &(&str, &str)| {
            request.header(*name, *value)
        };
        let request = sent.iter().fold(Request::post(path), with).body(()).expect("valid");
        let mut head = request.into_parts().0;
        masking.apply(&mut head);
        head.headers
    }

    #[test]
    fn only_a_server_known_to_be_etcd_is_trusted_with_the_marker_alone() {
        let of = |page: &str| Masking::for_version_page(page.as_bytes());
        assert_eq!(of(r#"{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}"#), Masking::Marker);
        assert_eq!(of(&api::version_page(Some("3.5.0"))), Masking::MarkerAndToken);
        assert_eq!(of("404 page not found"), Masking::MarkerAndToken);
    }

    #[test]
    fn request_without_token_gets_an_invalid_placeholder_token() {
        let headers = masked(Masking::MarkerAndToken, RANGE, &[]);
        assert!(headers.contains_key(FORWARDED) && headers[AUTHORIZATION] == NO_CREDENTIALS);
        let headers = masked(Masking::MarkerAndToken, RANGE, &[("token", "a.1")]);
        assert!(headers.contains_key(FORWARDED) && !headers.contains_key(AUTHORIZATION));
        assert!(!masked(Masking::Marker, RANGE, &[]).contains_key(AUTHORIZATION));
        assert!(masked(Masking::Unneeded, RANGE, &[]).is_empty());
    }

    #[test]
    fn v2_request_with_grpc_content_type_is_masked_as_v2() {
        let sent = [("token", "a.1"), ("authorization", " "), ("authorization", "b")];
        let headers = masked(Masking::Marker, "/v2/keys/a", &sent);
        assert_eq!(Vec::from_iter(headers.get_all(AUTHORIZATION)), [NO_CREDENTIALS]);
    }
}
