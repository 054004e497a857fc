//! The end of a unary call, by gRPC or through the JSON gateway.

use super::slow_log::FinishedRequest;
use crate::member::Member;
use crate::member::model::result::RequestResult;
use crate::member::record::request::RequestContext;
use crate::metrics::request_stages::RequestTrace;
use crate::services::reply::Message;
use transport::rpc::status::Failure;

/// Records the call's outcome in its context, and logs the call if it was slow.
pub(crate) fn finish<M: Message>(
    member: &Member,
    context: &mut RequestContext<'_>,
    outcome: &Result<M, Failure>,
    trace: RequestTrace,
) {
    let result = RequestResult::of(outcome);
    let answer_bytes = outcome.as_ref().map_or(0, Message::message_bytes);
    context.only_reads = trace.only_reads;
    context.was_slowed |= trace.was_queued;
    let took = context.finish(result, answer_bytes);
    if !context.method().is_some_and(|method| method.waits_for_others()) {
        FinishedRequest { result, took, spent: trace.spent, answer_bytes }
            .report_if_slow(member, context);
    }
}
