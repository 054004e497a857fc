//! Requests to the v2 API, with failover between endpoints.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use client::percent::encoded;
use client::v2::etcd_index;
use client::{CallError, Credentials, SetupError, http1};
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderValue, Method, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tls::{Alpn, ClientFiles, Policy};
use transport::shedding::{HAS_ALTERNATIVE, REFUSED};

use crate::model::failure::without_errno;
use crate::output::complain;
use crate::session::target::Target;

/// Largest response: a recursive listing of a very large store.
const BODY_BYTES_MAX: usize = 1 << 30;

/// Largest response that does not hold keys.
const SMALL_BODY_BYTES_MAX: usize = 16 << 20;

/// Longest path and query that the HTTP library takes.
const TARGET_BYTES_MAX: usize = 65_534;

/// The path below which the keys are.
pub const KEYS: &str = "/v2/keys";

const FORM: &str = "application/x-www-form-urlencoded";
const JSON: &str = "application/json";

/// A request to the v2 API.
pub struct Request {
    method: Method,
    /// The path with its query, percent-encoded.
    target: String,
    content_type: &'static str,
    body: String,
    /// A watch: no time limit applies to the response's body.
    pub is_watch: bool,
}

/// A successful response.
pub struct Reply {
    /// The header `X-Etcd-Index`; 0 without it.
    pub index: u64,
    pub body: Bytes,
    /// The member sheds its clients, and has not processed the request.
    is_refusal: bool,
}

/// The endpoints of a cluster and the credentials for them.
pub struct Connection {
    /// The endpoint that responded last is first.
    pub endpoints: Vec<String>,
    pub files: ClientFiles,
    pub authorization: Option<HeaderValue>,
    /// The limit for connecting to one endpoint, and again for its response headers; zero for none.
    pub header_timeout: Duration,
    /// The limit for a request that is not a watch; zero for none.
    pub total_timeout: Duration,
    /// Print each request as a curl command on stderr.
    pub is_debug: bool,
}

/// Why a request gave no result.
#[derive(Debug, Error)]
pub enum RequestError {
    /// The server refused a request for keys.
    #[error("{}: {} ({}) [{}]", .0.error_code, .0.message, .0.cause, .0.index)]
    Key(ErrorBody),
    /// The server refused another request, or its response is unusable.
    #[error("{0}")]
    Refused(String),
    /// No endpoint responded; holds the cause for each one that was tried.
    #[error("{}", unavailable(.0))]
    Unavailable(Vec<String>),
    /// `--total-timeout` has passed.
    #[error("context deadline exceeded")]
    Deadline,
}

/// Why one endpoint gave no response.
#[derive(Debug, Error)]
pub enum EndpointError {
    /// The list of endpoints is empty, so nothing was tried.
    #[error("")]
    NoEndpoints,
    #[error("{0} (see --ca-file, --cert-file and --key-file)")]
    TlsFiles(tls::Error),
    #[error(transparent)]
    Setup(SetupError),
    #[error("{}", cause(.0))]
    Call(CallError),
    #[error("client: endpoint {url} exceeded header timeout")]
    HeaderTimeout { url: String },
    /// [`Connection::total_timeout`] has passed.
    #[error("context deadline exceeded")]
    Deadline,
}

/// The JSON body of an error response. Only errors of keys have more than a message.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ErrorBody {
    pub error_code: u32,
    pub message: String,
    pub cause: String,
    pub index: u64,
}

/// A failed request to one endpoint.
struct Attempt {
    cause: EndpointError,
    /// The request may have reached the server.
    was_sent: bool,
}

impl RequestError {
    /// Whether the server says that the user or role does not exist; `kind` is `user` or `role`. The v2 auth API has
    /// no error codes.
    pub fn is_missing(&self, kind: &str, name: &str) -> bool {
        let missing = format!("{kind} {name} does not exist").to_lowercase();
        self.to_string().to_lowercase().contains(&missing)
    }
}

