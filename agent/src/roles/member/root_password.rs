//! Enables authentication with `ETCD_ROOT_PASSWORD` before the client ports open.
//!
//! The changes are proposed as an anonymous client's, not as the member's. The store rejects those once
//! authentication is enabled, so a member that starts late can never overwrite a password that the operator has set.

use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use store::{AuthOp, Op, Outcome, PasswordHash};

use crate::config::RootPassword;
use crate::member::Member;
use crate::member::identify::auth::passwords::Password;

/// The name of the user and of the role.
const ROOT: &str = "root";

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Failed attempts after which the operator is told. An election fails one or two.
const QUIET_ATTEMPTS_MAX: usize = 3;

/// The kind of the operator wait that this module reports.
const WAIT: &str = "authentication";

const NOT_ENABLED: &str = "ETCD_ROOT_PASSWORD is set and authentication cannot be enabled yet, so this \
    member serves no clients; restore quorum, free disk space, or clear the alarm CORRUPT";

/// Returns once authentication is enabled in this member's state. The member must have caught up as far as it can.
/// Retries until the member stops: the alternative is to serve everybody.
pub async fn enable_authentication(member: &Member, password: &RootPassword) {
    let mut failures = 0;
    while !member.store.auth_is_enabled() {
        match propose_changes(member, password).await {
            Ok(()) => tracing::info!("enabled authentication, because ETCD_ROOT_PASSWORD is set"),
            // Another member was first.
            Err(_) if member.store.auth_is_enabled() => {}
            Err(error) => {
                failures += 1;
                if failures == QUIET_ATTEMPTS_MAX {
                    tracing::warn!(%error, "cannot enable authentication; will retry");
                    member.node.waits().report(WAIT, NOT_ENABLED);
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }
    member.node.waits().clear(WAIT);
    member.awaits_authentication.store(false, Ordering::Relaxed);
}

/// Safe to repeat from any point, and on several members at once.
async fn propose_changes(member: &Member, password: &RootPassword) -> Result<(), Error> {
    let propose = |change| propose_change(member, change);
    let root = || ROOT.to_owned();
    match propose(AuthOp::RoleAdd { name: root() }).await {
        Ok(_) | Err(Error::RoleAlreadyExist) => {}
        Err(error) => return Err(error),
    }
    let password = Password::new(password.expose().to_owned());
    let hash = PasswordHash(member.authenticator.passwords.hash(password).await?.into());
    let add = AuthOp::UserAdd { name: root(), hashed_password: hash.clone(), no_password: false };
    match propose(add).await {
        Ok(_) => {}
        // While authentication was off, any client could have chosen this user's password.
        Err(Error::UserAlreadyExist) => {
            propose(AuthOp::UserChangePassword { name: root(), hashed_password: hash }).await?;
        }
        Err(error) => return Err(error),
    }
    propose(AuthOp::UserGrantRole { user: root(), role: root() }).await?;
    propose(AuthOp::Enable).await.map(drop)
}

async fn propose_change(member: &Member, change: AuthOp) -> Outcome {
    let outcome = member.node.propose_op_of_client(None, Op::Auth(change.clone())).await;
    if let Some(audit) = &member.recorder.audit {
        audit.root_bootstrapped(&change, &outcome);
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::{Request, parse};
    use crate::tests::client::TestMember;

    fn password(text: &str) -> RootPassword {
        let variables = [(crate::config::ROOT_PASSWORD.to_owned(), text.to_owned())];
        let Ok(Request::Start(config)) =
            parse(&[], &variables, &|path| std::fs::read_to_string(path))
        else {
            panic!("the settings are invalid")
        };
        config.auth.root_password.clone().expect("a password")
    }

    async fn logs_in(member: &Member, text: &str) -> bool {
        let user = member.store.read(|store| store.auth().user(ROOT).cloned()).expect("root");
        let (hash, password) = (str::from_utf8(&user.password.0).ok(), Password::new(text.into()));
        member.authenticator.passwords.verify_password(ROOT, hash, password).await == Ok(true)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn root_gets_the_password_only_while_authentication_is_off() {
        let log = tempfile::NamedTempFile::new().expect("a file for the test");
        let audit = format!("--audit-log={}", log.path().display());
        let test = TestMember::start(&["--bcrypt-cost=4", &audit]).await;
        let member = test.lifecycle.member().expect("the member is serving");
        let hash = member.authenticator.passwords.hash(Password::new("planted".into())).await;
        let hashed_password = PasswordHash(hash.expect("a hash").into());
        let add = AuthOp::UserAdd { name: ROOT.into(), hashed_password, no_password: false };
        member.node.propose_op(Op::Auth(add)).await.expect("a new user");

        let first = password("first");
        tokio::join!(
            enable_authentication(&member, &first),
            enable_authentication(&member, &first)
        );
        assert!(member.store.auth_is_enabled() && logs_in(&member, "first").await);

        member.recorder.flush().await;
        let lines = std::fs::read_to_string(log.path()).expect("the log");
        for change in ["add role root", "change password of root", "enable authentication"] {
            assert!(lines.contains(change) && !lines.contains("$2"), "{change} in {lines}");
        }

        // A lagging member still believes that authentication is off.
        let revision = member.store.auth_revision();
        assert_eq!(propose_changes(&member, &password("late")).await, Err(Error::UserEmpty));
        assert_eq!(member.store.auth_revision(), revision);
        drop(member);
        test.running.stop().await;
    }
}
