//! Counters of calls, per method and outcome, with the names of go-grpc-prometheus.
//!
//! A plain table of atomics: a call pays a few relaxed additions, labels exist only in a scrape.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use http_body::Body;
use http_body_util::BodyExt;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use tonic::{Code, Status};

use super::histogram::Histogram;
use super::latencies::LatencyCounts;
use super::message_counter::MessageCounter;
use super::requests::RequestMetrics;
use transport::rpc::method::{ALL, Method};
use transport::rpc::request_body::RequestBody;

/// gRPC's codes as the label `grpc_code` spells them; the index is the code.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

/// Default buckets of the Prometheus client libraries, milliseconds.
const BOUNDS_MS: [u64; 11] = [5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

#[derive(Debug, Default)]
struct PerMethod {
    started: AtomicU64,
    received: AtomicU64,
    sent: AtomicU64,
    handled: [AtomicU64; CODES.len()],
}

/// All calls of this process.
pub struct GrpcMetrics {
    methods: [PerMethod; ALL.len()],
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
    requests: RequestMetrics,
    /// Only with `--metrics=extensive`: twelve series for every method.
    seconds: Option<Vec<Histogram>>,
}

impl fmt::Debug for GrpcMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GrpcMetrics")
    }
}

impl GrpcMetrics {
    /// Creates the metrics with all counts at zero. `extensive` adds `grpc_server_handling_seconds`.
    pub fn new(extensive: bool) -> Self {
        let bounds = BOUNDS_MS.map(Duration::from_millis);
        let histograms = || ALL.iter().map(|_| Histogram::seconds_up_to(&bounds)).collect();
        Self {
            methods: std::array::from_fn(|_| PerMethod::default()),
            received_bytes: AtomicU64::new(0),
            sent_bytes: AtomicU64::new(0),
            requests: RequestMetrics::new(),
            seconds: extensive.then(histograms),
        }
    }

    /// Counts a started call. It is ended with [`Self::end`], [`Self::end_timed`] or [`Self::end_unary`].
    pub fn begin(&self, method: Method) {
        self.methods[method as usize].started.fetch_add(1, Relaxed);
    }

    /// Counts the end of a unary call, with its latency and its response. `only_reads` says that it was a transaction
    /// without writes.
    pub fn end_unary(
        &self,
        method: Method,
        code: Code,
        only_reads: bool,
        took: Duration,
        sent_bytes: usize,
    ) {
        self.end_timed(method, code, took);
        if code == Code::Ok {
            self.sent(method, 1, sent_bytes);
        }
        self.requests.took(method, only_reads, code == Code::Ok, took);
    }

    /// Counts the end of a call of any kind, with the time since its start.
    pub fn end_timed(&self, method: Method, code: Code, took: Duration) {
        self.end(method, code);
        if let Some(histograms) = &self.seconds {
            histograms[method as usize].took(took);
        }
    }

    /// A call ended.
    pub fn end(&self, method: Method, code: Code) {
        self.methods[method as usize].handled[code as usize].fetch_add(1, Relaxed);
    }

    /// Messages came in, `bytes` long together.
    pub fn received(&self, method: Method, messages: u64, bytes: usize) {
        self.methods[method as usize].received.fetch_add(messages, Relaxed);
        self.received_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// Returns `body` such that its messages are counted as they are read.
    pub fn count_requests(
        self: Arc<Self>,
        method: Method,
        body: RequestBody,
    ) -> impl Body<Data = Bytes, Error = Status> + Send + 'static {
        let mut counter = MessageCounter::default();
        body.map_frame(move |frame: http_body::Frame<Bytes>| {
            if let Some(chunk) = frame.data_ref() {
                let (messages, bytes) = counter.count(chunk);
                self.received(method, messages, bytes);
            }
            frame
        })
    }

