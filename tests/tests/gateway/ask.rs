//! Requests as `curl` makes them.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use quorate_tests::{Page, WebRequest, fetch};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::task::JoinHandle;

/// Timeout for one line of a streamed response.
const LINE_TIMEOUT: Duration = Duration::from_secs(20);

/// `curl -d body address/v3/path`.
pub async fn post(address: &str, path: &str, body: impl Into<Bytes>) -> Page {
    let mut request = WebRequest::get(address, &format!("/v3/{path}")).method(Method::POST);
    request.body = body.into();
    fetch(request).await.unwrap_or_else(|error| panic!("{path}: {error}"))
}

pub fn json(page: &Page) -> Value {
    serde_json::from_str(&page.body).unwrap_or_else(|error| panic!("{error} in {page:?}"))
}

/// A streamed response, read only as far as the test requests.
pub struct Stream {
    pub status: StatusCode,
    pub headers: HeaderMap,
    body: Incoming,
    unread: Vec<u8>,
    connection: JoinHandle<()>,
}

impl Stream {
    /// Sends the request and waits for the response headers.
    pub async fn open(address: &str, path: &str, body: impl Into<Bytes>) -> Self {
        let stream = TcpStream::connect(address).await.unwrap();
        let (mut sender, connection) =
            hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.unwrap();
        let connection = tokio::spawn(async move { drop(connection.await) });
        let request = Request::post(format!("/v3/{path}"))
            .header("host", address)
            .body(Full::new(body.into()))
            .unwrap();
        let answer = tokio::time::timeout(LINE_TIMEOUT, sender.send_request(request));
        let (head, body) = answer.await.unwrap().unwrap().into_parts();
        Self { status: head.status, headers: head.headers, body, unread: Vec::new(), connection }
    }

    /// The next line, or what is left at the end.
    pub async fn line(&mut self) -> Option<Value> {
        loop {
            if let Some(end) = self.unread.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.unread.drain(..=end).collect();
                return Some(serde_json::from_slice(&line).unwrap());
            }
            let frame = tokio::time::timeout(LINE_TIMEOUT, self.body.frame()).await;
            match frame.expect("a line in time") {
                Some(frame) => {
                    self.unread.extend(frame.unwrap().into_data().unwrap_or_default());
                }
                None if self.unread.is_empty() => return None,
                None => self.unread.push(b'\n'),
            }
        }
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.connection.abort();
    }
}
