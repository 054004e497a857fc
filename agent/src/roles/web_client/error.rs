//! Why a web request failed. Each message includes its cause, so no error has a `source`.

use std::error::Error;
use std::io;

use http::HeaderValue;
use http::header::InvalidHeaderValue;
use http::uri::InvalidUri;

/// Why a request that follows redirects got no complete response.
#[derive(Debug, thiserror::Error)]
pub enum WebError {
    #[error("{url:?} is not a valid URL")]
    InvalidUrl { url: String },
    #[error("{host}: {cause}")]
    Send { host: String, cause: Box<SendError> },
    #[error("{url} redirects to {location:?}, which is not a valid URL")]
    InvalidRedirect { url: String, location: HeaderValue },
    #[error("{url}: more than {limit} redirects")]
    TooManyRedirects { url: String, limit: usize },
}

/// Why a single request got no complete response. Displays as a clause.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error("the URL has no host")]
    NoHost,
    #[error("{0}")]
    InvalidHost(InvalidHeaderValue),
    #[error("{0}")]
    InvalidPath(InvalidUri),
    #[error("{address} does not accept connections")]
    ConnectTimeout { address: String },
    #[error("{0}")]
    Connect(io::Error),
    #[error("the proxy: {0}")]
    ProxyIo(io::Error),
    #[error("the proxy sent no valid response to CONNECT")]
    ProxyResponseTooLong,
    #[error("the proxy rejected CONNECT: {status_line}")]
    ProxyRejected { status_line: String },
    #[error("{0}")]
    TlsSetup(tls::Error),
    #[error("{0}")]
    Handshake(tls::HandshakeError),
    #[error("{0}")]
    Http(hyper::Error),
    #[error("{0}")]
    Body(Box<dyn Error + Send + Sync>),
}
