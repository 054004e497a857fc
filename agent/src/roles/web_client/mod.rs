//! Requests to discovery services, Kubernetes and member lists: adds URLs, redirects and HTTP proxies to
//! [`client::http1`], which says why the member does not use reqwest. Each request has its own connection.

mod error;

use std::time::Duration;

use bytes::Bytes;
use client::http1;
use http::header::{CONTENT_TYPE, HOST, LOCATION};
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Uri};
use tls::{Alpn, Client, ClientFiles, Policy};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

pub use self::error::{SendError, WebError};

const CONNECT_MAX: Duration = Duration::from_secs(5);

/// Redirects that are followed, as in etcd.
const REDIRECTS_MAX: usize = 10;

/// Maximum response size. The discovery directory of the largest cluster takes a few kilobytes.
const ANSWER_BYTES_MAX: usize = 4 << 20;

/// Maximum size of a proxy's response to CONNECT.
const PROXY_BYTES_MAX: usize = 8 << 10;

const FORM: HeaderValue = HeaderValue::from_static("application/x-www-form-urlencoded");

/// An answer of whatever status.
#[derive(Debug)]
pub struct Page {
    /// The response status.
    pub status: StatusCode,
    /// The response headers.
    pub headers: HeaderMap,
    /// The complete response body.
    pub body: Bytes,
}

/// Sends requests directly or through an HTTP proxy.
#[derive(Clone, Debug)]
pub struct WebClient {
    /// A container may have no CA certificates at all, which is an error only for https.
    tls: Result<Client, tls::Error>,
    proxy: Option<Authority>,
}

impl WebClient {
    /// `files` configures TLS; `proxy` is the URL or the `host:port` of an HTTP proxy. Blocks.
    ///
    /// # Errors
    /// When one of them cannot be used.
    pub fn new(files: ClientFiles, proxy: Option<&str>) -> anyhow::Result<Self> {
        let proxy = proxy.map(|proxy| {
            let address = proxy.strip_prefix("http://").unwrap_or(proxy).trim_end_matches('/');
            let found = address.parse::<Authority>().ok().filter(|at| at.port().is_some());
            found.ok_or_else(|| {
                anyhow::anyhow!("expected a proxy URL of the form http://host:port, not {proxy:?}")
            })
        });
        let policy = Policy { alpn: vec![Alpn::Http11], ..Policy::default() };
        let tls = if files == ClientFiles::default() {
            Client::open(files, policy)
        } else {
            Ok(Client::open(files, policy)?)
        };
        Ok(Self { tls, proxy: proxy.transpose()? })
    }

    /// Sends a request with an optional form body, and follows redirects.
    ///
    /// # Errors
    /// One line that names the host, if no complete response arrives.
    pub async fn ask(
        &self,
        method: &Method,
        url: &str,
        form: Option<&str>,
    ) -> Result<Page, WebError> {
        let mut url: Uri = url.parse().map_err(|_| WebError::InvalidUrl { url: url.to_owned() })?;
        let headers: HeaderMap = form.map(|_| (CONTENT_TYPE, FORM)).into_iter().collect();
        for _ in 0..=REDIRECTS_MAX {
            let page = self.send(method, &url, headers.clone(), form.unwrap_or_default()).await;
            let page = page.map_err(|error| {
                let authority = url.authority().map_or("", Authority::as_str);
                let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
                WebError::Send { host: host.to_owned(), cause: Box::new(error) }
            })?;
            if !page.status.is_redirection() {
                return Ok(page);
            }
            let Some(location) = page.headers.get(LOCATION) else { return Ok(page) };
            url = redirect_target(&url, location.as_bytes()).ok_or_else(|| {
                WebError::InvalidRedirect { url: url.to_string(), location: location.clone() }
            })?;
        }
        Err(WebError::TooManyRedirects { url: url.to_string(), limit: REDIRECTS_MAX })
    }

    /// Sends a request and follows no redirect, so that credentials go to `url` alone.
    ///
    /// # Errors
    /// The reason as a clause, if no complete response arrives.
    pub async fn send(
        &self,
        method: &Method,
        url: &Uri,
        headers: HeaderMap,
        body: &str,
    ) -> Result<Page, SendError> {
        let is_secure = url.scheme() == Some(&Scheme::HTTPS);
        let authority = url.authority().ok_or(SendError::NoHost)?;
        let port = authority.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
        let address = format!("{}:{port}", authority.host());
        let at = self.proxy.as_ref().map_or(address.as_str(), Authority::as_str);
        let connected = timeout(CONNECT_MAX, transport::tcp::connect(at)).await;
        let connected =
            connected.map_err(|_| SendError::ConnectTimeout { address: at.to_owned() })?;
        let mut stream = connected.map_err(SendError::Connect)?;
        // A proxy needs the absolute URL, unless it is tunnelling.
        let target = if self.proxy.is_some() && !is_secure {
            url.clone()
        } else {
            url.path_and_query()
                .map(PathAndQuery::as_str)
                .unwrap_or("/")
                .parse()
                .map_err(SendError::InvalidPath)?
        };
        let mut request = Request::new(Bytes::from(body.to_owned()));
        *request.headers_mut() = headers;
        (*request.method_mut(), *request.uri_mut()) = (method.clone(), target);
        let host = HeaderValue::from_str(authority.as_str()).map_err(SendError::InvalidHost)?;
        request.headers_mut().insert(HOST, host);
        if !is_secure {
            return exchange(tls::Stream::Plain(stream), request).await;
        }
        if self.proxy.is_some() {
            pass_through(&mut stream, &address).await?;
        }
        let host = authority.host().trim_matches(['[', ']']);
        let tls = self.tls.as_ref().map_err(|error| SendError::TlsSetup(error.clone()))?;
        let stream = tls.connect(host, stream).await.map_err(SendError::Handshake)?;
        exchange(stream.into(), request).await
    }
}