impl Request {
    /// A request without a body.
    pub fn new(method: Method, target: String) -> Self {
        Self { method, target, content_type: FORM, body: String::new(), is_watch: false }
    }

    /// The HTTP method.
    pub fn method(&self) -> &Method {
        &self.method
    }

    /// Adds a query parameter.
    pub fn query(mut self, name: &str, value: impl AsRef<[u8]>) -> Self {
        let separator = if self.target.contains('?') { '&' } else { '?' };
        self.target += &format!("{separator}{name}={}", encoded(value.as_ref()));
        self
    }

    /// Adds a form field to the body.
    pub fn field(mut self, name: &str, value: impl AsRef<[u8]>) -> Self {
        let separator = if self.body.is_empty() { "" } else { "&" };
        self.body += &format!("{separator}{name}={}", encoded(value.as_ref()));
        self
    }

    /// Sets a JSON body.
    pub fn json(self, body: &serde_json::Value) -> Self {
        Self { content_type: JSON, body: body.to_string(), ..self }
    }
}

impl Reply {
    /// Decodes the body. serde_json refuses more than 128 levels of nesting.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, RequestError> {
        serde_json::from_slice(&self.body).map_err(|error| {
            RequestError::Refused(format!("client: response is invalid json: {error}"))
        })
    }
}

impl Connection {
    /// A connection with the endpoints, certificates and request timeout of a v3 command.
    pub fn to(target: &Target) -> Self {
        let url = |endpoint: &String| {
            if !endpoint.contains("://") && target.is_tls(endpoint) {
                format!("https://{endpoint}")
            } else {
                endpoint.clone()
            }
        };
        Self {
            endpoints: target.endpoints.iter().map(url).collect(),
            files: target.files.clone(),
            authorization: None,
            header_timeout: Duration::ZERO,
            total_timeout: target.call_max,
            is_debug: false,
        }
    }

    /// Returns the response of the first endpoint that gives one, whatever its status. The request may be sent twice.
    pub async fn exchange(
        &mut self,
        request: &Request,
        authorization: Option<HeaderValue>,
    ) -> Result<(StatusCode, Reply), EndpointError> {
        if request.target.len() > TARGET_BYTES_MAX {
            let body = format!("a key exceeds {TARGET_BYTES_MAX} bytes in a URL").into();
            return Ok((StatusCode::URI_TOO_LONG, Reply { index: 0, body, is_refusal: false }));
        }
        self.authorization = authorization;
        let mut cause = EndpointError::NoEndpoints;
        for _ in 0..self.endpoints.len() {
            match within(self.total_timeout, self.send_to(&self.endpoints[0], request, false)).await
            {
                Some(Ok(response)) => return Ok(response),
                Some(Err(attempt)) => cause = attempt.cause,
                None => cause = EndpointError::Deadline,
            }
            self.endpoints.rotate_left(1);
        }
        Err(cause)
    }

    /// Sends a request to the first endpoint that responds. A write that may have arrived is never sent again.
    pub async fn send(&mut self, request: &Request) -> Result<Reply, RequestError> {
        if request.target.len() > TARGET_BYTES_MAX {
            let text =
                format!("the key and the compared value exceed {TARGET_BYTES_MAX} bytes in a URL");
            return Err(RequestError::Refused(text));
        }
        let limit = if request.is_watch { Duration::ZERO } else { self.total_timeout };
        within(limit, self.send_to_any(request)).await.unwrap_or(Err(RequestError::Deadline))
    }

    /// The body of `GET path` at `url`, whatever its status. Sends no password.
    pub async fn get_at(&self, url: &str, path: &str) -> Result<Bytes, EndpointError> {
        let get = async {
            let request = http::Request::get(path).body(Bytes::new()).expect("a constant path");
            let response =
                self.connect(url).await?.send(request).await.map_err(EndpointError::Call)?;
            response.body(SMALL_BODY_BYTES_MAX).await.map_err(EndpointError::Call)
        };
        within(self.total_timeout, get).await.unwrap_or(Err(EndpointError::Deadline))
    }

