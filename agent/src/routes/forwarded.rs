//! Requests that a proxy forwards: the certificate of the connection is the proxy's, so it does not
//! identify the caller.

use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue};
use transport::rpc::caller::Connection;

/// Marks a forwarded request. etcd ignores the certificate's common name for the same header.
pub const FORWARDED: HeaderName = HeaderName::from_static("grpcgateway-accept");

/// The `Authorization` value with which a proxy says that its client sent no credentials. Servers that
/// do not know it take it for invalid credentials, which also keeps them from using the certificate.
pub const NO_CREDENTIALS: HeaderValue = HeaderValue::from_static("Anonymous");

/// For a forwarded request, removes [`NO_CREDENTIALS`] and returns the connection without its common
/// name. Any client may send the marker: it can only lose rights by it.
pub fn anonymize(connection: &Connection, headers: &mut HeaderMap) -> Option<Connection> {
    // Proxies mark requests only over TLS, so plain connections do not pay for the look-up.
    if !connection.is_secure || !headers.contains_key(FORWARDED) {
        return None;
    }
    if headers.get(AUTHORIZATION) == Some(&NO_CREDENTIALS) {
        headers.remove(AUTHORIZATION);
    }
    Some(Connection { common_name: None, ..connection.clone() })
}
