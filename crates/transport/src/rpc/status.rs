//! gRPC's outcome as HTTP/2 headers: `grpc-status` and the percent-encoded `grpc-message`.

use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName, HeaderValue, Response};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use tonic::Code;

use super::response_body::Answer;

const GRPC: HeaderValue = HeaderValue::from_static("application/grpc");
const GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
const GRPC_MESSAGE: HeaderName = HeaderName::from_static("grpc-message");
const OK: HeaderValue = HeaderValue::from_static("0");

/// A failed call: the gRPC code and text that the client receives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The gRPC code.
    pub code: Code,
    /// The status message; clients match on this text.
    pub text: std::borrow::Cow<'static, str>,
    /// The call was definitely not executed, and another member can serve it.
    pub is_unprocessed: bool,
}

impl Failure {
    /// A failure that is not in etcd's table, such as those of the gRPC layer itself.
    pub fn new(code: Code, text: impl Into<std::borrow::Cow<'static, str>>) -> Self {
        Self { code, text: text.into(), is_unprocessed: false }
    }
}

impl From<api::Error> for Failure {
    fn from(error: api::Error) -> Self {
        let is_unprocessed = error == api::Error::HasLeft;
        Self { code: error.code(), text: error.text().to_owned().into(), is_unprocessed }
    }
}

/// The trailers of a call that succeeded.
pub fn ok_trailers() -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(1);
    trailers.insert(GRPC_STATUS, OK);
    trailers
}

/// The trailers of a call that failed.
pub fn error_trailers(code: Code, text: &str) -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(2);
    put_error(&mut trailers, code, text);
    trailers
}

/// The response of a successful call, or of a stream that starts successfully.
pub fn with_body(body: Answer) -> Response<Answer> {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, GRPC);
    response
}

/// The Trailers-Only response of a call that failed before any message was sent.
pub fn failure(code: Code, text: &str) -> Response<Answer> {
    let mut response = with_body(Answer::Empty);
    put_error(response.headers_mut(), code, text);
    response
}

/// Marks the response to a call that was not executed and that another member can serve.
#[derive(Clone, Copy, Debug)]
struct Unprocessed;

/// Like [`failure`], for a call that was not executed, so that the client may retry it elsewhere even if it is a write.
pub fn unprocessed(failure: &Failure) -> Response<Answer> {
    let mut response = self::failure(failure.code, &failure.text);
    response.extensions_mut().insert(Unprocessed);
    response
}

/// Whether a response was made by [`unprocessed`].
pub fn is_unprocessed(response: &Response<Answer>) -> bool {
    response.extensions().get::<Unprocessed>().is_some()
}

fn put_error(headers: &mut HeaderMap, code: Code, text: &str) {
    headers.insert(GRPC_STATUS, HeaderValue::from(api::grpc_code(code)));
    if !text.is_empty() {
        headers.insert(GRPC_MESSAGE, percent_encoded(text));
    }
}

/// Printable ASCII stays, everything else and `%` become `%XX` (PROTOCOL-HTTP2, "Status-Message").
fn percent_encoded(text: &str) -> HeaderValue {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
    let encoded = utf8_percent_encode(text, ESCAPED).to_string();
    HeaderValue::try_from(encoded).expect("printable ASCII is a header value")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_survive_as_header_values() {
        assert_eq!(percent_encoded("etcdserver: no leader"), "etcdserver: no leader");
        assert_eq!(percent_encoded("100%\n\u{e9}"), "100%25%0A%C3%A9");
        assert_eq!(percent_encoded("\x1f ~\x7f"), "%1F ~%7F");
    }

    /// A write whose outcome is not known must not be repeated by the client on its own.
    #[test]
    fn only_requests_that_certainly_had_no_effect_are_unprocessed() {
        assert!(Failure::from(api::Error::HasLeft).is_unprocessed);
        for unknown in [api::Error::Stopped, api::Error::Timeout, api::Error::LeaderChanged] {
            assert!(!Failure::from(unknown).is_unprocessed);
        }
        let (left, stopped) = (api::Error::HasLeft, api::Error::Stopped);
        assert_eq!((left.code(), left.text()), (stopped.code(), stopped.text()));
    }

    #[test]
    fn a_failure_is_trailers_only() {
        let response = failure(Code::NotFound, "gone");
        assert_eq!(response.headers()["grpc-status"], "5");
        assert_eq!(response.headers()["grpc-message"], "gone");
        assert!(http_body::Body::is_end_stream(response.body()));
    }
}
