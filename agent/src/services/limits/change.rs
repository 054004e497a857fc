//! Sets and removes limits.

use api::Error;
use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues};
use client::limits::LimitSetResponse;
use store::Op;
use tonic::Code;
use transport::rpc::status::Failure;

use super::invalid;
use super::list::no_effect;
use crate::member::Member;
use crate::member::identify::auth::Access;

/// In whose name a limit is changed.
#[derive(Clone, Copy, Debug)]
pub enum Requester<'a> {
    /// A client, which needs the root role.
    Client(&'a Access),
    /// The admin socket, which needs no credentials.
    AdminSocket,
}

/// Puts `limit` in force.
///
/// # Errors
/// `InvalidArgument`; `FailedPrecondition` if there are [`LIMITS_MAX`] limits;
/// `PermissionDenied`; those of a proposal.
pub async fn set_limit(
    member: &Member,
    requester: Requester<'_>,
    limit: &Limit,
) -> Result<LimitSetResponse, Failure> {
    limit.check().map_err(invalid)?;
    requester.catch_up(member).await?;
    check_count(member, &limit.target)?;
    let previous = member.store.read(|store| store.limits().get(&limit.target));
    if previous != Some(limit.values) {
        requester.propose(member, limit.clone()).await?;
        tracing::info!(limit = %limit.target, values = ?limit.values, "set a limit");
    }
    let no_effect = no_effect(member, &limit.target).to_owned();
    Ok(LimitSetResponse { previous, no_effect })
}

/// Removes the limit of `target`, if there is one, and returns its values.
///
/// # Errors
/// As [`set_limit`].
pub async fn remove_limit(
    member: &Member,
    requester: Requester<'_>,
    target: &LimitTarget,
) -> Result<Option<LimitValues>, Failure> {
    requester.catch_up(member).await?;
    let previous = member.store.read(|store| store.limits().get(target));
    if previous.is_some() {
        requester.propose(member, Limit::removal(target.clone())).await?;
        tracing::info!(limit = %target, "removed a limit");
    }
    Ok(previous)
}

impl Requester<'_> {
    /// Waits for all acknowledged changes, which may have revoked the root role.
    async fn catch_up(self, member: &Member) -> Result<(), Error> {
        member.node.read_index().await?;
        match self {
            Self::Client(access) => access.ask(member, |store, who| store.auth().check_admin(who)),
            Self::AdminSocket => Ok(()),
        }
    }

    async fn propose(self, member: &Member, limit: Limit) -> Result<(), Failure> {
        let op = Op::Limit(Box::new(limit));
        match self {
            Self::Client(access) => member.propose(access, member.command_of(access, op)?).await?,
            Self::AdminSocket => member.node.propose_op(op).await?,
        };
        Ok(())
    }
}

fn check_count(member: &Member, target: &LimitTarget) -> Result<(), Failure> {
    let is_full = member
        .store
        .read(|store| store.limits().len() >= LIMITS_MAX && store.limits().get(target).is_none());
    if is_full {
        let text = format!(
            "etcdserver: cannot change the limit: the cluster has the maximum of {LIMITS_MAX} limits; remove one first"
        );
        return Err(Failure::new(Code::FailedPrecondition, text));
    }
    Ok(())
}
