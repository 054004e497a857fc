//! The window in which the store has applied an auth change but sessions have not been updated. A lagging
//! database lengthens it; these tests create it by changing the store directly, bypassing the log.

use api::Error;
use store::{AuthInfo, AuthOp, Change, Command, Op, PasswordHash, Store};

use super::signed::{ES256, flag};
use super::world::{AuthFixture, INVALID_TOKEN, OLD_REVISION, put, range, text};
use crate::member::identify::auth::{self, Access, Credentials};

const INVALID: Error = Error::InvalidAuthToken;

/// Applies an auth operation to the store and returns its unreported changes.
fn apply(world: &AuthFixture, op: AuthOp) -> Vec<Change> {
    let command = Command::new(world.member.node.next_command_id(), Op::Auth(op));
    let (mut outcomes, mut changes) = (Vec::new(), Vec::new());
    world.member.store.apply(&[command], &mut outcomes, &mut changes).expect("applied");
    assert!(outcomes.iter().all(Result::is_ok), "{outcomes:?}");
    changes
}

/// Sets the password to its current value, which revokes tokens but lets the user log in again.
fn change_password(world: &AuthFixture, user: &str) -> Vec<Change> {
    let hashed_password = world.member.store.read(|store| {
        let user = store.auth().user(user).expect("the user exists");
        PasswordHash(user.password.0.clone())
    });
    apply(world, AuthOp::UserChangePassword { name: user.to_owned(), hashed_password })
}

fn tell(world: &AuthFixture, changes: &[Change]) {
    for change in changes {
        if let Change::Auth(change) = change {
            world.member.authenticator.applied(change);
        }
    }
}

fn shown(token: &str) -> Credentials {
    Credentials::Token(token.parse().expect("a header value"))
}

async fn admitted(world: &AuthFixture, user: &str) -> Access {
    let token = world.login(user, user).await.expect("the right password");
    auth::identify_now(&world.member, &shown(&token)).expect("valid")
}

fn anything(_: &Store, _: Option<&AuthInfo>) -> Result<(), Error> {
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoked_token_cannot_write_before_sessions_are_updated() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let access = admitted(&world, "alice").await;
    alice.put("w/1").await.expect("alice has permission");
    let changes = change_password(&world, "alice");
    assert_eq!(text(alice.put("w/2").await), OLD_REVISION, "as on a lagging member");
    let early = world.member.command_of(&access, Op::Put(put("w/2"))).expect("small");
    tell(&world, &changes);
    assert_eq!(text(alice.put("w/2").await), INVALID_TOKEN);
    let late = world.member.command_of(&access, Op::Put(put("w/2"))).expect("small");
    for command in [early, late] {
        assert_eq!(world.member.propose(&access, command).await, Err(INVALID));
    }
    assert_eq!(root.get("w/2").await.expect("root has permission").count, 0);
    root.put("w/2").await.expect("an unrevoked token still works");
    world.user("alice").await.put("w/2").await.expect("with a new token");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn read_admitted_before_sessions_are_updated_is_rejected_afterwards() {
    let world = AuthFixture::with_users(&[]).await;
    let (alice, root) = (admitted(&world, "alice").await, admitted(&world, "root").await);
    let member = &*world.member;
    let changes = change_password(&world, "alice");
    let wanted = range("a", "");
    let question = |store: &Store, who: Option<&AuthInfo>| store.auth().check_range(who, &wanted);
    let rights = [&alice, &root].map(|user| {
        user.permit(member, question).expect("admitted before the revocation is known")
    });
    rights[0].confirm(member).expect("the revocation is not known yet");
    tell(&world, &changes);
    assert_eq!(rights[0].confirm(member), Err(INVALID));
    rights[1].confirm(member).expect("not root's token");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn session_of_a_new_jwt_survives_an_earlier_password_change() {
    let world = AuthFixture::with_users(&[&flag(ES256)]).await;
    let member = &*world.member;
    let before = admitted(&world, "alice").await.lasting(member, anything).expect("logged in");
    let changes = change_password(&world, "alice");
    let token = world.login("alice", "alice").await.expect("the new password");
    let refused = auth::identify_now(member, &shown(&token)).map(drop);
    assert_eq!(refused, Err(INVALID), "this member has to catch up first");
    tell(&world, &changes);
    assert_eq!(before.ask(member, anything), Err(INVALID));
    let access = auth::identify_now(member, &shown(&token)).expect("the member has caught up");
    let lasting = access.lasting(member, anything).expect("logged in");
    lasting.ask(member, anything).expect("after the change");
    world.stop().await;
}

/// A holder of the signing key can put any revision in a token, as with etcd.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jwt_with_a_future_revision_is_waited_for_only_once() {
    let world = AuthFixture::with_users(&[&flag(ES256)]).await;
    let member = &*world.member;
    let _never_told = change_password(&world, "alice");
    let token = shown(&world.login("alice", "alice").await.expect("the new password"));
    assert_eq!(auth::identify_now(member, &token).map(drop), Err(INVALID));
    auth::identify(member, &token).await.expect("after catching up");
    auth::identify_now(member, &token).expect("at once");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshot_ends_sessions_only_if_users_changed() {
    let world = AuthFixture::with_users(&[]).await;
    let alice = world.user("alice").await;
    let lasting = admitted(&world, "alice").await;
    let member = &*world.member;
    let now = member.store.auth_revision();
    member.authenticator.replaced(Some(now));
    assert_eq!(member.authenticator.revocations(), 0);
    lasting.ask(member, anything).expect("as before");
    alice.put("w/1").await.expect("as before");
    let _in_the_snapshot = change_password(&world, "idle");
    member.authenticator.replaced(Some(now + 1));
    assert_eq!(
        lasting.ask(member, anything),
        Err(INVALID),
        "a snapshot does not identify the changed user"
    );
    assert_eq!(text(alice.put("w/1").await), INVALID_TOKEN);
    world.user("alice").await.put("w/1").await.expect("with a new token");
    let lasting = admitted(&world, "alice").await;
    member.authenticator.replaced(None);
    assert_eq!(lasting.ask(member, anything), Err(INVALID), "the earlier auth state is unknown");
    world.stop().await;
}
