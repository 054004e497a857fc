//! An administrator who switches authentication off and on, and who keeps revoking and restoring one user's access.
//!
//! Every round reads the cluster's state first, so a change without a response or a recovery needs no excuse.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleGetRequest, AuthRoleGetResponse, AuthStatusResponse,
    AuthUserChangePasswordRequest, AuthUserGetRequest, AuthUserGetResponse,
};
use tokio::time::sleep;

use super::requests::put;
use super::rights::Change;
use super::{PASSWORD, PERMITTED_KEYS, add_user, enable};
use crate::clients::Shared;
use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::held::Held;
use crate::clients::optional::has_text;
use crate::machine::clock::{self, seconds_between};
use crate::setup::pick;
use crate::trace;

/// The name of the user and of its role.
pub const USER: &str = "holder";

/// Changes end before the faults of any run do, because a client cannot log in again during a lasting fault.
const CHANGES_FOR: Duration = Duration::from_secs(55);

const PHASE_MIN_S: f64 = 1.0;
const PHASE_MAX_S: f64 = 6.0;

/// The administrator's knowledge, which the token holders judge by.
#[derive(Default)]
pub struct Knowledge {
    /// The latest state that was read with authentication on.
    pub state: Cell<Option<UserState>>,
    /// Every token of [`USER`], oldest first.
    pub tokens: RefCell<Vec<Rc<Token>>>,
}

/// Users and roles have not changed between two equal statuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub cluster_id: u64,
    pub is_enabled: bool,
    pub auth_revision: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct UserState {
    pub status: Status,
    /// The keys' revision while the cluster had this status.
    pub revision: i64,
    pub has_permission: bool,
}

pub struct Token {
    pub text: String,
    /// The times of the login's request and response.
    pub requested_at: Duration,
    pub received_at: Duration,
    /// Read after the login.
    pub status: Status,
    /// The cluster had the same status before the login.
    pub is_status_exact: bool,
    /// Set once the token's cluster has acknowledged the change.
    pub revoked_by: Cell<Option<Revocation>>,
    pub held: Held,
}

/// A change that invalidates the user's tokens.
#[derive(Clone, Copy, Debug)]
pub enum Revocation {
    NewPassword,
    UserDeletion,
    AuthenticationOff,
}

impl Revocation {
    pub fn name(self) -> &'static str {
        match self {
            Self::NewPassword => "a password change",
            Self::UserDeletion => "its user's deletion",
            Self::AuthenticationOff => "authentication was off",
        }
    }
}

/// Also returns the keys' revision.
pub async fn read_status(connection: &Connection) -> Result<(Status, i64)> {
    let response: AuthStatusResponse = connection.unary("Auth/AuthStatus", &()).await?;
    let header = response.header.context("no header")?;
    let (is_enabled, auth_revision) = (response.enabled, response.auth_revision);
    Ok((Status { cluster_id: header.cluster_id, is_enabled, auth_revision }, header.revision))
}

pub async fn administer(shared: Rc<Shared>, knowledge: Rc<Knowledge>) {
    let end = clock::now() + CHANGES_FOR;
    while !shared.is_read_only.get() {
        let connection = shared.connect().await;
        let _unknown = knowledge.run_round(&shared, &connection, end).await;
        drop(connection);
        if clock::now() >= end {
            sleep(seconds_between(PHASE_MIN_S, PHASE_MAX_S)).await;
        }
    }
}

impl Knowledge {
    async fn run_round(
        &self,
        shared: &Shared,
        connection: &Connection,
        end: Duration,
    ) -> Result<()> {
        let (status, _) = read_status(connection).await?;
        let has_permission = status.is_enabled && has_permission(connection).await?;
        let (after, revision) = read_status(connection).await?;
        ensure!(after == status, "users or roles have changed meanwhile");
        if status.is_enabled {
            self.state.set(Some(UserState { status, revision, has_permission }));
            // A watch that has wrongly outlived a revocation gets this event.
            ensure!(!shared.is_read_only.get(), "the clients have stopped writing");
            connection.unary::<()>("KV/Put", &put(pick(&PERMITTED_KEYS))).await?;
        }
        let pause_max_s = if has_permission { PHASE_MAX_S } else { 2.0 * PHASE_MIN_S };
        sleep(seconds_between(PHASE_MIN_S, pause_max_s)).await;
        ensure!(clock::now() < end, "the changes have ended");
        if !status.is_enabled {
            return enable(connection).await;
        }
        if !has_permission {
            return give_permission(connection).await;
        }
        let revocations =
            [Revocation::NewPassword, Revocation::UserDeletion, Revocation::AuthenticationOff];
        match revocations.get(rand::random_range(0..=revocations.len())) {
            Some(revocation) => self.revoke_tokens(connection, *revocation).await,
            None => Change::RevokePermission.send(connection, USER).await.map(drop),
        }
    }

    async fn revoke_tokens(&self, connection: &Connection, revocation: Revocation) -> Result<()> {
        let issued = self.tokens.borrow().clone();
        let response: AnyResponse = match revocation {
            Revocation::NewPassword => {
                // The same password lets the holders log in again.
                let (name, password) = (USER.to_owned(), PASSWORD.to_owned());
                let request = AuthUserChangePasswordRequest {
                    name,
                    password,
                    hashed_password: String::new(),
                };
                connection.unary("Auth/UserChangePassword", &request).await?
            }
            Revocation::UserDeletion => {
                AnyResponse { header: Some(Change::DeleteUser.send(connection, USER).await?) }
            }
            Revocation::AuthenticationOff => connection.unary("Auth/AuthDisable", &()).await?,
        };
        trace::note(format!("the tokens are revoked: {revocation:?}"));
        let cluster_id = response.header.context("no header")?.cluster_id;
        for token in issued.iter().filter(|token| token.status.cluster_id == cluster_id) {
            token.revoked_by.set(token.revoked_by.get().or(Some(revocation)));
        }
        Ok(())
    }
}

async fn has_permission(connection: &Connection) -> Result<bool> {
    let reading = async {
        let user: AuthUserGetResponse =
            connection.unary("Auth/UserGet", &AuthUserGetRequest { name: USER.into() }).await?;
        let role: AuthRoleGetResponse =
            connection.unary("Auth/RoleGet", &AuthRoleGetRequest { role: USER.into() }).await?;
        anyhow::Ok(!user.roles.is_empty() && !role.perm.is_empty())
    };
    match reading.await {
        Err(error) if has_text(&error, "name not found") => Ok(false),
        outcome => outcome,
    }
}

/// A deleted user gets its name, password and permission again, so only the revocation keeps its old tokens out.
async fn give_permission(connection: &Connection) -> Result<()> {
    let _exists = add_user(connection, USER).await;
    let role = AuthRoleAddRequest { name: USER.into() };
    let _exists = connection.unary::<()>("Auth/RoleAdd", &role).await;
    Change::GrantPermission.send(connection, USER).await?;
    Change::GrantRole.send(connection, USER).await.map(drop)
}
