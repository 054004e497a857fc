//! The `quorate admin` client: sends one request over the socket and prints the response.

use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use bytes::Bytes;
use client::http1;
use http::header::{CONTENT_TYPE, HOST};
use http::{Request, Response, StatusCode};
use hyper::body::Incoming;
use json_types::error::ErrorResponse;
use serde_json::Value;
use thiserror::Error;
use tokio::net::UnixStream;

use super::command::Command;
use super::snapshot_file::{SaveError, SnapshotFile};

/// Maximum response size: many times the status of the largest cluster.
const RESPONSE_BYTES_MAX: usize = 4 << 20;

/// Exit code for a rejected or unanswered request.
const REFUSED: u8 = 1;

/// Exit code when no member listens on the socket.
const UNREACHABLE: u8 = 3;

/// Why a request to the admin socket got no response.
#[derive(Debug, Error)]
enum RequestError {
    #[error(
        "no member listens on {path}: {error}; check that the member is running and that this is its admin socket"
    )]
    Unreachable { path: String, error: io::Error },
    #[error("permission denied on {path}: run as root or as the member's user")]
    Denied { path: String },
    #[error("no response on {path} within {seconds} s; the operation may still be running")]
    TimedOut { path: String, seconds: u64 },
    #[error("incomplete response on {path}: {reason}")]
    Incomplete { path: String, reason: String },
    #[error(transparent)]
    File(SaveError),
}

impl RequestError {
    fn exit_code(&self) -> u8 {
        match self {
            Self::Unreachable { .. } => UNREACHABLE,
            Self::Denied { .. }
            | Self::TimedOut { .. }
            | Self::Incomplete { .. }
            | Self::File(_) => REFUSED,
        }
    }
}

/// Sends the request, prints the response and returns the exit code.
pub fn run(command: &Command) -> ExitCode {
    match request_with_timeout(command) {
        Ok((status, text)) => {
            let mut stdout = io::stdout();
            // Ignore a closed pipe, as when the output goes to `head`.
            let _ = stdout.write_all(text.as_bytes()).and_then(|()| stdout.write_all(b"\n"));
            if status.is_success() {
                return ExitCode::SUCCESS;
            }
            crate::logging::complain(line(status, &text));
            ExitCode::from(REFUSED)
        }
        Err(error) => {
            eprintln!("quorate: {error}");
            ExitCode::from(error.exit_code())
        }
    }
}

/// The human-readable message of an error response.
fn line(status: StatusCode, text: &str) -> String {
    match serde_json::from_str::<ErrorResponse>(text) {
        Ok(response) if !response.error.is_empty() => response.error,
        _ => format!("the member responded with {status}"),
    }
}

fn request_with_timeout(command: &Command) -> Result<(StatusCode, String), RequestError> {
    let path = command.socket.display().to_string();
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(|error| {
            RequestError::Incomplete { path: path.clone(), reason: error.to_string() }
        })?;
    runtime.block_on(async {
        let limit = command.timeout;
        let late = || RequestError::TimedOut { path, seconds: limit.as_secs() };
        tokio::time::timeout(limit, ask(command)).await.map_err(|_| late())?
    })
}

async fn ask(command: &Command) -> Result<(StatusCode, String), RequestError> {
    let stream = connect(&command.socket).await?;
    let file = command.file.as_deref().map(SnapshotFile::create).transpose();
    let file = file.map_err(RequestError::File)?;
    let response = send(command, stream).await?;
    let (status, body) = (response.status(), response.into_body());
    if let Some(file) = file
        && status.is_success()
    {
        return Ok((status, file.fill(body).await.map_err(RequestError::File)?));
    }
    let body = http1::read_body(body, RESPONSE_BYTES_MAX).await;
    let bytes = body.map_err(|error| incomplete(command, error.to_string()))?;
    Ok((status, String::from_utf8_lossy(&bytes).into_owned()))
}

async fn connect(socket: &Path) -> Result<UnixStream, RequestError> {
    UnixStream::connect(socket).await.map_err(|error| {
        let path = socket.display().to_string();
        match error.kind() {
            io::ErrorKind::PermissionDenied => RequestError::Denied { path },
            _ => RequestError::Unreachable { path, error },
        }
    })
}

async fn send(command: &Command, stream: UnixStream) -> Result<Response<Incoming>, RequestError> {
    let body = command.body.as_ref().map(Value::to_string).unwrap_or_default();
    let request = Request::builder()
        .method(&command.method)
        .uri(&command.path)
        .header(HOST, "quorate")
        .header(CONTENT_TYPE, "application/json")
        .body(Bytes::from(body))
        .map_err(|error| incomplete(command, error.to_string()))?;
    http1::send(stream, request).await.map_err(|error| {
        let hint = "the member closes connections from users other than root and its own user";
        incomplete(command, format!("{error}; {hint}"))
    })
}

fn incomplete(command: &Command, reason: String) -> RequestError {
    RequestError::Incomplete { path: command.socket.display().to_string(), reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_line_uses_the_message_from_the_member() {
        let text = r#"{"error":"the last one","code":"last-voter"}"#;
        assert_eq!(line(StatusCode::CONFLICT, text), "the last one");
        assert_eq!(line(StatusCode::BAD_GATEWAY, "?"), "the member responded with 502 Bad Gateway");
    }
}
