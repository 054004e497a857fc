//! A proxy's connections to one member: one HTTP/2 connection per thread for gRPC, and an HTTP/1 pool for
//! other requests.
//!
//! The pool is our own because reqwest does not hand back a request that was never sent, and only such a
//! request may go to the next member.

mod calls;
mod identity;

use std::collections::HashMap;
use std::io;
use std::thread::{self, ThreadId};
use std::time::Duration;

use bytes::Bytes;
use client::http1;
use http::header::HOST;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{HeaderValue, Request, Response, StatusCode, Uri};
use http_body_util::Full;
use hyper::body::Incoming;
use parking_lot::Mutex;
use tls::{Alpn, ClientFiles, Policy};
use tokio::net::TcpStream;
use tokio::time::timeout;
use transport::rpc::request_body::RequestBody;

pub use self::calls::{CallAnswer, KeepAlive};
use self::calls::{Calls, Refused};
pub use self::identity::OwnCall;
use super::addresses::AddressError;
use super::members::Endpoint;
use super::{addresses, socket};

/// Maximum number of pooled HTTP/1 connections.
const SPARE_MAX: usize = 128;

/// The time limit for `/readyz`, whose own checks take up to 5 s.
const READINESS_WAIT_MAX: Duration = Duration::from_secs(10);

/// How all members are reached over TLS.
#[derive(Clone, Debug)]
pub struct Security {
    http1: tls::Client,
    http2: tls::Client,
    /// Members could treat the certificate's common name as a user. The files are read once, so this cannot
    /// change.
    has_common_name: bool,
}

impl Security {
    /// Loads the certificate files. Blocks.
    ///
    /// # Errors
    /// When a file cannot be used.
    pub fn new(files: ClientFiles) -> Result<Self, tls::Error> {
        let client = |alpn| {
            let policy = Policy { alpn: vec![alpn], ..Policy::default() };
            tls::Client::open(files.clone(), policy)
        };
        let (http1, http2) = (client(Alpn::Http11)?, client(Alpn::H2)?);
        let cert = files.cert_and_key.as_ref().map(|(cert, _)| cert);
        let named = cert.filter(|cert| identity::has_common_name(cert));
        if let Some(cert) = named {
            tracing::info!(
                cert = %cert.display(),
                "the certificate's common name does not authenticate clients of this proxy; with \
                 authentication enabled they need their own credentials"
            );
        }
        Ok(Self { http1, http2, has_common_name: named.is_some() })
    }
}

/// Why a member gave no answer.
pub enum Failed {
    /// The request was not sent, so it can be retried on another member.
    Unreached(String),
    /// The member declined the request unprocessed, as when it sheds its clients. Another member may get the request.
    Declined(String),
    /// The request may have been executed.
    Lost(String),
}

/// One member.
pub struct Upstream {
    address: String,
    authority: Authority,
    scheme: Scheme,
    security: Option<Security>,
    keepalive: KeepAlive,
    /// One connection per thread: a call that crosses threads takes about 50% longer.
    calls: Mutex<HashMap<ThreadId, Calls>>,
    /// Held while connecting, so that many calls make one connection.
    connecting: tokio::sync::Mutex<()>,
    spare: Mutex<Vec<http1::Sender>>,
}

impl Upstream {
    /// Does not connect yet. Uses TLS if the URL starts with `https://`, or has no scheme and `is_secure`
    /// is set.
    ///
    /// # Errors
    /// What is wrong with the URL, as a clause.
    pub fn new(url: &str, security: &Security, is_secure: bool) -> Result<Self, AddressError> {
        let address = addresses::host_and_port(url)?;
        let is_secure = match url.split_once("://") {
            Some((scheme, _)) => scheme.eq_ignore_ascii_case("https"),
            None => is_secure,
        };
        let authority = address
            .parse()
            .map_err(|_| AddressError::InvalidAuthority { address: address.clone() })?;
        let (scheme, security) =
            if is_secure { (Scheme::HTTPS, Some(security.clone())) } else { (Scheme::HTTP, None) };
        let (keepalive, calls, connecting, spare) = Default::default();
        Ok(Self { address, authority, scheme, security, keepalive, calls, connecting, spare })
    }

    /// Replaces the default keepalive settings.
    pub fn pinged(self, keepalive: KeepAlive) -> Self {
        Self { keepalive, ..self }
    }

    /// Whether connections to this member use TLS.
    pub fn uses_tls(&self) -> bool {
        self.security.is_some()
    }

    /// Forwards a gRPC call, streaming its body.
    ///
    /// # Errors
    /// If no response headers arrive.
    pub async fn call(
        &self,
        mut request: Request<RequestBody>,
    ) -> Result<Response<CallAnswer>, Failed> {
        *request.uri_mut() = self.uri(request.uri());
        request.headers_mut().remove(HOST);
        // The member may just have closed the cached connection, so retry once with a new one.
        for _ in 0..2 {
            let calls = match self.connected().await {
                Ok(calls) => calls,
                Err(error) => return Err(Failed::Unreached(error.to_string())),
            };
            match calls.call(request).await {
                Ok(answer) => return Ok(answer),
                Err(Refused::Closed(unsent)) => request = *unsent,
                Err(Refused::Declined(error)) => return Err(Failed::Declined(error.to_string())),
                Err(Refused::Lost(error)) => return Err(Failed::Lost(error.to_string())),
            }
        }
        Err(Failed::Unreached(
            "the member closed the connection before the request was sent".to_owned(),
        ))
    }

