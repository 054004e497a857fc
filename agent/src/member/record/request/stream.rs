//! The part of a request context that lives on with a response stream.

use std::sync::Arc;

use client::top::Load;
use host::Instant;
use tonic::Code;
use transport::rpc::method::Method;

use super::{ClientIdentity, KeyExcerpt, RequestContext, RequestRecorder, RequestResult};
use crate::member::admit::caller_limits::Charge;
use crate::member::model::audit_event::AuditEvent;
use crate::metrics::{GrpcMetrics, MessageCounter};

/// Counts a stream's messages for its method and for the client that opened it. If it is dropped before
/// [`Self::ended`], the call counts as canceled.
pub struct StreamContext {
    recorder: Arc<RequestRecorder>,
    metrics: Arc<GrpcMetrics>,
    client: ClientIdentity,
    method: Method,
    keys: Option<Box<KeyExcerpt>>,
    /// Set if the stream is one long response to a caller with a limit.
    charge: Option<Box<Charge>>,
    code: Option<Code>,
    started: Instant,
    responses: MessageCounter,
}

impl StreamContext {
    /// Continues the request that opened the stream, which must be a v3 call.
    pub fn of(request: &mut RequestContext<'_>) -> Self {
        let (method, metrics) = request.call.expect("only v3 calls open streams");
        Self {
            recorder: request.recorder.clone(),
            metrics: metrics.clone(),
            client: request.client.detached(),
            method,
            keys: request.keys.clone().map(Box::new),
            charge: request.charge.take().filter(|_| method == Method::RangeStream),
            code: None,
            started: request.started,
            responses: MessageCounter::default(),
        }
    }

    /// The method of the call.
    pub fn method(&self) -> Method {
        self.method
    }

    /// The messages and their bytes in the next chunk of a response whose chunks can end inside a message.
    pub fn measure(&mut self, chunk: &[u8]) -> (u64, usize) {
        self.responses.count(chunk)
    }

    /// Counts response messages. Each one of `LeaseKeepAlive` answers a request within the stream.
    pub fn sent(&self, messages: u64, bytes: usize) {
        self.metrics.sent(self.method, messages, bytes);
        if let Some(charge) = &self.charge {
            charge.count_response(bytes as u64, Instant::now());
        }
        let requests = if self.method == Method::LeaseKeepAlive { messages } else { 0 };
        self.count(Load { requests, sent_bytes: bytes as u64, ..Load::default() });
    }

    /// Records the stream's final status. It is audited only if the caller was refused.
    pub fn ended(&mut self, code: Code, text: &str) {
        self.code = Some(code);
        let result = RequestResult::Grpc(code, text);
        if result.is_error() {
            self.count(Load { errors: 1, ..Load::default() });
        }
        if let Some(log) = &self.recorder.audit {
            log.write(&self.client, self.method.name(), AuditEvent::default(), result);
        }
    }

    /// Whether the final status was sent.
    pub fn has_ended(&self) -> bool {
        self.code.is_some()
    }

    fn count(&self, load: Load) {
        let now_ms = host::coarse_clock_ms();
        self.recorder.traffic.record(
            now_ms,
            &self.client,
            self.method.name(),
            self.keys.as_deref(),
            load,
        );
    }
}

impl Drop for StreamContext {
    fn drop(&mut self) {
        let code = self.code.unwrap_or(Code::Cancelled);
        self.metrics.end_timed(self.method, code, self.started.elapsed());
    }
}
