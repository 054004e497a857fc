//! Requests admitted before the member learns that their token is revoked, as on a lagging member. These
//! tests authenticate first and change the password before the request continues.

use api::authpb::permission::Type;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AlarmType, AuthRoleAddRequest, CompactionRequest, DeleteRangeRequest,
    DeleteRangeResponse, LeaseGrantRequest, MemberAddRequest, MoveLeaderRequest,
};
use api::v3lockpb::{LockRequest, LockResponse};
use bytes::Bytes;
use prost::Message;

use super::world::{AuthFixture, Client, INVALID_TOKEN, change_password, range, txn};
use crate::member::identify::auth::{self, Access, Credentials};
use crate::services::{auth as auth_service, cluster, kv, lease, lock, maintenance};
use crate::tests::client::eventually;
use transport::rpc::method::Method;

/// An identity that was admitted just before its token was revoked.
async fn overtaken(world: &AuthFixture, root: &Client<'_>, user: &str) -> Access {
    let token = world.login(user, user).await.expect("the right password");
    let shown = Credentials::Token(token.parse().expect("a header value"));
    let admitted = auth::identify_now(&world.member, &shown).expect("still valid");
    change_password(root, user).await;
    admitted
}

fn raw(message: &impl Message) -> Bytes {
    message.encode_to_vec().into()
}

fn lock_request() -> LockRequest {
    LockRequest { name: "l".into(), lease: 0 }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_revoked_while_the_member_lags_is_rejected_after_catching_up() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.grant("keys", Type::Readwrite, "l/", "l0").await;
    root.add_user("second", "second").await;
    root.grant_role("second", "root").await;
    let alice = overtaken(&world, &root, "alice").await;
    let second = overtaken(&world, &root, "second").await;
    let member = &*world.member;
    let reading = txn(vec![Request::RequestRange(range("a", ""))]);
    let role = AuthRoleAddRequest { name: "mine".to_owned() };
    let add = MemberAddRequest {
        peer_ur_ls: vec!["http://127.0.0.1:1".to_owned()],
        ..Default::default()
    };
    let alarm = AlarmRequest {
        action: AlarmAction::Activate.into(),
        alarm: AlarmType::Nospace.into(),
        ..Default::default()
    };
    let compact = CompactionRequest { revision: 1, ..Default::default() };
    let grant = LeaseGrantRequest { ttl: 60, id: 1 };
    let transfer = MoveLeaderRequest { target_id: 1 };
    for (what, outcome) in [
        ("range", kv::range_whole(member, &alice, raw(&range("a", ""))).await),
        (
            "transaction",
            async { kv::txn(member, &alice, raw(&reading)).await?.whole().await }.await,
        ),
        ("lock", lock::lock(member, &alice, raw(&lock_request())).await),
        ("lease", lease::grant(member, &alice, raw(&grant)).await),
        ("leadership", maintenance::move_leader(member, &second, raw(&transfer)).await),
        ("compaction", kv::compact(member, &second, raw(&compact)).await),
        ("role", auth_service::roles::add(member, &second, raw(&role)).await),
        ("member", cluster::add(member, &second, raw(&add)).await),
        ("alarm", maintenance::alarm(member, &second, raw(&alarm)).await),
    ] {
        let refusal = outcome.map(drop).err().map(|failure| failure.text.into_owned());
        assert_eq!(refusal.as_deref(), Some(INVALID_TOKEN), "{what}");
    }
    world.stop().await;
}

/// A waiting client cannot log in again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lock_waiter_gets_the_lock_although_its_token_was_revoked() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.grant("keys", Type::Readwrite, "l/", "l0").await;
    let alice = world.user("alice").await;
    let held: LockResponse = alice.call(Method::Lock, &lock_request()).await.expect("free");
    let freeing = async {
        eventually("the second waiter in the queue", async || {
            let line = root.range("l/", "l0").await.expect("root has permission");
            (line.count == 2).then_some(())
        })
        .await;
        change_password(&root, "alice").await;
        let key = DeleteRangeRequest { key: held.key.clone(), ..Default::default() };
        let _: DeleteRangeResponse = root.call(Method::DeleteRange, &key).await.expect("free");
    };
    let request = lock_request();
    let (taken, ()) = tokio::join!(alice.call::<_, LockResponse>(Method::Lock, &request), freeing);
    assert_ne!(taken.expect("the lock").key, held.key);
    world.stop().await;
}