    /// Messages went out, `bytes` long together.
    pub fn sent(&self, method: Method, messages: u64, bytes: usize) {
        self.methods[method as usize].sent.fetch_add(messages, Relaxed);
        self.sent_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// The latencies of successful requests that write keys.
    pub fn writes(&self) -> LatencyCounts {
        self.requests.writes()
    }

    /// The latencies of successful requests that read keys.
    pub fn reads(&self) -> LatencyCounts {
        self.requests.reads()
    }

    /// Encodes only the counts of started and handled calls.
    ///
    /// # Errors
    /// Those of the encoder.
    pub fn encode_calls(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        self.encode_family(encoder, "grpc_server_started", "Number of RPCs started", |m| {
            &m.started
        })?;
        self.encode_handled(encoder)
    }

    fn encode_family(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        name: &str,
        help: &str,
        value: impl Fn(&PerMethod) -> &AtomicU64,
    ) -> fmt::Result {
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (method, counters) in ALL.iter().zip(&self.methods) {
            let count = ConstCounter::new(value(counters).load(Relaxed));
            count.encode(family.encode_family(&labels(*method))?)?;
        }
        Ok(())
    }

    fn encode_handled(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let mut family = encoder.encode_descriptor(
            "grpc_server_handled",
            "Number of RPCs completed, by method and status code",
            None,
            MetricType::Counter,
        )?;
        for (method, counters) in ALL.iter().zip(&self.methods) {
            for (code, count) in CODES.iter().zip(&counters.handled) {
                let [name, service, kind] = labels(*method);
                let labels = [("grpc_code", *code), name, service, kind];
                let count = ConstCounter::new(count.load(Relaxed));
                count.encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }

    fn encode_bytes(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        for (name, help, bytes) in [
            (
                "etcd_network_client_grpc_received_bytes",
                "Bytes of messages received from clients",
                &self.received_bytes,
            ),
            (
                "etcd_network_client_grpc_sent_bytes",
                "Bytes of messages sent to clients",
                &self.sent_bytes,
            ),
        ] {
            let count = ConstCounter::new(bytes.load(Relaxed));
            count.encode(encoder.encode_descriptor(name, help, None, MetricType::Counter)?)?;
        }
        Ok(())
    }

    fn encode_seconds(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let Some(histograms) = &self.seconds else { return Ok(()) };
        let mut family = encoder.encode_descriptor(
            "grpc_server_handling_seconds",
            "RPC latency in seconds, from the request to the end of the response",
            None,
            MetricType::Histogram,
        )?;
        for (method, histogram) in ALL.iter().zip(histograms) {
            histogram.encode(family.encode_family(&labels(*method))?)?;
        }
        Ok(())
    }
}

impl Collector for GrpcMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.encode_calls(&mut encoder)?;
        self.encode_family(
            &mut encoder,
            "grpc_server_msg_received",
            "Number of gRPC messages received",
            |m| &m.received,
        )?;
        self.encode_family(
            &mut encoder,
            "grpc_server_msg_sent",
            "Number of gRPC messages sent",
            |m| &m.sent,
        )?;
        self.encode_bytes(&mut encoder)?;
        self.requests.encode(&mut encoder)?;
        self.encode_seconds(&mut encoder)
    }
}

/// In alphabetical order, as Go's library writes them: people match whole lines.
fn labels(method: Method) -> [(&'static str, &'static str); 3] {
    [
        ("grpc_method", method.name()),
        ("grpc_service", method.service()),
        ("grpc_type", method.kind().label()),
    ]
}

#[cfg(test)]
mod tests {
    use prometheus_client::registry::Registry;

    use super::*;

    #[test]
    fn calls_are_counted_by_method_and_outcome() {
        let metrics = Arc::new(GrpcMetrics::new(true));
        for code in [Code::Ok, Code::Cancelled] {
            metrics.begin(Method::Put);
            metrics.end_unary(Method::Put, code, false, Duration::ZERO, 0);
        }
        let mut registry = Registry::default();
        registry.register_collector(Box::new(metrics));
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry)
            .expect("writing to a String cannot fail");
        let put = r#"grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary""#;
        for line in [
            format!("grpc_server_started_total{{{put}}} 2"),
            format!("grpc_server_handled_total{{grpc_code=\"OK\",{put}}} 1"),
            format!("grpc_server_handled_total{{grpc_code=\"Canceled\",{put}}} 1"),
            format!("grpc_server_handling_seconds_count{{{put}}} 2"),
        ] {
            assert!(text.lines().any(|found| found == line), "{line}\nin\n{text}");
        }
    }
}
