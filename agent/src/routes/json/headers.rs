//! Converts HTTP headers to gRPC metadata.

use std::time::Duration;

use http::header::{AUTHORIZATION, USER_AGENT};
use http::{HeaderMap, HeaderName};

use super::errors;
use transport::rpc::metadata;
use transport::rpc::status::Failure;

/// Headers with this prefix become metadata, with the prefix removed.
const PREFIX: &str = "grpc-metadata-";

/// How long the client will wait; gRPC has the header too.
const TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");

/// The metadata of a call.
pub fn of(headers: &HeaderMap) -> HeaderMap {
    let mut metadata = HeaderMap::new();
    for (name, value) in headers {
        let name = match name.as_str().strip_prefix(PREFIX) {
            Some(rest) => HeaderName::try_from(rest).ok(),
            None => Some(name.clone())
                .filter(|name| [AUTHORIZATION, USER_AGENT, TIMEOUT].contains(name)),
        };
        if let Some(name) = name {
            metadata.append(name, value.clone());
        }
    }
    metadata
}

/// How long the client will wait.
///
/// # Errors
/// `InvalidArgument` when the header cannot be read.
pub fn timeout(metadata: &HeaderMap) -> Result<Option<Duration>, Failure> {
    let Some(text) = metadata.get(TIMEOUT) else { return Ok(None) };
    match metadata::timeout(metadata) {
        Some(timeout) => Ok(Some(timeout)),
        None => {
            let text = String::from_utf8_lossy(text.as_bytes());
            Err(errors::invalid(format!("invalid grpc-timeout: {text}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        let pairs = pairs.iter().map(|(name, value)| {
            (HeaderName::from_static(name), value.parse().expect("a header value"))
        });
        pairs.collect()
    }

    #[test]
    fn grpc_metadata_headers_are_forwarded() {
        let request = headers(&[
            ("authorization", "Bearer abc.1"),
            ("grpc-metadata-token", "abc.1"),
            ("grpc-metadata-hasleader", "true"),
            ("grpc-metadata-", "nothing"),
            ("grpc-timeout", "5S"),
            ("token", "forged"),
            ("hasleader", "true"),
            ("content-type", "application/json"),
        ]);
        let expected = headers(&[
            ("authorization", "Bearer abc.1"),
            ("token", "abc.1"),
            ("hasleader", "true"),
            ("grpc-timeout", "5S"),
        ]);
        assert_eq!(of(&request), expected);
    }

    #[test]
    fn timeout_header_is_parsed_or_rejected() {
        assert_eq!(timeout(&headers(&[])), Ok(None));
        let five = timeout(&headers(&[("grpc-timeout", "5S")]));
        assert_eq!(five, Ok(Some(Duration::from_secs(5))));
        let refused = timeout(&headers(&[("grpc-timeout", "xx")])).unwrap_err();
        assert_eq!(refused, errors::invalid("invalid grpc-timeout: xx"));
    }
}