    /// Forwards a plain HTTP request.
    ///
    /// # Errors
    /// As [`Self::call`].
    pub async fn fetch(
        &self,
        mut request: Request<Full<Bytes>>,
    ) -> Result<Response<Incoming>, Failed> {
        let host = HeaderValue::from_str(self.authority.as_str())
            .expect("an authority is a valid header value");
        request.headers_mut().entry(HOST).or_insert(host);
        let (mut head, body) = request.into_parts();
        let is_anonymous =
            self.has_common_name() && identity::mask_http(head.uri.path(), &mut head.headers);
        let mut pending = PendingFetch { spare: &self.spare, is_answered: false };
        let mut response = self.send(Request::from_parts(head, body)).await?;
        pending.is_answered = true;
        drop(pending);
        if is_anonymous {
            identity::explain_http(&mut response);
        }
        Ok(response)
    }

    fn has_common_name(&self) -> bool {
        self.security.as_ref().is_some_and(|security| security.has_common_name)
    }

    async fn send(&self, mut request: Request<Full<Bytes>>) -> Result<Response<Incoming>, Failed> {
        // A spare connection may be closed by the member at any moment: then a new one is made.
        while let Some(mut spare) = self.spare() {
            match spare.try_send_request(request).await {
                Ok(response) => {
                    self.keep(spare);
                    return Ok(response);
                }
                Err(mut error) => match error.take_message() {
                    Some(unsent) => request = unsent,
                    None => return Err(Failed::Lost(error.into_error().to_string())),
                },
            }
        }
        let mut fresh = match self.open().await {
            Ok(fresh) => fresh,
            Err(error) => return Err(Failed::Unreached(error.to_string())),
        };
        let sent = fresh.send_request(request).await;
        let response = sent.map_err(|error| Failed::Lost(error.to_string()))?;
        self.keep(fresh);
        Ok(response)
    }

    /// The URL of the same path at this member.
    fn uri(&self, uri: &Uri) -> Uri {
        let path = uri.path_and_query().cloned();
        Uri::builder()
            .scheme(self.scheme.clone())
            .authority(self.authority.clone())
            .path_and_query(path.unwrap_or(PathAndQuery::from_static("/")))
            .build()
            .expect("all parts are valid")
    }

    async fn connected(&self) -> io::Result<Calls> {
        if let Some(calls) = self.open_calls() {
            return Ok(calls);
        }
        let _alone = self.connecting.lock().await;
        if let Some(calls) = self.open_calls() {
            return Ok(calls);
        }
        let calls = self.open_for_calls().await?;
        let mut all = self.calls.lock();
        all.retain(|_, calls| !calls.is_closed());
        all.insert(thread::current().id(), calls.clone());
        Ok(calls)
    }

    fn open_calls(&self) -> Option<Calls> {
        let calls = self.calls.lock().get(&thread::current().id()).cloned();
        calls.filter(|calls| !calls.is_closed())
    }

    async fn open_for_calls(&self) -> io::Result<Calls> {
        let stream = socket::connect(&self.address).await?;
        let stream = self.secured(stream, |security| &security.http2).await?;
        let calls = Calls::open(stream, self.keepalive).await.map_err(io::Error::other)?;
        if self.has_common_name() {
            calls.masked(self.uri(&Uri::from_static("/version"))).await
        } else {
            Ok(calls)
        }
    }

    async fn open(&self) -> io::Result<http1::Sender> {
        let stream = socket::connect(&self.address).await?;
        let stream = self.secured(stream, |security| &security.http1).await?;
        http1::handshake(stream).await.map_err(io::Error::other)
    }

    async fn secured(
        &self,
        stream: TcpStream,
        client: impl Fn(&Security) -> &tls::Client,
    ) -> io::Result<tls::Stream<TcpStream>> {
        let Some(security) = &self.security else { return Ok(tls::Stream::Plain(stream)) };
        let host = self.authority.host().trim_matches(['[', ']']);
        let connected = client(security).connect(host, stream).await;
        connected.map(tls::Stream::from).map_err(io::Error::other)
    }

    /// Takes an idle connection from the pool.
    fn spare(&self) -> Option<http1::Sender> {
        let mut spare = self.spare.lock();
        spare.retain(|requests| !requests.is_closed());
        let ready = spare.iter().position(http1::Sender::is_ready)?;
        Some(spare.swap_remove(ready))
    }

    /// Returns a connection to the pool, possibly while its response is still streaming. A full pool evicts
    /// a busy connection, or long polls would force a new connection for every other request. An evicted
    /// connection closes after its response.
    fn keep(&self, requests: http1::Sender) {
        let mut spare = self.spare.lock();
        if spare.len() == SPARE_MAX {
            let Some(busy) = spare.iter().position(|kept| !kept.is_ready()) else { return };
            spare.remove(busy);
        }
        spare.push(requests);
    }
}

impl Endpoint for Upstream {
    fn address(&self) -> &str {
        &self.address
    }

    async fn answers(&self) -> io::Result<()> {
        socket::connect(&self.address).await.map(drop)
    }

    async fn serves(&self) -> io::Result<()> {
        let request = Request::get("/readyz").header(HOST, self.authority.as_str());
        let request = request.body(Full::default()).map_err(io::Error::other)?;
        let asking =
            async { self.open().await?.send_request(request).await.map_err(io::Error::other) };
        // Any other status counts as ready: old releases of etcd lack this page.
        if timeout(READINESS_WAIT_MAX, asking).await??.status() == StatusCode::SERVICE_UNAVAILABLE {
            return Err(io::Error::other("the member is not ready"));
        }
        Ok(())
    }
}

/// Empties the pool when a request fails, or its client gives up. Whatever killed that request's connection has probably
/// killed the idle ones too, and each of them would cost another request.
struct PendingFetch<'a> {
    spare: &'a Mutex<Vec<http1::Sender>>,
    is_answered: bool,
}

impl Drop for PendingFetch<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            self.spare.lock().clear();
        }
    }
}
