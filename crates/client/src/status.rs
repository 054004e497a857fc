//! How a gRPC call ended, read from headers or trailers.

use http::{HeaderMap, Response, StatusCode};

use crate::CallError;

const UNIMPLEMENTED: u32 = 12;

/// Reads `grpc-status`, which must be there, and turns anything but 0 into an error.
pub fn check_trailers(trailers: &HeaderMap) -> Result<(), CallError> {
    let Some(status) = trailers.get("grpc-status") else {
        return Err(CallError::Reply("no grpc-status"));
    };
    if status.as_bytes() == b"0" {
        return Ok(());
    }
    let code = status.to_str().ok().and_then(|text| text.parse().ok()).unwrap_or(2);
    let message = trailers.get("grpc-message").map(|text| decoded(text.as_bytes()));
    Err(CallError::Status { code, message: message.unwrap_or_default() })
}

/// Decodes gRPC's percent-encoding. Invalid escapes are left unchanged.
fn decoded(text: &[u8]) -> String {
    percent_encoding::percent_decode(text).decode_utf8_lossy().into_owned()
}

/// Checks the response headers, which already contain the status if the call failed immediately.
pub fn check_head<B>(response: &Response<B>) -> Result<(), CallError> {
    if response.status() != StatusCode::OK {
        return Err(http_error(response.status()));
    }
    if response.headers().contains_key("grpc-status") {
        check_trailers(response.headers())
    } else {
        Ok(())
    }
}

/// Maps the HTTP status 404 to `Unimplemented`, as gRPC does. For methods that a server may lack; for others, a 404
/// means a wrong endpoint and the next one is tried.
pub fn not_found_as_unimplemented(error: CallError) -> CallError {
    if error == http_error(StatusCode::NOT_FOUND) {
        CallError::Status { code: UNIMPLEMENTED, message: error.to_string() }
    } else {
        error
    }
}

fn http_error(status: StatusCode) -> CallError {
    CallError::Transport(format!("HTTP status {status}").into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_messages_are_percent_decoded() {
        assert_eq!(decoded(b"a%3A 100% %c3%a9 %zz%4"), "a: 100% \u{e9} %zz%4");
    }

    #[test]
    fn only_an_explicit_zero_is_success() {
        let mut trailers = HeaderMap::new();
        assert_eq!(check_trailers(&trailers), Err(CallError::Reply("no grpc-status")));
        trailers.insert("grpc-status", "8".parse().unwrap());
        let error = check_trailers(&trailers).unwrap_err();
        assert_eq!(error.class(), "RESOURCE_EXHAUSTED(8)");
        trailers.insert("grpc-status", "0".parse().unwrap());
        assert_eq!(check_trailers(&trailers), Ok(()));
    }
}
