//! Sets and removes limits by adding and deleting the roles that store them.
//!
//! A change takes several commands. Of a target's roles the newest is in force, and roles are deleted oldest first, so
//! an interrupted change leaves the old or the new state and never revives earlier values.

use api::Error;
use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues, ROLE_PREFIX};
use store::{AuthOp, Op};
use tonic::Code;
use transport::rpc::status::Failure;

use super::invalid;
use crate::member::Member;
use crate::member::auth::Access;

/// Roles that plain RoleAdd calls may accumulate for one target. [`set_limit`] leaves one.
const ROLES_PER_TARGET_MAX: usize = 16;

/// In whose name the roles are changed.
#[derive(Clone, Copy, Debug)]
pub enum Requester<'a> {
    /// A client, which needs the root role at every step.
    Client(&'a Access),
    /// The admin socket, which needs no credentials.
    AdminSocket,
}

/// Puts `limit` in force, and returns the values that it replaces.
///
/// # Errors
/// `InvalidArgument`; `FailedPrecondition` if a member lacks support or there are [`LIMITS_MAX`] limits;
/// `PermissionDenied`; those of a proposal.
pub async fn set_limit(
    member: &Member,
    requester: Requester<'_>,
    limit: &Limit,
) -> Result<Option<LimitValues>, Failure> {
    limit.check().map_err(invalid)?;
    let target = &limit.target;
    requester.catch_up(member).await?;
    check_may_set(member, target).await?;
    // First too, so that repeated interruptions cannot accumulate roles.
    delete_superseded(member, requester, target).await?;
    let (previous, roles) = stored(member, target);
    if previous == Some(limit.values) {
        // A change of roles would invalidate every JWT.
        return Ok(previous);
    }
    let name = limit.role_name(next_generation(member, &roles)?);
    match requester.propose(member, AuthOp::RoleAdd { name }).await {
        Ok(()) | Err(Error::RoleAlreadyExist) => {}
        Err(error) => return Err(error.into()),
    }
    tracing::info!(limit = %target, values = ?limit.values, "set a limit");
    if let Err(error) = delete_superseded(member, requester, target).await {
        tracing::warn!(limit = %target, %error, "cannot delete the role of a replaced limit; the role has no effect");
    }
    Ok(previous)
}

/// Removes the limit of `target`, if there is one, and returns its values. Works with members of any release.
///
/// # Errors
/// `PermissionDenied`, and those of a proposal.
pub async fn remove_limit(
    member: &Member,
    requester: Requester<'_>,
    target: &LimitTarget,
) -> Result<Option<LimitValues>, Failure> {
    requester.catch_up(member).await?;
    let (previous, roles) = stored(member, target);
    delete(member, requester, roles).await?;
    if previous.is_some() {
        tracing::info!(limit = %target, "removed a limit");
    }
    Ok(previous)
}

/// Applies the checks of [`set_limit`] to a plain RoleAdd of a reserved name. Any other name passes.
///
/// # Errors
/// As [`set_limit`].
pub async fn check_new_role(member: &Member, name: &str) -> Result<(), Failure> {
    if !name.starts_with(ROLE_PREFIX) {
        return Ok(());
    }
    let (Limit { target, .. }, _) = Limit::from_role_name(name).map_err(invalid)?;
    member.node.read_index().await?;
    let (_, roles) = stored(member, &target);
    if roles.iter().any(|(_, role)| role == name) {
        return Err(Error::RoleAlreadyExist.into());
    }
    if roles.len() >= ROLES_PER_TARGET_MAX {
        return Err(refusal(&format!(
            "{target} already has {ROLES_PER_TARGET_MAX} roles; use quoratectl limit set, which deletes the old roles"
        )));
    }
    check_may_set(member, &target).await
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

    async fn propose(self, member: &Member, op: AuthOp) -> Result<(), Error> {
        match self {
            Self::Client(access) => {
                crate::services::auth::propose(member, access, op).await.map(drop)
            }
            Self::AdminSocket => member.node.propose_op(Op::Auth(op)).await.map(drop),
        }
    }
}

async fn check_may_set(member: &Member, target: &LimitTarget) -> Result<(), Failure> {
    member.node.check_limit_support().await.map_err(|error| refusal(error.text()))?;
    let is_full = member
        .store
        .read(|store| store.limits().len() >= LIMITS_MAX && store.limits().get(target).is_none());
    if is_full {
        return Err(refusal(&format!(
            "the cluster has the maximum of {LIMITS_MAX} limits; remove one first"
        )));
    }
    Ok(())
}

/// The values in force, and the target's roles with their generations, oldest first.
fn stored(member: &Member, target: &LimitTarget) -> (Option<LimitValues>, Vec<(u64, String)>) {
    member.store.read(|store| (store.limits().get(target), store.limits().roles(target)))
}

/// At least the auth revision, which every change of roles raises. If the count restarted after a removal, the delayed
/// deletion of an old role could hit a new role of the same name.
fn next_generation(member: &Member, roles: &[(u64, String)]) -> Result<u64, Failure> {
    let newest = roles.last().map_or(0, |(generation, _)| *generation);
    let Some(next) = newest.checked_add(1) else {
        return Err(refusal(
            "its role has the highest possible generation; remove the limit first",
        ));
    };
    Ok(next.max(member.store.auth_revision()))
}

/// Keeps only the role in force, which may be that of a concurrent request.
async fn delete_superseded(
    member: &Member,
    requester: Requester<'_>,
    target: &LimitTarget,
) -> Result<(), Error> {
    let (_, mut roles) = stored(member, target);
    roles.pop();
    delete(member, requester, roles).await
}

async fn delete(
    member: &Member,
    requester: Requester<'_>,
    roles: Vec<(u64, String)>,
) -> Result<(), Error> {
    for (_, name) in roles {
        match requester.propose(member, AuthOp::RoleDelete { name }).await {
            Ok(()) | Err(Error::RoleNotFound) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn refusal(reason: &str) -> Failure {
    Failure::new(Code::FailedPrecondition, format!("etcdserver: cannot set the limit: {reason}"))
}
