//! The proxy's own metrics, served at `/metrics` under the names of etcd's v2 proxy.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use http::{Response, StatusCode};
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use transport::rpc::response_body::Answer;

use crate::metrics::{HttpMetrics, MethodLabel};

const NAMES: [(&str, &str); 3] = [
    ("etcd_proxy_requests", "HTTP requests received for forwarding"),
    ("etcd_proxy_handled", "HTTP requests that a member responded to, by status"),
    ("etcd_proxy_handling_duration_seconds", "Time until a member responded, in seconds"),
];

/// Counters of the HTTP requests that one proxy forwards.
#[derive(Debug, Default)]
pub(super) struct Metrics {
    requests: HttpMetrics,
    /// By method and `proxying_error`.
    dropped: Mutex<BTreeMap<(MethodLabel, &'static str), u64>>,
}

impl Metrics {
    pub(super) fn received(&self, method: MethodLabel) {
        self.requests.received(method);
    }

    /// Counts the outcome of a request. `knows_members` is false while the member list is empty.
    pub(super) fn finished(
        &self,
        method: MethodLabel,
        response: &Response<Answer>,
        took: Duration,
        knows_members: bool,
    ) {
        // A member's response is streamed, so a complete body is the proxy's own refusal.
        if !matches!(response.body(), Answer::Full(_)) {
            self.requests.responded(method, response.status());
            self.requests.took(method, took);
            return;
        }
        let error = match response.status() {
            StatusCode::PAYLOAD_TOO_LARGE => "failed_sending_request",
            _ if knows_members => "failed_getting_response",
            _ => "zero_endpoints",
        };
        *self.dropped.lock().entry((method, error)).or_default() += 1;
    }
}

impl Collector for Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.requests.encode(&mut encoder, NAMES)?;
        let (name, help) = ("etcd_proxy_dropped", "HTTP requests that no member responded to");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        let dropped = self.dropped.lock().clone();
        for ((method, error), count) in dropped {
            let labels = [("method", method.as_str()), ("proxying_error", error)];
            ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
        }
        Ok(())
    }
}
