//! Status codes for clients that predate etcd 3.6, which changed three errors from `Unavailable` to
//! `FailedPrecondition`. A Go client tries another endpoint only on the code of its own release.

use api::Error;
use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue};
use tonic::Code;
use transport::rpc::status::Failure;

use crate::metrics::VERSION_HEADER;

/// The errors that are `Unavailable` up to etcd 3.5.
const CHANGED: [Error; 3] =
    [Error::NotSupportedForLearner, Error::NotCapable, Error::ClusterVersionUnavailable];

/// The first release with today's codes.
const CHANGED_IN: (u32, u32) = (3, 6);

/// Gives `failure` the code that the client with this metadata expects.
pub fn adapt(failure: Failure, headers: &HeaderMap) -> Failure {
    let has_changed = failure.code == Code::FailedPrecondition
        && CHANGED.iter().any(|error| error.text() == failure.text);
    if has_changed && is_older(headers) {
        Failure { code: Code::Unavailable, ..failure }
    } else {
        failure
    }
}

/// Third-party clients and early Go clients send no version, and retry only `Unavailable`. `quoratectl` sends
/// none either, but would wait for a lone learner if that were unavailable.
fn is_older(headers: &HeaderMap) -> bool {
    match headers.get(&VERSION_HEADER).and_then(release) {
        Some(release) => release < CHANGED_IN,
        None => {
            !headers.get(USER_AGENT).is_some_and(|name| name.as_bytes().starts_with(b"quoratectl"))
        }
    }
}

/// The major and minor version.
fn release(version: &HeaderValue) -> Option<(u32, u32)> {
    let mut numbers = version.to_str().ok()?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(error: Error, name: &'static str, value: &'static str) -> Code {
        let mut headers = HeaderMap::new();
        headers.insert(name, HeaderValue::from_static(value));
        adapt(error.into(), &headers).code
    }

    #[test]
    fn each_client_gets_the_code_that_its_release_retries() {
        for (name, value, expected) in [
            ("client-api-version", "3.4", Code::Unavailable),
            ("client-api-version", "3.5", Code::Unavailable),
            ("client-api-version", "3.6", Code::FailedPrecondition),
            ("client-api-version", "3.10.1", Code::FailedPrecondition),
            ("client-api-version", "unknown", Code::Unavailable),
            ("user-agent", "grpc-java-netty/1.60.0", Code::Unavailable),
            ("user-agent", "quoratectl/0.3.0", Code::FailedPrecondition),
        ] {
            for error in CHANGED {
                assert_eq!(code(error, name, value), expected, "{value}");
            }
            assert_eq!(code(Error::NotLeader, name, value), Code::FailedPrecondition, "{value}");
        }
    }
}
