//! Requests to the v2 API of the source or the target.

use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine};
use client::percent::encoded;
use http::{HeaderValue, Method, StatusCode};

use crate::data::migrate::side::{AttemptError, ClusterClient};
use crate::session::v2::{Connection, EndpointError, KEYS, Reply, Request};

/// The most that an error quotes of a response.
const QUOTED_BYTES_MAX: usize = 300;

/// One side's v2 API.
pub struct V2Api<'a> {
    /// The same cluster's v3 API.
    pub side: &'a ClusterClient,
    /// Temporary files go next to this path.
    pub beside: &'a Path,
    connection: Connection,
    /// `Authorization` values, the last accepted one first. Which one applies changes when authentication is enabled.
    credentials: Vec<Option<HeaderValue>>,
}

impl<'a> V2Api<'a> {
    /// Does not connect yet.
    pub fn new(side: &'a ClusterClient, beside: &'a Path) -> Self {
        let basic = side.session.v2_login.iter().map(|(name, password)| {
            format!("Basic {}", BASE64_STANDARD.encode(format!("{name}:{password}")))
        });
        // While only v3 authentication is on, Quorate's v2 API takes the v3 root token.
        let token = side.session.token().or_else(|| side.target.token.clone());
        let values = basic.chain(token).filter_map(|text| HeaderValue::from_str(&text).ok());
        let credentials = values.map(Some).chain([None]).collect();
        Self { side, beside, connection: Connection::to(&side.target), credentials }
    }

    /// Sends a request, with each credential in turn while it is unauthorized. Fails if no endpoint responds.
    pub async fn send(&mut self, request: &Request) -> Result<(StatusCode, Reply), EndpointError> {
        let mut left = self.credentials.len();
        loop {
            let response = self.connection.exchange(request, self.credentials[0].clone()).await?;
            left -= 1;
            if response.0 != StatusCode::UNAUTHORIZED || left == 0 {
                return Ok(response);
            }
            self.credentials.rotate_left(1);
        }
    }

    /// Sends a request that must succeed.
    pub async fn write(&mut self, request: Request) -> Result<(), AttemptError> {
        let is_deletion = request.method() == Method::DELETE;
        let side = self.side.name;
        let unreachable = |cause| AttemptError::Retry(format!("{side} is unreachable: {cause}"));
        match self.send(&request).await.map_err(unreachable)? {
            (status, _) if status.is_success() => Ok(()),
            // The key has expired, or its directory was deleted.
            (StatusCode::NOT_FOUND, _) if is_deletion => Ok(()),
            (status, reply) => Err(self.refusal(status, &reply)),
        }
    }

    /// Whether a key exists.
    pub async fn has_key(&mut self, path: &str) -> Result<bool, AttemptError> {
        let response = self.send(&key(Method::GET, path).query("quorum", "true")).await;
        Ok(response.map_err(|error| AttemptError::Retry(error.to_string()))?.0.is_success())
    }

    /// The error for a response with a failing status.
    pub fn refusal(&self, status: StatusCode, reply: &Reply) -> AttemptError {
        let body = String::from_utf8_lossy(&reply.body[..reply.body.len().min(QUOTED_BYTES_MAX)]);
        let text = format!("the v2 API of {} responded {status}: {}", self.side.name, body.trim());
        if status.is_server_error() { AttemptError::Retry(text) } else { AttemptError::fatal(text) }
    }
}

/// A request for the key at `path`.
pub fn key(method: Method, path: &str) -> Request {
    let parts: Vec<_> = path.split('/').map(|part| encoded(part.as_bytes())).collect();
    Request::new(method, format!("{KEYS}{}", parts.join("/")))
}

/// A request for a user or a role; `kind` is `users` or `roles`.
pub fn record(method: Method, kind: &str, name: &str) -> Request {
    Request::new(method, format!("/v2/auth/{kind}/{}", encoded(name.as_bytes())))
}
