//! The HTTP client below `object_store`. Unlike the default one, it times out on silence rather than on the duration of
//! an upload, retries requests, verifies certificates by this project's rules, and bounds and checks listings.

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
use linux::tcp;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use tokio::time::{Instant, Sleep, sleep, timeout_at};

use super::page::{is_bucket_listing, is_cut_short, without_illegal_names};
use super::retry::{Retries, SendOnce, Transient};
use super::{Access, variable};
use crate::stores::error::note;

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
                let name = if bundle.is_some() { self.ca_variable } else { None };
                name.map_or(error.to_string(), |name| format!("{name}: {error}"))
            })?;
        let mut builder = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .tcp_keepalive(tcp::KEEPALIVE_IDLE)
            .tcp_keepalive_interval(tcp::KEEPALIVE_INTERVAL)
            .tcp_keepalive_retries(tcp::KEEPALIVE_PROBES)
            .tcp_user_timeout(tcp::USER_TIMEOUT)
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
        let is_part = has_parameter(&request, "partNumber=")
            || has_parameter(&request, "comp=block")
            || is_assembly(&request);
        let mut retries =
            if is_part { Retries::of_part(self.retry_for) } else { Retries::new(self.retry_for) };
        let may_resend = request.extensions().get::<SendOnce>().is_none();
        loop {
            let start = Instant::now();
            let outcome = self.exchange(request.clone()).await;
            let failure = outcome.as_ref().err().and_then(|error| Transient::within(error));
            self.record(request.uri().host().unwrap_or_default(), start, failure)?;
            let Some(failure) = failure else { return outcome };
            if !may_resend || !retries.wait(failure.is_unreachable).await {
                return outcome;
            }
        }
    }
}

impl Service {
    /// Records the outcome of an attempt and reports lasting failures. Fails if the server seems not to exist.
    fn record(
        &self,
        host: &str,
        start: Instant,
        failure: Option<&Transient>,
    ) -> Result<(), HttpError> {
        let mut health = self.health.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(Transient { cause, response, .. }) = failure else {
            *health = Health { has_responded: true, ..Health::default() };
            return Ok(());
        };
        health.has_responded |= response.is_some();
        let failing_for = health.failing_since.get_or_insert(start).elapsed();
        if !health.has_responded && failing_for >= FIRST_RESPONSE_MAX {
            return Err(permanent(cause.clone()));
        }
        let is_reportable = (WARN_AFTER..self.retry_for).contains(&failing_for);
        if is_reportable && !std::mem::replace(&mut health.has_warned, true) {
            note(format!("warning: {host}: {cause}; retrying (see --retry-for)"));
        }
        Ok(())
    }

    /// One attempt. A response that asks for a retry is returned as a [`Transient`] error.
    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_listing =
            has_parameter(&request, "list-type=") || has_parameter(&request, "comp=list");
        let is_assembly = is_assembly(&request);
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
        let text = String::from_utf8_lossy(&document).into_owned();
        // S3 sends the status before it assembles the parts, and a later error in the body.
        let has_failed_late = is_assembly && head.status.is_success() && text.contains("<Error>");
        if has_failed_late || is_transient(head.status, &text) {
            let (cause, response) = (head.status.to_string(), Some(text));
            return Err(transient(Transient { cause, response, is_unreachable: false }));
        } else if !is_listing || !head.status.is_success() {
            return Ok(HttpResponse::from_parts(head, document.into()));
        } else if !is_bucket_listing(&document) {
            // `object_store` would read any other document as an empty bucket.
            let text = "the response is not the listing of a bucket: the endpoint or its addressing style is wrong";
            return Err(permanent(text.to_owned()));
        } else if is_cut_short(&text) {
            // `object_store` would end the listing here, without the newest backups.
            let text = "the listing is truncated and has no continuation token: the server must support ListObjectsV2";
            return Err(permanent(text.to_owned()));
        }
        Ok(HttpResponse::from_parts(head, Bytes::from(without_illegal_names(&text)).into()))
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

fn has_parameter(request: &HttpRequest, start: &str) -> bool {
    request.uri().query().unwrap_or_default().split('&').any(|it| it.starts_with(start))
}

/// Whether the request completes a multipart upload to S3 or GCS.
fn is_assembly(request: &HttpRequest) -> bool {
    request.method() == Method::POST && has_parameter(request, "uploadId=")
}

fn is_transient(status: StatusCode, body: &str) -> bool {
    let is_stalled_s3_upload =
        status == StatusCode::BAD_REQUEST && body.contains("<Code>RequestTimeout</Code>");
    status.is_server_error()
        || [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&status)
        || is_stalled_s3_upload
}

fn failed(error: reqwest::Error) -> HttpError {
    // A URL may contain a SAS token.
    let error = error.without_url();
    let cause = root_cause(&error);
    if error.is_builder() || tls::is_certificate_error(&error) {
        return permanent(cause);
    }
    transient(Transient { cause, response: None, is_unreachable: error.is_connect() })
}

fn silent(limit: Duration) -> HttpError {
    let cause = format!("no response for {} s", limit.as_secs());
    transient(Transient { cause, response: None, is_unreachable: true })
}

fn transient(failure: Transient) -> HttpError {
    HttpError::new(HttpErrorKind::Request, failure)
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
