//! The beginning and end of a unary call, by gRPC or through the JSON gateway: its request context, its metrics and the
//! slow-request log.

use tonic::Code;

use super::slow_log::FinishedRequest;
use crate::member::Member;
use crate::member::request::{RequestContext, RequestResult};
use crate::metrics::InFlightCall;
use crate::metrics::request_stages::RequestTrace;
use crate::services::reply::Message;
use transport::rpc::caller::Caller;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

/// A unary call in progress. If it is dropped before [`Self::finish`], it counts as canceled.
pub(crate) struct UnaryCall<'a> {
    pub(crate) context: RequestContext<'a>,
    member: &'a Member,
    method: Method,
    in_flight: InFlightCall<'a>,
}

impl<'a> UnaryCall<'a> {
    pub(crate) fn begin(member: &'a Member, method: Method, caller: &Caller<'_>) -> Self {
        let context = RequestContext::of_call(&member.recorder, method, caller);
        Self { context, member, method, in_flight: member.metrics.grpc.start(method) }
    }

    /// Records the call's outcome, and logs the call if it was slow.
    pub(crate) fn finish<M: Message>(self, outcome: &Result<M, Failure>, trace: RequestTrace) {
        let Self { mut context, member, method, in_flight } = self;
        let code = outcome.as_ref().map_or_else(|failure| failure.code, |_| Code::Ok);
        let took = in_flight.finish(code, trace.only_reads);
        let answer_bytes = outcome.as_ref().map_or(0, Message::message_bytes);
        if outcome.is_ok() {
            member.metrics.grpc.sent(method, 1, answer_bytes);
        }
        let result = RequestResult::of(outcome);
        context.finish(result, took, answer_bytes);
        if !method.waits_for_others() {
            let spent = trace.spent;
            FinishedRequest { method: Some(method), result, took, spent, answer_bytes }
                .report_if_slow(member, &context);
        }
    }
}
