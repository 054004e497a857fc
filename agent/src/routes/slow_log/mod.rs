//! Logs each slow request with a breakdown of its time by stage.
//!
//! Each stage of a request records the time since the previous one ([`request_stages::passed`]). That costs
//! one read of the coarse clock, which takes nanoseconds; its error of a few milliseconds is irrelevant for
//! requests that take hundreds. The timings are used only for slow requests, and request contents are never
//! logged.

mod line;

use tonic::Code;

use self::line::Request;
use crate::member::Member;
use crate::metrics::request_stages::{self, RequestTrace};

use crate::services::reply::Message;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

/// Runs a unary call, records its metrics, and logs it if it was slow.
///
/// # Errors
/// The error of `call`.
pub async fn watched<M: Message>(
    member: &Member,
    method: Method,
    call: impl Future<Output = Result<M, Failure>>,
) -> Result<M, Failure> {
    let ongoing = member.metrics.grpc.start(method);
    let (outcome, RequestTrace { spent, only_reads }) = request_stages::timed(call).await;
    let code = outcome.as_ref().map_or_else(|failure| failure.code, |_| Code::Ok);
    let took = ongoing.finish(code, only_reads);
    let answer_bytes = outcome.as_ref().map_or(0, Message::message_bytes);
    Request { method, code, took, spent, answer_bytes }.report_if_slow(member);
    if outcome.is_ok() {
        member.metrics.grpc.sent(method, 1, answer_bytes);
    }
    outcome
}