    async fn send_to_any(&mut self, request: &Request) -> Result<Reply, RequestError> {
        let mut causes = Vec::new();
        // An endpoint that refuses in favor of the untried ones is queued again.
        let mut queue = VecDeque::from(self.endpoints.clone());
        let mut untried = queue.len();
        while let Some(url) = queue.pop_front() {
            untried = untried.saturating_sub(1);
            let position = self.endpoints.iter().position(|known| *known == url);
            self.endpoints.rotate_left(position.expect("the queue holds only these endpoints"));
            match self.send_to(&url, request, untried > 0).await {
                Ok((_, reply)) if reply.is_refusal && untried > 0 => queue.push_back(url),
                Ok((status, reply)) if status.is_success() => return Ok(reply),
                Ok((status, reply))
                    if status.is_server_error() && request.method == Method::GET =>
                {
                    causes.push(format!("{url}: {}", refusal(status, &reply)));
                }
                Ok((status, reply)) => return Err(refusal(status, &reply)),
                Err(Attempt { cause, was_sent: true }) if request.method != Method::GET => {
                    causes.push(format!("{cause} (the write may have been applied)"));
                    break;
                }
                Err(attempt) => causes.push(attempt.cause.to_string()),
            }
        }
        Err(RequestError::Unavailable(causes))
    }

    async fn send_to(
        &self,
        url: &str,
        request: &Request,
        has_alternative: bool,
    ) -> Result<(StatusCode, Reply), Attempt> {
        let late = || EndpointError::HeaderTimeout { url: url.to_owned() };
        let sent = |cause| Attempt { cause, was_sent: true };
        if self.is_debug {
            let Request { method, target, body, .. } = request;
            let data = if body.is_empty() { String::new() } else { format!(" -d {body:?}") };
            let _ = complain(&format!("cURL Command: curl -X {method} {url}{target}{data}"));
        }
        let connected = within(self.header_timeout, self.connect(url)).await;
        let connected = connected.unwrap_or_else(|| Err(late()));
        let connection = connected.map_err(|cause| Attempt { cause, was_sent: false })?;
        // A proxy may hold back the headers of a watch until its event.
        let limit = if request.is_watch { Duration::ZERO } else { self.header_timeout };
        let response = within(limit, connection.send(self.to_http(request, has_alternative))).await;
        let response =
            response.ok_or_else(|| sent(late()))?.map_err(EndpointError::Call).map_err(sent)?;
        let (status, index) = (response.status, etcd_index(&response.headers));
        let is_refusal = response.headers.contains_key(REFUSED);
        let has_keys = status.is_success() && request.target.starts_with(KEYS);
        let bytes_max = if has_keys { BODY_BYTES_MAX } else { SMALL_BODY_BYTES_MAX };
        let body = response.body(bytes_max).await.map_err(EndpointError::Call).map_err(sent)?;
        Ok((status, Reply { index, body, is_refusal }))
    }

    async fn connect(&self, url: &str) -> Result<http1::Connection, EndpointError> {
        let tls = is_tls(url).then(|| tls_client(&self.files)).transpose()?;
        let opened = http1::Connection::open(url, &Credentials { tls, token: None }).await;
        opened.map_err(|error| match error {
            SetupError::Call(error) => EndpointError::Call(error),
            other => EndpointError::Setup(other),
        })
    }

    fn to_http(&self, request: &Request, has_alternative: bool) -> http::Request<Bytes> {
        let mut builder = http::Request::builder().method(&request.method).uri(&request.target);
        if !request.body.is_empty() {
            builder = builder.header(CONTENT_TYPE, request.content_type);
        }
        builder = builder.header(HAS_ALTERNATIVE, has_alternative.to_string());
        if let Some(authorization) = &self.authorization {
            builder = builder.header(AUTHORIZATION, authorization);
        }
        builder
            .body(request.body.clone().into())
            .expect("the target is encoded and its length checked")
    }
}

