//! The request context: who sent a request, what the request is about, and how it ended.
//!
//! Every gRPC, JSON, v2 and admin request has one [`RequestContext`]. Authentication adds the user to it. The call
//! metrics, the traffic counts, the audit log and the slow-request log read it. With the audit log off, a context allocates nothing.

mod discovery_token;
mod key_excerpt;
mod recorder;
mod stream;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::top::Load;
use host::Instant;
use http::HeaderValue;
use tonic::Code;
use transport::rpc::caller::{Caller, Entry};
use transport::rpc::method::{Kind, Method};

pub use self::discovery_token::mask_discovery_tokens;
pub use self::key_excerpt::KeyExcerpt;
pub use self::recorder::RequestRecorder;
pub use self::stream::StreamContext;
use crate::member::admit::caller_limits::Charge;
use crate::member::identify::auth::Access;
use crate::member::model::audit_event::{AuditClass, AuditEvent};
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::audit::PendingEvent;
use crate::metrics::request_stages::StageClock;
use crate::metrics::{CountedV2Request, GrpcMetrics, Metrics, VERSION_HEADER};

/// One request in progress. If it is dropped before [`Self::finish`], it is recorded as canceled.
pub struct RequestContext<'a> {
    /// Who sent the request.
    pub client: ClientIdentity,
    /// The first key or range of the request, if it names one.
    pub keys: Option<KeyExcerpt>,
    /// The size of the request message.
    pub received_bytes: usize,
    /// The request is a transaction without writes.
    pub only_reads: bool,
    /// The request has waited for a rate limit or in the fair queue.
    pub was_slowed: bool,
    /// Set if the caller has a limit, to which [`Self::finish`] charges the response.
    pub charge: Option<Box<Charge>>,
    /// Set once a request for v2 keys is found valid and authorized.
    pub v2_request: Option<CountedV2Request>,
    recorder: &'a Arc<RequestRecorder>,
    /// The method of a v3 call, and the metrics that count the call.
    call: Option<(Method, &'a Arc<GrpcMetrics>)>,
    operation: &'static str,
    started: Instant,
    /// The start by the coarse clock, from which the stages and the traffic counts take their time.
    started_ms: u64,
    /// `None` while the audit log is off.
    audit: Option<Box<PendingEvent>>,
    is_finished: bool,
}

impl<'a> RequestContext<'a> {
    /// Begins a request.
    pub fn new(
        recorder: &'a Arc<RequestRecorder>,
        client: ClientIdentity,
        operation: &'static str,
        class: AuditClass,
    ) -> Self {
        Self {
            client,
            keys: None,
            received_bytes: 0,
            only_reads: false,
            was_slowed: false,
            charge: None,
            v2_request: None,
            recorder,
            call: None,
            operation,
            started: Instant::now(),
            started_ms: host::coarse_clock_ms(),
            audit: recorder.audit.as_ref().map(|_| Box::new(PendingEvent::new(class))),
            is_finished: false,
        }
    }

    /// Begins a v3 call, by gRPC or through the JSON gateway.
    pub fn of_call(
        recorder: &'a Arc<RequestRecorder>,
        metrics: &'a Metrics,
        method: Method,
        caller: &Caller<'_>,
    ) -> Self {
        // Only gRPC clients report their version.
        let version =
            if caller.entry == Entry::Grpc { caller.headers.get(&VERSION_HEADER) } else { None };
        metrics.client_versions.request(method.kind(), version.map(HeaderValue::as_bytes));
        metrics.grpc.begin(method);
        let api = match (method, caller.entry) {
            // Its user is a v2 user, whose name only the v2 root may see.
            (Method::UsageV2, _) => Api::V2,
            (_, Entry::Grpc) => Api::Grpc,
            (_, Entry::Gateway) => Api::Json,
        };
        let client = ClientIdentity::of(api, caller.connection, caller.headers);
        let mut context = Self::new(recorder, client, method.name(), AuditClass::of(method));
        context.call = Some((method, &metrics.grpc));
        context
    }

    /// The gRPC method's name, or that of another operation.
    pub fn operation(&self) -> &'static str {
        self.operation
    }

    /// The method of a v3 call.
    pub fn method(&self) -> Option<Method> {
        self.call.map(|(method, _)| method)
    }

    /// The clock with which `request_stages::timed` times this request's stages.
    pub(crate) fn stage_clock(&self) -> StageClock {
        StageClock::since(self.started_ms)
    }

    /// Notes the request message of a v3 call.
    pub fn received(&mut self, message: &Bytes) {
        let Some((method, metrics)) = self.call else { return };
        metrics.received(method, 1, message.len());
        self.received_bytes = message.len();
        self.keys = KeyExcerpt::of_message(method, message);
        if let Some(pending) = &mut self.audit {
            pending.message = Some((method, message.clone()));
        }
    }

    /// Returns `access` such that the commands proposed with it appear in this request's audit line.
    pub fn audited(&mut self, access: Access) -> Access {
        match self.audit.as_mut().and_then(|pending| pending.trail()) {
            Some(trail) => access.with_trail(trail),
            None => access,
        }
    }

    /// Lets `describe` fill in the audit line. Does nothing while the audit log is off.
    pub fn describe(&mut self, describe: impl FnOnce(&mut AuditEvent)) {
        if let Some(pending) = &mut self.audit {
            describe(&mut pending.event);
        }
    }

    /// Counts the request, writes its audit line, and returns how long the request took.
    pub fn finish(&mut self, result: RequestResult<'_>, sent_bytes: usize) -> Duration {
        self.is_finished = true;
        let took = self.started.elapsed();
        if let (Some((method, metrics)), RequestResult::Grpc(code, _)) = (self.call, result) {
            match method.kind() {
                Kind::Unary => metrics.end_unary(method, code, self.only_reads, took, sent_bytes),
                // The stream's context counts the end of a stream that has opened.
                _ if code == Code::Ok => {}
                _ => metrics.end_timed(method, code, took),
            }
        }
        if let (Some(request), RequestResult::Http(status)) = (self.v2_request.take(), result) {
            request.finish(status, took);
        }
        if let Some(charge) = &self.charge {
            charge.count_response(sent_bytes as u64, self.started + took);
        }
        let load = Load {
            requests: 1,
            errors: result.is_error().into(),
            received_bytes: self.received_bytes as u64,
            sent_bytes: sent_bytes as u64,
            time_us: u64::try_from(took.as_micros()).unwrap_or(u64::MAX),
            watches: 0,
            slowed: self.was_slowed.into(),
        };
        let now_ms = self.started_ms.saturating_add(load.time_us / 1000);
        self.recorder.traffic.record(
            now_ms,
            &self.client,
            self.operation,
            self.keys.as_ref(),
            load,
        );
        if let (Some(log), Some(pending)) = (&self.recorder.audit, self.audit.take()) {
            log.finish(&self.client, self.operation, *pending, result);
        }
        took
    }
}

impl Drop for RequestContext<'_> {
    fn drop(&mut self) {
        if !self.is_finished {
            self.finish(RequestResult::Grpc(Code::Cancelled, ""), 0);
        }
    }
}
