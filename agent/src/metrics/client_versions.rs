//! Requests by the release of the client, as etcd's clients tell it.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use http::HeaderName;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use transport::rpc::method::Kind;

/// Metadata with the client's release, such as `3.7`.
pub const VERSION_HEADER: HeaderName = HeaderName::from_static("client-api-version");

/// The number of 3.x minor versions with their own series. Others count as unknown, so that clients cannot
/// create arbitrary series.
const MINORS: usize = 32;

/// The label of clients that say nothing, or nothing known: etcd's word.
const UNKNOWN: &str = "unknown";

/// Counters by minor version; the last one is for unknown versions.
type ByRelease = [AtomicU64; MINORS + 1];

/// All requests of this process.
#[derive(Debug)]
pub struct ClientVersionMetrics {
    unary: ByRelease,
    stream: ByRelease,
}

impl Default for ClientVersionMetrics {
    fn default() -> Self {
        let zeros = || std::array::from_fn(|_| AtomicU64::new(0));
        Self { unary: zeros(), stream: zeros() }
    }
}

impl ClientVersionMetrics {
    /// A request came; `version` is what the metadata say.
    pub fn request(&self, kind: Kind, version: Option<&[u8]>) {
        let counters = if kind == Kind::Unary { &self.unary } else { &self.stream };
        counters[version.and_then(minor).unwrap_or(MINORS)].fetch_add(1, Relaxed);
    }
}

fn minor(version: &[u8]) -> Option<usize> {
    let digits = version.strip_prefix(b"3.")?;
    let minor: usize = std::str::from_utf8(digits).ok()?.parse().ok()?;
    (minor < MINORS).then_some(minor)
}

impl Collector for ClientVersionMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Number of client requests by client API version";
        let mut family = encoder.encode_descriptor(
            "etcd_server_client_requests",
            help,
            None,
            MetricType::Counter,
        )?;
        for (kind, counters) in [("unary", &self.unary), ("stream", &self.stream)] {
            for (minor, count) in counters.iter().enumerate() {
                let count = count.load(Relaxed);
                if count == 0 {
                    continue;
                }
                let known = format!("3.{minor}");
                let version = if minor < MINORS { known.as_str() } else { UNKNOWN };
                let labels = [("client_api_version", version), ("type", kind)];
                ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plausible_client_versions_get_their_own_label() {
        assert_eq!(minor(b"3.4"), Some(4));
        assert_eq!(minor(b"3.31"), Some(31));
        for strange in
            [&b"3.32"[..], b"3.99999999999999999999", b"4.0", b"3.", b"", b"3.\xff", b"x"]
        {
            assert_eq!(minor(strange), None, "{strange:?}");
        }
    }
}
