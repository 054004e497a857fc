//! The HTTP client below `object_store`. Unlike the default one, it times out on silence rather than on the duration of
//! an upload, verifies certificates by this project's rules, and bounds and checks listings.

use std::error::Error;
use std::io;
use std::path::Path;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use http_body::{Body, Frame, SizeHint};
use http_body_util::{BodyExt, Limited};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use tokio::time::{Instant, Sleep, sleep, timeout_at};

use super::{Access, variable};
use crate::stores::note;

/// A request fails when no byte has moved in either direction for this long.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// Some servers send nothing while they assemble the parts of an upload.
const ASSEMBLY_MAX: Duration = Duration::from_secs(120);
/// A server that has never responded is retried only this long: its address is probably wrong.
const FIRST_RESPONSE_MAX: Duration = Duration::from_secs(15);
/// Retries are reported once they have lasted this long.
const WARN_AFTER: Duration = Duration::from_secs(6);
/// The pieces in which an upload's progress is observed.
const PIECE_BYTES: usize = 32 << 10;
/// The limit for a response that is not an object. A page of 5,000 names has about 4 MiB.
const DOCUMENT_BYTES_MAX: usize = 16 << 20;

/// Builds the HTTP clients of one bucket.
#[derive(Debug)]
pub struct Connector {
    access: Access,
    /// The variable that names a file of additional CA certificates.
    ca_variable: Option<&'static str>,
}

#[derive(Debug)]
struct Service {
    client: reqwest::Client,
    retry_for: Duration,
    health: Mutex<Health>,
}

/// The outcome of the latest requests.
#[derive(Debug, Default)]
struct Health {
    has_responded: bool,
    failing_since: Option<Instant>,
    has_warned: bool,
}

/// A request body that records when the connection last took a piece of it.
struct Upload {
    body: HttpRequestBody,
    rest: Bytes,
    moved_at: Arc<Mutex<Instant>>,
}

/// A response body that fails after [`SILENCE_MAX`] of waiting.
struct Download {
    body: reqwest::Body,
    silence: Option<Pin<Box<Sleep>>>,
}

impl Connector {
    pub fn new(access: Access, ca_variable: Option<&'static str>) -> Self {
        Self { access, ca_variable }
    }

    fn client(
        &self,
        options: &ClientOptions,
    ) -> Result<reqwest::Client, Box<dyn Error + Send + Sync>> {
        let option = |key| options.get_config_value(&key);
        let is_on = |key| {
            option(key)
                .is_some_and(|it| ["1", "true", "on", "yes", "y"].contains(&&*it.to_lowercase()))
        };
        let bundle = self.ca_variable.and_then(variable);
        let skip_verify = is_on(ClientConfigKey::AllowInvalidCertificates);
        let tls =
            tls::https_config(bundle.as_ref().map(Path::new), skip_verify).map_err(|error| {
                let name = self.ca_variable.filter(|_| bundle.is_some());
                name.map_or(error.to_string(), |name| format!("{name}: {error}"))
            })?;
        let mut builder = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .user_agent("quoratectl")
            .https_only(!is_on(ClientConfigKey::AllowHttp));
        if let Some(url) = option(ClientConfigKey::ProxyUrl) {
            let excluded = option(ClientConfigKey::ProxyExcludes);
            let excluded = excluded.and_then(|it| reqwest::NoProxy::from_string(&it));
            builder = builder.proxy(reqwest::Proxy::all(url)?.no_proxy(excluded));
        }
        Ok(builder.build()?)
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = self.client(options);
        let client =
            client.map_err(|source| object_store::Error::Generic { store: "HTTP", source })?;
        let retry_for = self.access.retry_for;
        Ok(HttpClient::new(Service { client, retry_for, health: Mutex::default() }))
    }
}

#[async_trait::async_trait]
impl HttpService for Service {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (start, host) = (Instant::now(), request.uri().host().unwrap_or_default().to_owned());
        let outcome = self.exchange(request).await;
        let mut health = self.health.lock().unwrap_or_else(PoisonError::into_inner);
        health.has_responded |= outcome.is_ok();
        let cause = match &outcome {
            Ok(response) if is_transient(response.status()) => response.status().to_string(),
            Err(error) if error.kind() == HttpErrorKind::Request => root_cause(error),
            _ => {
                (health.failing_since, health.has_warned) = (None, false);
                return outcome;
            }
        };
        let failing_for = health.failing_since.get_or_insert(start).elapsed();
        if !health.has_responded && failing_for >= FIRST_RESPONSE_MAX {
            return Err(permanent(cause));
        }
        let is_reportable = (WARN_AFTER..self.retry_for).contains(&failing_for);
        if is_reportable && !std::mem::replace(&mut health.has_warned, true) {
            note(format!("warning: {host}: {cause}; retrying (see --retry-for)"));
        }
        outcome
    }
}

