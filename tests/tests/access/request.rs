//! Request messages, sending them, and telling from the response whether the caller was admitted.

use std::error::Error;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures::{StreamExt, stream};
use http::{HeaderMap, Request, Response};
use http_body_util::{BodyExt, BodyStream, Full, StreamBody};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;

use crate::access::table::{Protocol, Route};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The error texts of failed authentication or authorization in the v3 API.
const DENIALS: [&str; 4] =
    ["permission denied", "user name is empty", "invalid auth token", "user name not found"];

/// A request that is valid enough to reach the permission check. Keys start with `k`; lease 7 holds
/// the key `k/leased`, and lease 9 does not exist, so no lock is ever waited for.
#[derive(Clone, Copy, Debug)]
pub enum Message {
    Empty,
    /// Field 1, with its JSON name and its value.
    Field(&'static str, &'static str),
    /// Serializable, so that a proxy may cache it.
    Range,
    Txn,
    Watch,
    Lease,
    Lock,
    Leader,
    ClearAlarm,
}

impl Message {
    /// The protobuf encoding in a gRPC frame.
    pub fn grpc(self) -> Vec<u8> {
        let field =
            |number: u8, value: &[u8]| [&[number << 3 | 2, value.len() as u8], value].concat();
        let message = match self {
            Self::Empty => Vec::new(),
            Self::Field(_, value) => field(1, value.as_bytes()),
            Self::Range => [field(1, b"k"), vec![7 << 3, 1]].concat(),
            Self::Txn => field(2, &field(1, &field(1, b"k"))),
            Self::Watch => field(1, &field(1, b"k")),
            // Field 2 is the ID in a grant and `keys` in a time-to-live request.
            Self::Lease => vec![1 << 3, 7, 2 << 3, 1],
            Self::Lock => [field(1, b"k"), vec![2 << 3, 9]].concat(),
            Self::Leader => field(1, &[field(1, b"k"), field(2, b"k/9"), vec![3 << 3, 1]].concat()),
            Self::ClearAlarm => vec![1 << 3, 2, 3 << 3, 1],
        };
        [vec![0, 0, 0, 0, message.len() as u8], message].concat()
    }

    pub fn json(self) -> String {
        match self {
            Self::Field("key", key) => {
                return format!(r#"{{"key":"{}"}}"#, BASE64_STANDARD.encode(key));
            }
            Self::Field(name, value) => return format!(r#"{{"{name}":"{value}"}}"#),
            Self::Empty => "{}",
            Self::Range => r#"{"key":"aw==","serializable":true}"#,
            Self::Txn => r#"{"success":[{"request_range":{"key":"aw=="}}]}"#,
            Self::Watch => r#"{"create_request":{"key":"aw=="}}"#,
            Self::Lease => r#"{"ID":7,"keys":true}"#,
            Self::Lock => r#"{"name":"aw==","lease":9}"#,
            Self::Leader => r#"{"leader":{"name":"aw==","key":"ay85","rev":1}}"#,
            Self::ClearAlarm => r#"{"action":"DEACTIVATE","alarm":"NOSPACE"}"#,
        }
        .to_owned()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The request passed authorization; it may have failed for another reason.
    Admitted,
    Denied,
    /// The port has no such route, or closed the connection.
    NotServed,
}

/// Where a request goes and with which credentials.
pub struct Sender<'a> {
    pub address: String,
    pub tls: Option<&'a tls::Client>,
    pub authorization: Option<String>,
}

impl Sender<'_> {
    /// Returns the verdict, and the response up to its first message.
    pub async fn send(&self, route: &Route) -> (Verdict, String) {
        let exchange = tokio::time::timeout(RESPONSE_TIMEOUT, self.exchange(route)).await;
        match exchange.unwrap_or_else(|_| panic!("no response to {route}")) {
            Ok((status, text)) => (verdict(route, status, &text), text),
            Err(error) => (Verdict::NotServed, error.to_string()),
        }
    }

    async fn exchange(&self, route: &Route) -> Result<(u16, String), Box<dyn Error>> {
        let tcp = TcpStream::connect(&self.address).await?;
        tcp.set_nodelay(true)?;
        let stream = TokioIo::new(match self.tls {
            Some(tls) => tls.connect("127.0.0.1", tcp).await?.into(),
            None => tls::Stream::Plain(tcp),
        });
        let mut request = Request::builder().method(route.method);
        if let Some(authorization) = &self.authorization {
            request = request.header("authorization", authorization);
        }
        let body = Full::new(Bytes::from(route.body.clone()));
        // Dropping the set closes the connection, which ends streams.
        let mut connection = tokio::task::JoinSet::new();
        let response = if route.protocol == Protocol::Grpc {
            let (mut sender, driver) = http2::handshake(TokioExecutor::new(), stream).await?;
            connection.spawn(driver);
            let request = request.uri(format!("http://{}{}", self.address, route.path));
            let request =
                request.header("content-type", "application/grpc").header("te", "trailers");
            // The gRPC proxy ends a watch whose client has stopped sending.
            let stays_open = route.path.ends_with("Watch/Watch");
            let rest = stream::pending().take(stays_open.into());
            let body = StreamBody::new(BodyStream::new(body).chain(rest));
            sender.send_request(request.body(body)?).await?
        } else {
            let (mut sender, driver) = http1::handshake(stream).await?;
            connection.spawn(driver);
            let request = request.uri(&route.path).header("host", &self.address);
            sender
                .send_request(request.header("content-type", "application/json").body(body)?)
                .await?
        };
        first_message(response).await
    }
}

fn verdict(route: &Route, status: u16, text: &str) -> Verdict {
    let is_v3 = route.protocol != Protocol::Http;
    if status == 401 || (is_v3 && DENIALS.iter().any(|denial| text.contains(denial))) {
        return Verdict::Denied;
    }
    let is_missing = status == 501
        || text.contains("404 page not found")
        || text.starts_with("grpc-status 12 ")
        || (route.protocol == Protocol::Grpc && status != 200);
    // A response to HEAD has no body to tell a missing page from a missing key. The key exists.
    if is_missing || (route.method == "HEAD" && status == 404) {
        Verdict::NotServed
    } else {
        Verdict::Admitted
    }
}

async fn first_message(response: Response<Incoming>) -> Result<(u16, String), Box<dyn Error>> {
    let (head, mut body) = response.into_parts();
    let mut text = grpc_status(&head.headers).unwrap_or_default();
    // A gRPC frame's five-byte prefix may arrive before its message.
    while text.len() <= 5 {
        let Some(frame) = body.frame().await.transpose()? else { break };
        match frame.data_ref() {
            Some(data) => text += &String::from_utf8_lossy(data),
            None => text = frame.trailers_ref().and_then(grpc_status).unwrap_or_default(),
        }
        if text.starts_with("\0\0\0\0\0") {
            break;
        }
    }
    Ok((head.status.as_u16(), text))
}

fn grpc_status(headers: &HeaderMap) -> Option<String> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap().replace("%20", " "));
    Some(format!(
        "grpc-status {} {}",
        text("grpc-status")?,
        text("grpc-message").unwrap_or_default()
    ))
}
