//! The HTTP/1.1 client of `quorate`, and of `quoratectl` for a member's v2 API, `/health` and `/metrics`.
//!
//! [`Connection`] connects to an endpoint. [`send`] and [`handshake`] take a stream that the caller has connected: the
//! admin socket, a tunnel through an HTTP proxy, or a proxy's connection to a member.
//!
//! reqwest serves backup stores and the charm, but not these callers:
//! - `quorate` does not link it. It would add about 30 crates, among them `url`, `idna` and ICU, to the member and to
//!   `quorate admin`, which starts many times in each hook of the charm.
//! - It connects and performs the TLS handshake itself. These callers need `tls::Client`, which can verify another name
//!   than the URL's host, such as a Unix socket's file name.
//! - It does not hand back a request that was never sent, which a proxy passes to the next member.

use std::error::Error;

use bytes::Bytes;
use http::header::HOST;
use http::{HeaderMap, HeaderValue, Request, StatusCode};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::UnixStream;
use transport::tcp;

use crate::connect::secure;
use crate::credentials::Address;
use crate::{CallError, Credentials, SetupError};

/// Sends requests on one connection, one at a time.
pub type Sender = SendRequest<Full<Bytes>>;

/// An established connection to an endpoint, on which nothing has been sent.
pub struct Connection {
    address: Address,
    sender: Sender,
}

/// A response whose body has not been read yet.
pub struct Response {
    /// The status code.
    pub status: StatusCode,
    /// The headers.
    pub headers: HeaderMap,
    address: Address,
    body: Incoming,
}

impl Connection {
    /// Connects to `endpoint`, without a time limit. TLS credentials must offer HTTP/1.1.
    ///
    /// # Errors
    /// When the endpoint is malformed or unreachable, or the TLS handshake fails.
    pub async fn open(endpoint: &str, credentials: &Credentials) -> Result<Self, SetupError> {
        let (_, address) = credentials.address(endpoint)?;
        let sender = match &address {
            Address::Host(host) => {
                let socket = tcp::connect(host).await.map_err(|it| failed(&address, &it))?;
                start(&address, credentials, socket).await?
            }
            Address::Socket(path) => {
                let socket = UnixStream::connect(path).await.map_err(|it| failed(&address, &it))?;
                start(&address, credentials, socket).await?
            }
        };
        Ok(Self { address, sender })
    }

    /// Sends a request whose URI is a path, and waits for the response's headers.
    ///
    /// # Errors
    /// When the connection fails; the server may have executed the request.
    pub async fn send(self, request: Request<Bytes>) -> Result<Response, CallError> {
        let Self { address, mut sender } = self;
        let mut request = request.map(Full::new);
        let host =
            HeaderValue::from_str(address.authority()).map_err(|it| failed(&address, &it))?;
        request.headers_mut().insert(HOST, host);
        let response = sender.send_request(request).await.map_err(|it| failed(&address, &it))?;
        let (head, body) = response.into_parts();
        Ok(Response { status: head.status, headers: head.headers, address, body })
    }
}

impl Response {
    /// Reads the whole body.
    ///
    /// # Errors
    /// When the connection fails, or the body has more than `bytes_max` bytes.
    pub async fn body(self, bytes_max: usize) -> Result<Bytes, CallError> {
        match read_body(self.body, bytes_max).await {
            Ok(body) => Ok(body),
            Err(error) if error.is::<LengthLimitError>() => {
                Err(CallError::Reply("the response is too large"))
            }
            Err(error) => Err(failed(&self.address, &*error)),
        }
    }
}

/// Sends the only request of `stream`, and waits for the response's headers. The caller sets the header `Host`.
///
/// # Errors
/// When the connection fails; the server may have executed the request.
pub async fn send<S>(stream: S, request: Request<Bytes>) -> hyper::Result<http::Response<Incoming>>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    handshake(stream).await?.send_request(request.map(Full::new)).await
}

/// Starts HTTP/1.1 on `stream`. The connection closes once the sender and the last response are dropped.
///
/// # Errors
/// When hyper cannot set up the connection; nothing has been sent.
pub async fn handshake<S>(stream: S) -> hyper::Result<Sender>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // The connection reports its errors through the sender and the response.
    host::task::spawn(connection);
    Ok(sender)
}

/// Reads a whole body.
///
/// # Errors
/// When the connection fails, or [`LengthLimitError`] if the body has more than `bytes_max` bytes.
pub async fn read_body(
    body: Incoming,
    bytes_max: usize,
) -> Result<Bytes, Box<dyn Error + Send + Sync>> {
    Ok(Limited::new(body, bytes_max).collect().await?.to_bytes())
}

async fn start<S>(
    address: &Address,
    credentials: &Credentials,
    socket: S,
) -> Result<Sender, CallError>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    handshake(secure(address, credentials, socket).await?).await.map_err(|it| failed(address, &it))
}

/// Reports the innermost cause: hyper's own text is only "connection error".
fn failed(address: &Address, error: &(dyn Error + 'static)) -> CallError {
    let cause = std::iter::successors(Some(error), |&error| error.source()).last().unwrap_or(error);
    CallError::Transport(format!("{address}: {cause}").into())
}