/// The error that a response with a failing status stands for.
fn refusal(status: StatusCode, reply: &Reply) -> RequestError {
    match reply.json::<ErrorBody>() {
        Ok(body) if body.error_code != 0 => RequestError::Key(body),
        Ok(body) if !body.message.is_empty() => RequestError::Refused(body.message),
        _ if status == StatusCode::NOT_FOUND => RequestError::Refused(
            "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint \
             (the members need --enable-v2)"
                .to_owned(),
        ),
        _ => RequestError::Refused(format!("unexpected status code {}", status.as_u16())),
    }
}

fn unavailable(causes: &[String]) -> String {
    let causes = causes.iter().enumerate().map(|(at, cause)| format!("; error #{at}: {cause}"));
    format!("client: etcd cluster is unavailable or misconfigured{}", causes.collect::<String>())
}

/// Whether the scheme of an endpoint asks for TLS.
pub fn is_tls(url: &str) -> bool {
    url.starts_with("https://") || url.starts_with("unixs://")
}

/// Loads the TLS files. The error names the flags of the v2 commands.
pub fn tls_client(files: &ClientFiles) -> Result<tls::Client, EndpointError> {
    let policy = Policy { alpn: vec![Alpn::Http11], ..Policy::default() };
    tls::Client::open(files.clone(), policy).map_err(EndpointError::TlsFiles)
}

fn cause(error: &CallError) -> String {
    match error {
        // In Go's spelling, which scripts search for.
        CallError::Transport(why) => {
            without_errno(&why.text).replace("Connection r", "connection r")
        }
        other => other.to_string(),
    }
}

/// `None` when the future takes longer than `limit`; a limit of zero is no limit.
async fn within<T>(limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    if limit.is_zero() {
        Some(future.await)
    } else {
        tokio::time::timeout(limit, future).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;

    /// The URL of a server that treats HTTP/1 requests as a member does. Its responses name `index`.
    fn member(is_shedding: bool, index: u64) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: String = lines.take_while(|line| !line.is_empty()).collect();
                let is_refused = is_shedding && head.contains("quorate-has-alternative: true");
                let response = if is_refused {
                    "HTTP/1.1 503 -\r\nquorate-refused: true\r\n\r\n".to_owned()
                } else {
                    format!("HTTP/1.1 200 -\r\nx-etcd-index: {index}\r\n\r\n")
                };
                let _ = stream.write_all(response.as_bytes());
            }
        });
        url
    }

    fn send(method: Method, endpoints: Vec<String>) -> Result<u64, RequestError> {
        let mut connection = Connection {
            endpoints,
            files: ClientFiles::default(),
            authorization: None,
            header_timeout: Duration::ZERO,
            total_timeout: Duration::from_secs(20),
            is_debug: false,
        };
        let request = Request::new(method, format!("{KEYS}/a"));
        client::block_on(connection.send(&request)).unwrap().map(|reply| reply.index)
    }

    #[test]
    fn a_request_skips_a_member_that_sheds_its_clients() {
        for method in [Method::GET, Method::DELETE] {
            assert_eq!(send(method, vec![member(true, 1), member(false, 2)]).unwrap(), 2);
        }
    }

    #[test]
    fn a_member_that_sheds_its_clients_serves_if_no_other_does() {
        let dead = || "unix:///nonexistent/quorate.sock".to_owned();
        for method in [Method::GET, Method::DELETE] {
            assert_eq!(send(method.clone(), vec![member(true, 1)]).unwrap(), 1);
            assert_eq!(send(method.clone(), vec![member(true, 1), member(true, 2)]).unwrap(), 2);
            assert_eq!(send(method, vec![member(true, 1), dead()]).unwrap(), 1);
        }
    }
}
