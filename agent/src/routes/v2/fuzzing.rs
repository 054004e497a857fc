//! Entry point for the fuzz target of v2 requests (`tests/fuzz`).

use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue, Method, Uri};
use store::v2::{Path, UnixNanos, Write};
use transport::rpc::caller::Connection;

use super::form::Form;
use super::parameters::Parameters;
use super::{KEYS, below, logged_path, login, parse_key, registry};

/// What a request for `/v2/keys` asks of the tree.
pub enum KeysRequest {
    /// Reads a node, and with the flag all nodes below it.
    Read(Path, bool),
    /// Changes the tree.
    Write(Write),
}

/// Parses a request as the router does. `body` is also tried as the `Authorization` header. `None` if the request is
/// invalid or not for a key.
pub fn parse(method: &Method, uri: &Uri, body: &[u8], now: UnixNanos) -> Option<KeysRequest> {
    let header = HeaderValue::from_bytes(body).map(|value| (AUTHORIZATION, value));
    login::of(&Connection::default(), &header.into_iter().collect::<HeaderMap>());
    if super::is_asked(uri.path()) || registry::is_asked(uri.path()) {
        logged_path(uri.path());
    }
    let mut form = Form::default();
    form.add(body).and_then(|()| form.add(uri.query().unwrap_or_default().as_bytes())).ok()?;
    let parameters = Parameters::read(&form, method).ok()?;
    let path = parse_key(below(KEYS, uri.path())?)?;
    Some(match *method {
        Method::GET => KeysRequest::Read(path, parameters.is_recursive()),
        _ => KeysRequest::Write(parameters.into_write(method, path, now)),
    })
}
