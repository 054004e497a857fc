//! The proxy's own metrics, served at `/proxy/metrics` under the names of etcd's proxy.

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use http::{HeaderMap, Response};
use http_body::Frame as BodyFrame;
use http_body_util::BodyExt;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use tonic::Code;
use transport::rpc::frame::Frame;
use transport::rpc::method::Method;
use transport::rpc::response_body::Answer;

use crate::metrics::{GrpcMetrics, counter, gauge};

/// Counters of one proxy.
#[derive(Debug)]
pub struct Metrics {
    calls: GrpcMetrics,
    logs_calls: bool,
    /// Serializable reads that joined one in flight.
    pub reads_shared: Counter,
    /// Serializable reads that went to a member.
    pub reads_forwarded: Counter,
    /// Subscriptions to shared watches, less the shared watches themselves.
    pub watchers_coalesced: Gauge,
    /// Events that were delivered without another copy from a member.
    pub events_coalesced: Counter,
}

impl Metrics {
    /// All zero. With `logs_calls`, the end of each call is logged too.
    pub fn new(logs_calls: bool) -> Arc<Self> {
        Arc::new(Self {
            calls: GrpcMetrics::new(false),
            logs_calls,
            reads_shared: Counter::default(),
            reads_forwarded: Counter::default(),
            watchers_coalesced: Gauge::default(),
            events_coalesced: Counter::default(),
        })
    }

    /// Counts a call as started.
    pub fn start(self: &Arc<Self>, method: Method) -> CountedCall {
        self.calls.begin(method);
        let logged_since = self.logs_calls.then(Instant::now);
        CountedCall { metrics: self.clone(), method, code: Code::Cancelled, logged_since }
    }
}

impl Collector for Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.calls.encode_calls(&mut encoder)?;
        for (name, help, count) in [
            ("cache_hits", "Serializable reads that joined another read", &self.reads_shared),
            ("cache_misses", "Serializable reads sent to a member", &self.reads_forwarded),
            ("events_coalescing", "Events saved by shared watches", &self.events_coalesced),
        ] {
            counter(&mut encoder, &format!("etcd_grpc_proxy_{name}"), help, count.get() as f64)?;
        }
        let help = "Cached responses; this proxy has no cache";
        gauge(&mut encoder, "etcd_grpc_proxy_cache_keys_total", help, 0.0)?;
        let name = "etcd_grpc_proxy_watchers_coalescing_total";
        let saved = self.watchers_coalesced.get().max(0) as f64;
        gauge(&mut encoder, name, "Watchers that share another watcher's watch", saved)
    }
}

/// Counts a call as handled when dropped; as canceled unless its status was seen.
pub struct CountedCall {
    metrics: Arc<Metrics>,
    method: Method,
    code: Code,
    logged_since: Option<Instant>,
}

impl CountedCall {
    /// Keeps the call open until `response` has been sent.
    pub fn until_sent(mut self, response: Response<Answer>) -> Response<Answer> {
        if matches!(response.body(), Answer::Empty) {
            self.note(response.headers());
            return response;
        }
        let observe = move |frame: BodyFrame<Frame>| {
            if let Some(trailers) = frame.trailers_ref() {
                self.note(trailers);
            }
            frame
        };
        response.map(|body| Answer::Frames(Box::pin(body.map_frame(observe))))
    }

    fn note(&mut self, trailers: &HeaderMap) {
        let status = trailers.get("grpc-status");
        self.code = status.map_or(Code::Unknown, |code| Code::from_bytes(code.as_bytes()));
    }
}

impl Drop for CountedCall {
    fn drop(&mut self) {
        self.metrics.calls.end(self.method, self.code);
        if let Some(since) = self.logged_since {
            let (service, method) = (self.method.service(), self.method.name());
            tracing::info!(service, method, code = ?self.code, took = ?since.elapsed(), "finished call");
        }
    }
}
