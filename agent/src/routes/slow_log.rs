//! Logs each slow request with its caller, its first key or range, and its time by stage.
//!
//! Each stage of a request records the time since the previous one. That costs one read of the coarse clock, which
//! takes nanoseconds; its error of a few milliseconds is irrelevant for requests that take hundreds. Values are never
//! logged.

use std::time::Duration;

use client::printable;

use crate::member::Member;
use crate::member::model::result::RequestResult;
use crate::member::record::request::{KeyExcerpt, RequestContext};
use crate::metrics::request_stages::{Stage, StageTimes};

/// A unary call or v2 request that is over.
#[derive(Clone, Copy, Debug)]
pub(super) struct FinishedRequest<'a> {
    /// The status that the client received.
    pub(super) result: RequestResult<'a>,
    /// The time from the call to its response.
    pub(super) took: Duration,
    /// The time spent in each stage.
    pub(super) spent: StageTimes,
    /// Bytes of the answer's message.
    pub(super) answer_bytes: usize,
}

impl FinishedRequest<'_> {
    /// Logs the request if it was slow, subject to a rate limit. Uses etcd's field names where they exist.
    pub(super) fn report_if_slow(&self, member: &Member, context: &RequestContext<'_>) {
        let warn_after = member.limits.slow_request;
        if self.took < warn_after || warn_after.is_zero() {
            return;
        }
        member.metrics.request_was_slow();
        let Some(unsaid) = member.slow_lines.admit() else { return };
        let (spent, metrics) = (&self.spent, &member.metrics);
        let rest_ms = ms(self.took.saturating_sub(spent.total()));
        let (client, keys) = (&context.client, context.keys.as_ref());
        let code = match self.result {
            RequestResult::Grpc(code, _) => format!("{code:?}"),
            RequestResult::Http(status) => status.to_string(),
        };
        // Includes recent disk and apply times: waiting for a quorum means waiting for these, here or on
        // another member.
        tracing::warn!(
            method = context.operation(),
            "response type" = context.method().map(|method| format!("/{}/{}", method.service(), method.name())),
            api = client.api.as_str(),
            remote = client.address.map(|address| address.to_string()),
            user = text(client.user_name()),
            certificate = text(client.certificate()),
            user_agent = text(client.user_agent()),
            key = keys.map(KeyExcerpt::key_text),
            range_end = keys.and_then(KeyExcerpt::range_end_text),
            took = ?self.took,
            "expected-duration" = ?warn_after,
            code,
            "response size" = self.answer_bytes,
            message_ms = spent.on(Stage::Message),
            admission_ms = spent.on(Stage::Admission),
            queue_ms = spent.on(Stage::Queue),
            checks_ms = spent.on(Stage::Checks),
            quota_ms = spent.on(Stage::Quota),
            read_index_ms = spent.on(Stage::ReadIndex),
            consensus_ms = spent.on(Stage::Consensus),
            read_ms = spent.on(Stage::Read),
            answer_ms = Some(rest_ms).filter(|rest| *rest > 0),
            slowest_log_sync_ms = ms(metrics.disk.log_syncs.recent_max.within(self.took)),
            slowest_apply_ms = ms(metrics.apply.recent_max.within(self.took)),
            slowest_commit_ms = ms(metrics.disk.commits.recent_max.within(self.took)),
            unsaid,
            "request took too long"
        );
    }
}

fn text(name: &[u8]) -> Option<String> {
    (!name.is_empty()).then(|| printable::escape(name).into_owned())
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