impl Service {
    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let has = |parameter: &str| {
            request.uri().query().unwrap_or_default().split('&').any(|it| it.starts_with(parameter))
        };
        let is_listing = has("list-type=") || has("comp=list");
        let is_assembly = request.method() == Method::POST && has("uploadId=");
        let is_object = request.method() == Method::GET && !is_listing;
        let silence_max = if is_assembly { ASSEMBLY_MAX } else { SILENCE_MAX };
        let (head, body) = self.send(request, silence_max).await?.into_parts();
        let body = Download { body, silence: None };
        if is_object && head.status.is_success() {
            return Ok(HttpResponse::from_parts(head, HttpResponseBody::new(body)));
        }
        let document = Limited::new(body, DOCUMENT_BYTES_MAX).collect().await.map_err(|error| {
            let too_long =
                |_| permanent(format!("a response has more than {DOCUMENT_BYTES_MAX} bytes"));
            error.downcast::<HttpError>().map_or_else(too_long, |error| *error)
        })?;
        let document = document.to_bytes();
        if is_listing && head.status.is_success() && !is_bucket_listing(&document) {
            // `object_store` would read any other document as an empty bucket.
            let text = "the response is not the listing of a bucket: the endpoint or its addressing style is wrong";
            return Err(permanent(text.to_owned()));
        }
        Ok(HttpResponse::from_parts(head, document.into()))
    }

    /// Sends the request and waits for the head of the response.
    async fn send(
        &self,
        request: HttpRequest,
        silence_max: Duration,
    ) -> Result<http::Response<reqwest::Body>, HttpError> {
        let moved_at = Arc::new(Mutex::new(Instant::now()));
        let request = request.map(|body| match body.as_bytes() {
            Some(small) => small.clone().into(),
            None => {
                reqwest::Body::wrap(Upload { body, rest: Bytes::new(), moved_at: moved_at.clone() })
            }
        });
        let mut response = pin!(self.client.execute(request.try_into().map_err(failed)?));
        let deadline = || *moved_at.lock().unwrap_or_else(PoisonError::into_inner) + silence_max;
        while Instant::now() < deadline() {
            if let Ok(response) = timeout_at(deadline(), &mut response).await {
                return response.map(Into::into).map_err(failed);
            }
        }
        Err(silent(silence_max))
    }
}

impl Body for Upload {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        *self.moved_at.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
        while self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => self.rest = frame.into_data().unwrap_or_default(),
                end => return Poll::Ready(end),
            }
        }
        let count = self.rest.len().min(PIECE_BYTES);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(count)))))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.body.size_hint().lower() + self.rest.len() as u64)
    }
}

impl Body for Download {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.silence = None;
            return Poll::Ready(frame.map(|frame| frame.map_err(failed)));
        }
        let silence = self.silence.get_or_insert_with(|| Box::pin(sleep(SILENCE_MAX)));
        silence.as_mut().poll(context).map(|()| Some(Err(silent(SILENCE_MAX))))
    }
}

fn is_transient(status: StatusCode) -> bool {
    status.is_server_error()
        || [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&status)
}

/// Whether the document's root is that of a listing of S3 and GCS, or of Azure.
fn is_bucket_listing(document: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&document[..document.len().min(1024)]);
    ["ListBucket", "EnumerationResults"].iter().any(|root| start.contains(root))
}

/// `object_store` retries errors of the kind `Request` whatever the method, which is safe because objects never change.
fn failed(error: reqwest::Error) -> HttpError {
    let is_final = error.is_builder() || root_cause(&error).contains("certificate");
    let kind = if is_final { HttpErrorKind::Unknown } else { HttpErrorKind::Request };
    // A URL may contain a SAS token.
    HttpError::new(kind, error.without_url())
}

fn silent(limit: Duration) -> HttpError {
    let text = format!("no response for {} s", limit.as_secs());
    HttpError::new(HttpErrorKind::Request, io::Error::other(text))
}

fn permanent(text: String) -> HttpError {
    HttpError::new(HttpErrorKind::Unknown, io::Error::other(text))
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    std::iter::successors(Some(error), |error| (*error).source())
        .last()
        .unwrap_or(error)
        .to_string()
}
