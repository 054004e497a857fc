//! HTTP/1.1 requests to a member's client port, one connection each: for the v2 API, `/health` and `/metrics`.

use bytes::Bytes;
use http::header::HOST;
use http::{HeaderMap, HeaderValue, Request, StatusCode};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};

use crate::connect::secure;
use crate::credentials::Address;
use crate::{CallError, Credentials, SetupError};

/// An established connection on which nothing has been sent. It lives on the current `LocalSet`.
pub struct Connection {
    address: Address,
    sender: SendRequest<Full<Bytes>>,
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
                let socket = TcpStream::connect(host).await.map_err(|it| failed(&address, &it))?;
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
        match Limited::new(self.body, bytes_max).collect().await {
            Ok(body) => Ok(body.to_bytes()),
            Err(error) if error.is::<LengthLimitError>() => {
                Err(CallError::Reply("the response is too large"))
            }
            Err(error) => Err(failed(&self.address, &*error)),
        }
    }
}

async fn start<S>(
    address: &Address,
    credentials: &Credentials,
    socket: S,
) -> Result<SendRequest<Full<Bytes>>, CallError>
where
    S: AsyncRead + AsyncWrite + Unpin + 'static,
{
    let stream = TokioIo::new(secure(address, credentials, socket).await?);
    let (sender, connection) = handshake(stream).await.map_err(|it| failed(address, &it))?;
    // It ends when the sender and the response are dropped, and reports its errors through them.
    tokio::task::spawn_local(connection);
    Ok(sender)
}

/// Reports the innermost cause: hyper's own text is only "connection error".
fn failed(address: &Address, error: &(dyn std::error::Error + 'static)) -> CallError {
    let cause = std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error);
    CallError::Transport(format!("{address}: {cause}"))
}
