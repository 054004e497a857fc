//! `POST /v1/reset-password`: gives a user a new random password. The way back in after root's
//! password is lost.

use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::auth::RedactedString;
use json_types::error_code;
use json_types::operations::ResetResponse;
use json_types::requests::ResetRequest;
use rand::RngExt;
use store::{AuthOp, Op, PasswordHash};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::Member;
use crate::member::identify::auth::passwords::Password;
use crate::member::lifecycle::Lifecycle;
use crate::member::record::request::RequestContext;
use crate::services::v2::Principal;
use crate::services::v2::auth::{ROOT, User, is_enabled};

/// Replaces the password, which also invalidates the user's tokens.
///
/// # Errors
/// `not-found`, `failed-precondition` for a user without a password, `no-quorum`, `no-member`,
/// `bad-request`.
pub async fn reset_password(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<ResetResponse, AdminError> {
    let ResetRequest { user, v2 } = request::json(request).await?;
    context.describe(|event| event.add_target(if v2 { "v2 user" } else { "user" }, &user));
    let member = member(lifecycle)?;
    member.node.read_index().await?;
    let password = format!("{:032x}", rand::rng().random::<u128>());
    if v2 {
        reset_v2(&member, &user, &password).await?
    } else {
        reset_v3(&member, &user, &password).await?
    }
    tracing::warn!(user, v2, "reset a password through the admin socket");
    Ok(ResetResponse { user, password: RedactedString(password) })
}

async fn reset_v3(member: &Member, name: &str, password: &str) -> Result<(), AdminError> {
    let no_password = member.store.read(|store| store.auth().user(name).map(|it| it.no_password));
    if no_password.ok_or_else(|| not_found("v3", name))? {
        let line = format!(
            "user {name} was added with --no-password; issue a client certificate with that \
             common name instead"
        );
        return Err(AdminError::new(StatusCode::CONFLICT, error_code::FAILED_PRECONDITION, line));
    }
    let hash = member.authenticator.passwords.hash(Password::new(password.to_owned())).await?;
    let hashed_password = PasswordHash(hash.into());
    let change = AuthOp::UserChangePassword { name: name.to_owned(), hashed_password };
    member.node.propose_op(Op::Auth(change)).await?;
    Ok(())
}

async fn reset_v2(member: &Arc<Member>, name: &str, password: &str) -> Result<(), AdminError> {
    let change = User { user: name.to_owned(), password: password.to_owned(), ..User::default() };
    let changed = match User::find(member, name) {
        Some(_) => change.change(member, &Principal::Operator).await,
        // After a restore from a backup without v2 data, authentication is on but has no users.
        None if name == ROOT && is_enabled(member) => {
            change.create(member, &Principal::Operator).await
        }
        None => return Err(not_found("v2", name)),
    };
    changed.map(drop).map_err(|error| AdminError::failed(error.text))
}

fn not_found(api: &str, name: &str) -> AdminError {
    let line = format!("there is no {api} user {name:?}; check the name, and whether --v2 applies");
    AdminError::new(StatusCode::NOT_FOUND, error_code::NOT_FOUND, line)
}