/// Percent-encodes a value for a form or a query string.
pub fn encoded(text: &str) -> String {
    client::percent::encoded(text.as_bytes())
}

/// Opens a tunnel to `address` through a proxy with CONNECT.
async fn pass_through(stream: &mut TcpStream, address: &str) -> Result<(), SendError> {
    let question = format!("CONNECT {address} HTTP/1.1\r\nHost: {address}\r\n\r\n");
    stream.write_all(question.as_bytes()).await.map_err(SendError::ProxyIo)?;
    let mut answer = Vec::new();
    while !answer.ends_with(b"\r\n\r\n") {
        if answer.len() == PROXY_BYTES_MAX {
            return Err(SendError::ProxyResponseTooLong);
        }
        // Byte by byte: what follows belongs to the connection.
        answer.push(stream.read_u8().await.map_err(SendError::ProxyIo)?);
    }
    let line = String::from_utf8_lossy(&answer);
    let line = line.lines().next().unwrap_or_default();
    match line.split(' ').nth(1) {
        Some("200") => Ok(()),
        _ => Err(SendError::ProxyRejected { status_line: line.to_owned() }),
    }
}

async fn exchange(stream: tls::Stream, request: Request<Bytes>) -> Result<Page, SendError> {
    let response = http1::send(stream, request).await.map_err(SendError::Http)?;
    let (head, body) = response.into_parts();
    let body = http1::read_body(body, ANSWER_BYTES_MAX).await.map_err(SendError::Body)?;
    Ok(Page { status: head.status, headers: head.headers, body })
}

/// Where a redirect leads: a whole URL, or a path of the same server.
fn redirect_target(url: &Uri, location: &[u8]) -> Option<Uri> {
    let location: Uri = location.try_into().ok()?;
    if location.authority().is_some() {
        return Some(location).filter(|location| location.scheme().is_some());
    }
    let mut parts = url.clone().into_parts();
    parts.path_and_query = location.into_parts().path_and_query;
    Uri::from_parts(parts).ok()
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// A server that sends `answers` on successive connections, and returns the requests it received.
    async fn server(answers: &'static [&'static str]) -> (String, tokio::task::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound").to_string();
        let serving = host::task::spawn(async move {
            let mut asked = String::new();
            for answer in answers {
                let (mut stream, _) = listener.accept().await.expect("a client");
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(stream.read_u8().await.expect("a request"));
                }
                asked += String::from_utf8_lossy(&request).lines().next().expect("a line");
                asked.push('\n');
                stream.write_all(answer.as_bytes()).await.expect("the response is written");
            }
            asked
        });
        (address, serving)
    }

    #[tokio::test]
    async fn redirects_are_followed_and_proxy_requests_use_the_absolute_url() {
        let (address, serving) = server(&[
            "HTTP/1.1 307 x\r\nlocation: /b?c=d\r\ncontent-length: 0\r\n\r\n",
            "HTTP/1.1 404 x\r\ncontent-length: 2\r\n\r\nno",
            "HTTP/1.1 200 x\r\ncontent-length: 0\r\n\r\n",
        ])
        .await;
        let client = WebClient::new(ClientFiles::default(), None).expect("a client");
        let page = client.ask(&Method::GET, &format!("http://{address}/a"), None).await;
        let page = page.expect("an answer");
        assert_eq!((page.status, &page.body[..]), (StatusCode::NOT_FOUND, &b"no"[..]));
        let proxied = WebClient::new(ClientFiles::default(), Some(&address)).expect("a client");
        proxied.ask(&Method::GET, "http://registry.test/e", None).await.expect("an answer");
        let asked = serving.await.expect("the server task finishes");
        let lines = "GET /a HTTP/1.1\nGET /b?c=d HTTP/1.1\nGET http://registry.test/e HTTP/1.1\n";
        assert_eq!(asked, lines);
    }

    #[tokio::test]
    async fn rejected_connect_reports_the_proxys_status_line() {
        let (address, _serving) = server(&["HTTP/1.1 403 Forbidden\r\n\r\n"]).await;
        let client = WebClient::new(ClientFiles::default(), Some(&format!("http://{address}/")));
        let client = client.expect("a client");
        let error = client.ask(&Method::GET, "https://registry.test/a", None).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "registry.test: the proxy rejected CONNECT: HTTP/1.1 403 Forbidden"
        );
        assert!(WebClient::new(ClientFiles::default(), Some("proxy")).is_err(), "without a port");
    }

    #[test]
    fn form_values_are_percent_encoded() {
        assert_eq!(encoded("a b=http://ü:1"), "a%20b%3Dhttp%3A%2F%2F%C3%BC%3A1");
    }

    #[test]
    fn redirects_lead_to_other_servers_or_paths() {
        let url: Uri = "http://a:1/b?c".parse().expect("a URL");
        for (location, expected) in [("/d", "http://a:1/d"), ("https://e/f?g", "https://e/f?g")] {
            assert_eq!(
                redirect_target(&url, location.as_bytes()).expect("a URL").to_string(),
                expected
            );
        }
    }
}
