//! Download limits and proxy settings.

use std::time::Duration;

/// Bounds of one transfer.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Most bytes of the archive.
    pub bytes_max: u64,
    /// The overall timeout, covering the wait for another fetch, connecting, the transfer and retries.
    pub total: Duration,
    /// The timeout of one connection attempt, including DNS resolution and TLS.
    pub connect: Duration,
    /// Longest time without a byte.
    pub idle: Duration,
    /// Most redirects of one request.
    pub redirects_max: usize,
    /// The maximum number of requests, including retries after a broken connection, a 429 or a 5xx.
    pub attempts_max: u32,
    /// The delay before the first retry; it doubles each time, up to [`BACKOFF_MAX`].
    pub backoff: Duration,
}

/// The maximum delay before a retry.
pub const BACKOFF_MAX: Duration = Duration::from_secs(15);

impl Default for Limits {
    /// 256 MiB, 10 min in all, 15 s to connect, 30 s of silence, 5 redirects, 6 attempts with waits
    /// of 1, 2, 4, 8, 15 s.
    fn default() -> Self {
        Self {
            bytes_max: 256 * 1024 * 1024,
            total: Duration::from_secs(600),
            connect: Duration::from_secs(15),
            idle: Duration::from_secs(30),
            redirects_max: 5,
            attempts_max: 6,
            backoff: Duration::from_secs(1),
        }
    }
}

/// Proxy settings from Juju's `JUJU_CHARM_*` variables. The process's standard proxy variables are ignored.
#[derive(Clone, Debug, Default)]
pub struct Proxies {
    /// The proxy URL for `http://` sources.
    pub http: Option<String>,
    /// The proxy URL for `https://` sources.
    pub https: Option<String>,
    /// Hosts, domains, addresses and networks (CIDR) that are reached directly, comma-separated.
    pub no_proxy: Option<String>,
}
