//! The part of a request context that lives on with a response stream.

use std::sync::Arc;

use client::top::Load;

use super::{ClientIdentity, KeyExcerpt, RequestContext, RequestRecorder, RequestResult};
use crate::member::audit::AuditEvent;

/// Attributes a stream's messages to the client that opened it.
pub struct StreamContext {
    recorder: Arc<RequestRecorder>,
    client: ClientIdentity,
    operation: &'static str,
    keys: Option<Box<KeyExcerpt>>,
}

impl StreamContext {
    /// Continues the request that opened the stream.
    pub fn of(request: &RequestContext<'_>) -> Self {
        Self {
            recorder: request.recorder.clone(),
            client: request.client.detached(),
            operation: request.operation,
            keys: request.keys.clone().map(Box::new),
        }
    }

    /// Counts response bytes, and the requests within the stream that they answer.
    pub fn sent(&self, bytes: usize, requests: u64) {
        self.count(Load { requests, sent_bytes: bytes as u64, ..Load::default() });
    }

    /// Records the stream's final status. It is audited only if the caller was refused.
    pub fn ended(&self, result: RequestResult<'_>) {
        if result.is_error() {
            self.count(Load { errors: 1, ..Load::default() });
        }
        if let Some(log) = &self.recorder.audit {
            log.write(&self.client, self.operation, AuditEvent::default(), result);
        }
    }

    fn count(&self, load: Load) {
        self.recorder.traffic.record(&self.client, self.keys.as_deref(), load);
    }
}
