//! `/status/`: a cluster status page for operators.
//!
//! One document that needs no script and loads nothing. Its facts are those of a
//! [`Survey`](crate::member::status::health::Survey).
//!
//! - [`facts`]: the data for one page load
//! - [`verdict`]: the health verdict and advice
//! - [`page`], [`members`], [`latencies`], [`plot`]: the document and its parts
//! - [`html`]: the HTML builder, which escapes all text

mod facts;
mod html;
mod latencies;
mod members;
mod page;
mod plot;
#[cfg(test)]
mod tests;
mod verdict;

use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, HeaderName, LOCATION, REFERRER_POLICY, REFRESH,
    X_CONTENT_TYPE_OPTIONS,
};
use http::{HeaderValue, Response, StatusCode, Uri};

use self::facts::Facts;
use super::query::Query;
use super::reply;
use crate::member::Member;
use crate::member::lifecycle::Lifecycle;
use crate::member::status::health::words;
use transport::rpc::response_body::Answer;

/// The path.
pub const PATH: &str = "/status/";

/// The path as people type it.
pub const SHORT_PATH: &str = "/status";

/// The refresh interval with `?live`, in seconds.
const REFRESH_S: &str = "10";

/// Headers of every response: disable caching, and allow nothing but the page's inline style.
const HEADERS: [(HeaderName, &str); 4] = [
    (CACHE_CONTROL, "no-store"),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (REFERRER_POLICY, "no-referrer"),
    (
        CONTENT_SECURITY_POLICY,
        "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'",
    ),
];

/// The page as this member sees the cluster now. Takes up to about 5 s when a disk hangs or a member does not respond.
pub(super) async fn answer(member: &Member, query: &Query<'_>) -> Response<Answer> {
    let is_live = query.has("live");
    let page = page::render(&Facts::gather(member).await, is_live);
    let mut response = reply::with(StatusCode::OK, "text/html; charset=utf-8", page);
    if is_live {
        response.headers_mut().insert(REFRESH, HeaderValue::from_static(REFRESH_S));
    }
    with_headers(response)
}

/// Whether `path` is that of the page, with or without its final slash.
pub fn is_asked(path: &str) -> bool {
    path == PATH || path == SHORT_PATH
}

/// The page of a process that does not serve clients yet. It reloads itself until the real page takes over.
pub fn starting(lifecycle: &Lifecycle) -> Response<Answer> {
    let page = page::render_starting(lifecycle.name(), lifecycle.stage().state);
    let mut response =
        reply::with(StatusCode::SERVICE_UNAVAILABLE, "text/html; charset=utf-8", page);
    response.headers_mut().insert(REFRESH, HeaderValue::from_static(REFRESH_S));
    with_headers(response)
}

/// Redirects `/status` to `/status/`, keeping the query.
pub fn moved(uri: &Uri) -> Response<Answer> {
    let location = uri.query().map_or_else(|| PATH.to_owned(), |query| format!("{PATH}?{query}"));
    // Drop a query that is not a valid header value.
    let location =
        HeaderValue::from_bytes(location.as_bytes()).unwrap_or(HeaderValue::from_static(PATH));
    let mut response = Response::new(Answer::Empty);
    *response.status_mut() = StatusCode::MOVED_PERMANENTLY;
    response.headers_mut().insert(LOCATION, location);
    with_headers(response)
}

fn with_headers(mut response: Response<Answer>) -> Response<Answer> {
    let headers = HEADERS.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}
