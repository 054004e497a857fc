//! The log line for a slow request.

use std::time::Duration;

use tonic::Code;

use crate::member::Member;
use crate::metrics::request_stages::{Stage, StageTimes};
use transport::rpc::method::Method;

/// A unary call that is over.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    /// The method that was called.
    pub(super) method: Method,
    /// The call's gRPC status code.
    pub(super) code: Code,
    /// The time from the call to its response.
    pub(super) took: Duration,
    /// The time spent in each stage.
    pub(super) spent: StageTimes,
    /// Bytes of the answer's message.
    pub(super) answer_bytes: usize,
}

impl Request {
    /// Logs the request if it was slow, subject to a rate limit. Uses etcd's field names where they exist,
    /// and logs only sizes, never keys.
    pub(super) fn report_if_slow(&self, member: &Member) {
        let warn_after = member.limits.slow_request;
        let is_meant = self.method.waits_for_others();
        if self.took < warn_after || warn_after.is_zero() || is_meant {
            return;
        }
        member.metrics.request_was_slow();
        let Some(unsaid) = member.slow_lines.admit() else { return };
        let (spent, metrics) = (&self.spent, &member.metrics);
        let rest_ms = ms(self.took.saturating_sub(spent.total()));
        // Includes recent disk and apply times: waiting for a quorum means waiting for these, here or on
        // another member.
        tracing::warn!(
            method = self.method.name(),
            "response type" = %format_args!("/{}/{}", self.method.service(), self.method.name()),
            took = ?self.took,
            "expected-duration" = ?warn_after,
            code = ?self.code,
            "response size" = self.answer_bytes,
            message_ms = spent.on(Stage::Message),
            admission_ms = spent.on(Stage::Admission),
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

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
