//! The responder through which openraft reports a proposal's result.

use openraft::raft::responder::Responder;

use crate::model::types::TypeConfig;

/// Runs a closure with the result of a proposal.
///
/// The outcome of an applied command goes directly from the state machine to the local waiter. This responder
/// exists for proposals that never reach the state machine.
pub(crate) struct ProposalResponder<T>(Box<dyn FnOnce(T) + Send>);

impl<T> ProposalResponder<T> {
    pub(crate) fn new(finish: impl FnOnce(T) + Send + 'static) -> Self {
        Self(Box::new(finish))
    }
}

impl<T> Responder<TypeConfig, T> for ProposalResponder<T>
where
    T: openraft::OptionalSend + 'static,
{
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}
