//! The one path from a client's command into the raft log: the fair queue, limits, quota, retries and the audit trail.

use api::Error;
use store::{Command, Op, Outcome};

use super::Member;
use crate::member::admit::fairness::WriteTurn;
use crate::member::admit::{prefix_limits, quota};
use crate::member::identify::auth::Access;

/// Maximum number of attempts for a command that is rejected because the auth revision changed.
const RENEWALS_MAX: usize = 5;

/// Hands one attempt of a command to raft.
pub trait Submit: Send {
    /// Proposes the command and waits until it is applied locally.
    fn submit(&mut self, member: &Member, command: Command)
    -> impl Future<Output = Outcome> + Send;
}

/// Proposes within the request's own task, so a canceled request stops waiting for the outcome.
struct Inline;

impl Submit for Inline {
    fn submit(
        &mut self,
        member: &Member,
        command: Command,
    ) -> impl Future<Output = Outcome> + Send {
        member.propose_once(command)
    }
}

/// Proposes like [`Inline`] unless its check fails. For a permission that the state machine does not check, and that may
/// be revoked while the command waits in the fair queue.
pub struct Rechecked<F>(pub F);

impl<F: Fn(&Member) -> Result<(), Error> + Send> Submit for Rechecked<F> {
    async fn submit(&mut self, member: &Member, command: Command) -> Outcome {
        (self.0)(member)?;
        member.propose_once(command).await
    }
}

impl<S: Submit> Submit for &mut S {
    fn submit(
        &mut self,
        member: &Member,
        command: Command,
    ) -> impl Future<Output = Outcome> + Send {
        S::submit(self, member, command)
    }
}

impl Member {
    /// Proposes a client's command and waits until it is applied locally. If it is rejected only because
    /// the auth revision changed meanwhile, and the client's session is still valid, it is proposed again
    /// and its permissions are rechecked.
    ///
    /// # Errors
    /// Those of the fair queue, [`prefix_limits::admit`] and `quota::admit`,
    /// the error from applying the command, and those of a proposal.
    pub fn propose(
        &self,
        access: &Access,
        command: Command,
    ) -> impl Future<Output = Outcome> + Send {
        self.propose_through(Inline, access, command)
    }

    /// As [`Self::propose`], with each attempt made by `submitter`.
    ///
    /// # Errors
    /// As [`Self::propose`].
    pub async fn propose_through(
        &self,
        submitter: impl Submit,
        access: &Access,
        command: Command,
    ) -> Outcome {
        let turn = WriteTurn::take(self, &self.fairness, access.caller(), &command).await?;
        let outcome = self.propose_in_turn(submitter, access, command).await;
        turn.finish(&outcome);
        outcome
    }

    async fn propose_in_turn(
        &self,
        mut submitter: impl Submit,
        access: &Access,
        mut command: Command,
    ) -> Outcome {
        let _reservation = prefix_limits::admit(self, &self.prefix_limits, command.op()).await?;
        let _disk_space = quota::admit(&self.space, command.op()).await?;
        if let (Some(trail), Op::LeaseRevoke(leases)) = (access.trail(), command.op()) {
            self.store.read(|store| trail.revoking(store, leases));
        }
        for _ in 0..RENEWALS_MAX {
            let kept =
                (access.can_be_renewed() || access.trail().is_some()).then(|| command.clone());
            match (submitter.submit(self, command).await, kept) {
                (Err(Error::AuthOldRevision), Some(refused)) if access.can_be_renewed() => {
                    access.check_not_revoked(self)?;
                    command = self.command_of(access, refused.op().clone())?;
                }
                (mut outcome, kept) => {
                    if let (Some(trail), Some(command), Ok(reply)) =
                        (access.trail(), kept, &mut outcome)
                    {
                        trail.applied(command.op(), reply);
                    }
                    host::step("write completed").await;
                    return outcome;
                }
            }
        }
        Err(Error::AuthOldRevision)
    }
}
