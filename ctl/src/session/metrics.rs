//! Fetches and parses a member's Prometheus metrics.

use std::time::Duration;

use bytes::Bytes;
use client::{Credentials, SetupError, http1};
use tls::{Alpn, Policy};
use tokio::time::timeout;

use crate::session::target::Target;

/// Size limit of the response; a typical one has a few hundred KiB.
const PAGE_BYTES_MAX: usize = 16 << 20;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a metrics page cannot be fetched.
#[derive(Debug, thiserror::Error)]
pub enum MetricsError {
    #[error("{endpoint} did not respond")]
    TimedOut { endpoint: String },
    #[error(transparent)]
    Request(SetupError),
}

/// Fetches an endpoint's metrics page.
///
/// # Errors
/// When the request fails or times out.
pub async fn page(target: &Target, endpoint: &str) -> Result<String, MetricsError> {
    let page = timeout(RESPONSE_TIMEOUT, fetch(target, endpoint)).await;
    let fetched = page.map_err(|_| MetricsError::TimedOut { endpoint: endpoint.to_owned() })?;
    fetched.map_err(MetricsError::Request)
}

/// The values of all series of a metric, regardless of labels.
pub fn values<'a>(page: &'a str, name: &'a str) -> impl Iterator<Item = f64> + 'a {
    page.lines().filter_map(move |line| {
        let rest = line.strip_prefix(name)?;
        let value = rest.strip_prefix(' ').or_else(|| {
            rest.strip_prefix('{')
                .and_then(|labels| labels.rsplit_once("} "))
                .map(|(_, value)| value)
        });
        value?.trim().parse().ok()
    })
}

async fn fetch(target: &Target, endpoint: &str) -> Result<String, SetupError> {
    let policy = Policy { alpn: vec![Alpn::Http11], ..Policy::default() };
    let tls = target.is_tls(endpoint).then(|| tls::Client::open(target.files.clone(), policy));
    let credentials = Credentials { tls: tls.transpose()?, token: None };
    let request = http::Request::get("/metrics").body(Bytes::new()).expect("a constant path");
    let response = http1::Connection::open(endpoint, &credentials).await?.send(request).await?;
    Ok(String::from_utf8_lossy(&response.body(PAGE_BYTES_MAX).await?).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_matched_by_their_full_name() {
        let page = "# HELP a b\na 1.5e3\na{x=\"} \"} 2\na_total 7\nab{} 3\n";
        assert_eq!(values(page, "a").collect::<Vec<_>>(), [1500.0, 2.0]);
        assert_eq!(values(page, "none").count(), 0);
    }
}
