//! HTTP requests by method and status, for the v2 keys API and for `--proxy on`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use http::{Method, StatusCode};
use parking_lot::Mutex;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use super::histogram::Histogram;

/// Values of the label `method`. Other methods share the last one, so that clients cannot create series.
const METHODS: [&str; 8] = ["GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS", "QGET", "other"];

/// etcd's buckets.
const FIRST: Duration = Duration::from_micros(500);
const BOUNDS: u32 = 13;

/// A value of the label `method`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MethodLabel(usize);

impl MethodLabel {
    /// A v2 GET with `quorum=true`.
    pub const QUORUM_GET: Self = Self(METHODS.len() - 2);

    /// The label of `method`; `other` for an unusual method.
    pub fn of(method: &Method) -> Self {
        let known = METHODS.iter().position(|name| *name == method.as_str());
        Self(known.unwrap_or(METHODS.len() - 1))
    }

    /// The label's value.
    pub fn as_str(self) -> &'static str {
        METHODS[self.0]
    }
}

/// As in etcd, a series exists from its first request on.
#[derive(Debug)]
pub struct HttpMetrics {
    received: [AtomicU64; METHODS.len()],
    /// Bounded by the methods times the status codes.
    statuses: Mutex<BTreeMap<(MethodLabel, u16), u64>>,
    seconds: [Histogram; METHODS.len()],
}

impl Default for HttpMetrics {
    fn default() -> Self {
        Self {
            received: Default::default(),
            statuses: Mutex::default(),
            seconds: std::array::from_fn(|_| Histogram::seconds(FIRST, BOUNDS)),
        }
    }
}

impl HttpMetrics {
    /// Counts a request at its start.
    pub fn received(&self, method: MethodLabel) {
        self.received[method.0].fetch_add(1, Relaxed);
    }

    /// Counts a response by its status.
    pub fn responded(&self, method: MethodLabel, status: StatusCode) {
        *self.statuses.lock().entry((method, status.as_u16())).or_default() += 1;
    }

    /// Records the time from a request to the headers of its response.
    pub fn took(&self, method: MethodLabel, took: Duration) {
        self.seconds[method.0].took(took);
    }

    /// Encodes the results of [`Self::received`], [`Self::responded`] and [`Self::took`], each with its name and help.
    ///
    /// # Errors
    /// Those of the encoder.
    pub fn encode(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        [received, responded, took]: [(&str, &str); 3],
    ) -> fmt::Result {
        let (name, help) = received;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (method, count) in METHODS.iter().zip(&self.received) {
            let count = count.load(Relaxed);
            if count > 0 {
                ConstCounter::new(count).encode(family.encode_family(&[("method", *method)])?)?;
            }
        }
        let (name, help) = responded;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        let statuses = self.statuses.lock().clone();
        for ((method, code), count) in statuses {
            let code = code.to_string();
            let labels = [("code", code.as_str()), ("method", method.as_str())];
            ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
        }
        let (name, help) = took;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (method, histogram) in METHODS.iter().zip(&self.seconds) {
            if !histogram.is_empty() {
                histogram.encode(family.encode_family(&[("method", *method)])?)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unusual_methods_share_one_label() {
        assert_eq!(MethodLabel::of(&Method::PUT).as_str(), "PUT");
        assert_eq!(MethodLabel::of(&Method::TRACE).as_str(), "other");
        assert_eq!(MethodLabel::QUORUM_GET.as_str(), "QGET");
    }
}
