//! Gateway errors: the gRPC code and text as JSON, with the matching HTTP status. The format has changed
//! between etcd releases, so the fields of all of them are included.

use http::header::CONTENT_TYPE;
use http::{HeaderValue, Response, StatusCode};
use serde::Serialize;
use tonic::Code;

use transport::rpc::response_body::Answer;
use transport::rpc::status::Failure;

/// The type of every answer.
pub const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// A failed call.
#[derive(Serialize)]
struct ErrorBody<'a> {
    /// A copy of `message`, for clients of releases before 3.6.
    error: &'a str,
    code: i32,
    message: &'a str,
    /// etcd attaches none.
    details: [(); 0],
}

impl<'a> From<&'a Failure> for ErrorBody<'a> {
    fn from(failure: &'a Failure) -> Self {
        let text = &failure.text;
        Self { error: text, code: failure.code as i32, message: text, details: [] }
    }
}

/// The end of a failed stream.
#[derive(Serialize)]
struct StreamErrorBody<'a> {
    error: StreamError<'a>,
}

#[derive(Serialize)]
struct StreamError<'a> {
    code: i32,
    message: &'a str,
    details: [(); 0],
    /// The last three fields are the format before etcd 3.6.
    grpc_code: i32,
    http_code: u16,
    http_status: &'a str,
}

impl<'a> From<&'a Failure> for StreamError<'a> {
    fn from(failure: &'a Failure) -> Self {
        let (code, status) = (failure.code as i32, http_status(failure.code));
        Self {
            code,
            message: &failure.text,
            details: [],
            grpc_code: code,
            http_code: status.as_u16(),
            http_status: status.canonical_reason().unwrap_or_default(),
        }
    }
}

/// The request cannot be read.
pub fn invalid(text: impl Into<String>) -> Failure {
    Failure::new(Code::InvalidArgument, text.into())
}

/// The answer to a call that failed.
pub fn answer(failure: &Failure) -> Response<Answer> {
    with_status(http_status(failure.code), json(&ErrorBody::from(failure)))
}

/// The answer to a stream that failed before it answered anything.
pub fn of_stream(failure: &Failure) -> Response<Answer> {
    with_status(http_status(failure.code), line(failure))
}

/// The last line of a stream that failed.
pub fn line(failure: &Failure) -> Vec<u8> {
    let mut line = json(&StreamErrorBody { error: failure.into() });
    line.push(b'\n');
    line
}

/// No such path.
pub fn not_found() -> Response<Answer> {
    answer(&Failure::new(Code::NotFound, "Not Found"))
}

/// The path takes POST alone.
pub fn method_not_allowed() -> Response<Answer> {
    let mut response = answer(&Failure::new(Code::Unimplemented, "Method Not Allowed"));
    response.headers_mut().insert(http::header::ALLOW, HeaderValue::from_static("POST"));
    response
}

fn json(body: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(body).expect("numbers and text are JSON")
}

fn with_status(status: StatusCode, body: Vec<u8>) -> Response<Answer> {
    let mut response = Response::new(Answer::Full(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, JSON);
    response
}

/// grpc-gateway's table, second version.
fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        // 499, "client closed request": nginx's number, which has no name in the registry.
        Code::Cancelled => StatusCode::from_u16(499).expect("three digits"),
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => {
            StatusCode::BAD_REQUEST
        }
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_has_code_text_and_status() {
        let failure = Failure::from(api::Error::Compacted);
        let response = answer(&failure);
        assert_eq!(response.status(), StatusCode::BAD_REQUEST);
        assert_eq!(response.headers()[CONTENT_TYPE], "application/json");
        let Answer::Full(body) = response.into_body() else { panic!("a full body") };
        let text = "etcdserver: mvcc: required revision has been compacted";
        assert_eq!(
            body,
            format!(r#"{{"error":"{text}","code":11,"message":"{text}","details":[]}}"#)
        );
    }

    #[test]
    fn stream_error_is_a_separate_line() {
        let response = of_stream(&Failure::new(Code::Unavailable, "\"x\""));
        assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
        let Answer::Full(body) = response.into_body() else { panic!("a full body") };
        let expected = concat!(
            r#"{"error":{"code":14,"message":"\"x\"","details":[],"#,
            r#""grpc_code":14,"http_code":503,"http_status":"Service Unavailable"}}"#,
            "\n"
        );
        assert_eq!(body, expected);
    }
}
