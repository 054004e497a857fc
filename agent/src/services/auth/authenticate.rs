//! Authenticate: a token for a password.

use std::mem;

use api::Error;
use api::etcdserverpb::{AuthenticateRequest, AuthenticateResponse};
use bytes::Bytes;
use client::password_change::NO_PASSWORD_USER;
use store::{AuthOp, Op};

use crate::member::identify::auth::authenticator::Issued;
use crate::member::identify::auth::passwords::Password;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Users and roles may change while the password is compared; then it is compared again, at most
/// this often.
const ATTEMPTS_MAX: usize = 5;

/// Answers an `AuthenticateRequest`.
///
/// # Errors
/// `AuthNotEnabled`; `AuthFailed`, which takes as long for a user that does not exist; `Unknown`
/// for a user without password and on a member that cannot sign tokens; and those of a proposal.
pub async fn authenticate(member: &Member, raw: Bytes) -> Result<Frame, Failure> {
    let mut request: AuthenticateRequest = decode(raw)?;
    let password = Password::new(mem::take(&mut request.password));
    member.node.read_index().await?;
    for _ in 0..ATTEMPTS_MAX {
        let revision = compare(member, &request.name, &password).await?;
        match token(member, &request.name, revision).await {
            Ok(token) => {
                let header = Some(member.header());
                return Ok(Frame::encode(&AuthenticateResponse { header, token }));
            }
            Err(Error::AuthOldRevision) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Err(Error::AuthOldRevision.into())
}

/// A user's password as stored here, and the auth revision it was looked up at.
struct StoredPassword {
    /// `None` when there is no such user.
    hash: Option<String>,
    revision: u64,
}

async fn compare(member: &Member, user: &str, password: &Password) -> Result<u64, Error> {
    let StoredPassword { hash, revision } = look_up(member, user)?;
    let passwords = &member.authenticator.passwords;
    if passwords.verify_password(user, hash.as_deref(), password.clone()).await? {
        return Ok(revision);
    }
    // Debug level, because any client can trigger this at will.
    tracing::debug!(user, "rejected a login: wrong user name or password");
    Err(Error::AuthFailed)
}

fn look_up(member: &Member, name: &str) -> Result<StoredPassword, Error> {
    member.store.read(|store| {
        let auth = store.auth();
        if !auth.is_enabled() {
            return Err(Error::AuthNotEnabled);
        }
        let user = auth.user(name);
        if user.is_some_and(|user| user.no_password) {
            return Err(Error::Unknown(NO_PASSWORD_USER.to_owned()));
        }
        let hash = user.map(|user| String::from_utf8_lossy(&user.password.0).into_owned());
        Ok(StoredPassword { hash, revision: auth.revision() })
    })
}

/// Issues a token. A simple token is replicated through the log so that every member accepts it; a JWT is
/// not.
async fn token(member: &Member, user: &str, revision: u64) -> Result<String, Error> {
    let applied = member.node.status().applied_index;
    match member.authenticator.issue(user, revision, applied)? {
        Issued::Signed(token) if member.store.auth_revision() == revision => Ok(token),
        Issued::Signed(_) => Err(Error::AuthOldRevision),
        Issued::Simple(token) => {
            let op = AuthOp::Authenticate {
                name: user.to_owned(),
                simple_token: token.clone(),
                checked_revision: revision,
            };
            // Proposed without a user: the password authenticated this request, not an earlier token.
            member.node.propose_op_of_client(None, Op::Auth(op)).await?;
            Ok(token.0)
        }
    }
}
