//! Streams opened with a token that is revoked later. A lagging member may admit one after the revocation;
//! these tests open it before, which is equivalent.

use api::authpb::permission::Type;
use api::etcdserverpb::{
    AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse,
    DeleteRangeRequest, DeleteRangeResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    MemberAddRequest, MemberAddResponse, PutRequest, PutResponse,
};
use api::v3electionpb::{CampaignRequest, CampaignResponse, LeaderRequest, LeaderResponse};
use futures::FutureExt;

use super::signed::{ES256, flag};
use super::world::{AuthFixture, INVALID_TOKEN, OLD_REVISION, Stream, change_password, text};
use transport::rpc::method::Method;

/// Triggers an event and asserts that the watcher is cancelled instead of receiving it.
async fn ends(world: &AuthFixture, stream: &mut Stream) {
    world.user("root").await.put("r/1").await.expect("put");
    let response = stream.watched().await;
    assert!(response.canceled && response.events.is_empty(), "{response:?}");
    let reason = format!("rpc error: code = Unauthenticated desc = {INVALID_TOKEN}");
    assert_eq!(response.cancel_reason, reason);
}

/// Regression: in 1 of 25 runs, a watcher created on another member right after a password change survived.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watcher_is_cancelled_when_its_token_is_revoked() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let (mut stream, mut others) = (alice.watch().await, root.watch().await);
    for stream in [&mut stream, &mut others] {
        stream.create("r/", "r0").await;
        assert!(!stream.watched().await.canceled);
    }
    change_password(&root, "alice").await;
    ends(&world, &mut stream).await;
    assert_eq!(others.watched().await.events.len(), 1, "of another user, whose token is valid");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watcher_is_cancelled_when_auth_is_disabled_and_enabled_again() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("r/", "r0").await;
    assert!(!stream.watched().await.canceled);
    let _: AuthDisableResponse =
        root.call(Method::AuthDisable, &AuthDisableRequest {}).await.expect("disabled");
    world.nobody().put("r/1").await.expect("authentication is disabled");
    assert_eq!(stream.watched().await.events.len(), 1);
    let _: AuthEnableResponse =
        world.nobody().call(Method::AuthEnable, &AuthEnableRequest {}).await.expect("enabled");
    ends(&world, &mut stream).await;
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keep_alive_stream_ends_when_its_token_is_revoked() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    alice.lease(1).await.expect("granted");
    let mut stream = alice.stream(Method::LeaseKeepAlive).await.expect("alice has permission");
    let renew = LeaseKeepAliveRequest { id: 1 };
    stream.send(&renew).await;
    let renewed: LeaseKeepAliveResponse = stream.next().await.expect("renewed");
    assert_eq!(renewed.ttl, 600);
    change_password(&root, "alice").await;
    stream.send(&renew).await;
    let ended = stream.next::<LeaseKeepAliveResponse>().await.unwrap_err();
    assert_eq!(ended, (16, INVALID_TOKEN.to_owned()));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn observer_gets_no_leaders_after_its_token_is_revoked() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    root.grant("keys", Type::Read, "e/", "e0").await;
    let campaign = CampaignRequest { name: "e".into(), lease: 0, value: "first".into() };
    let _: CampaignResponse = root.call(Method::ElectionCampaign, &campaign).await.expect("leads");
    let mut stream =
        alice.observe(&LeaderRequest { name: "e".into() }).await.expect("alice has permission");
    let first: LeaderResponse = stream.next().await.expect("a leader");
    let key = first.kv.expect("its key");
    change_password(&root, "alice").await;
    root.put(std::str::from_utf8(&key.key).expect("text")).await.expect("another value");
    let (_, text) = stream.next::<LeaderResponse>().await.unwrap_err();
    assert_eq!(text, INVALID_TOKEN);
    world.stop().await;
}

/// Regression: streams did not check the auth revision in a JWT.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outdated_jwt_renews_no_lease_and_password_change_ends_open_streams() {
    let world = AuthFixture::with_users(&[&flag(ES256)]).await;
    let alice = world.user("alice").await;
    let (mut watching, mut renewing) = (
        alice.watch().await,
        alice.stream(Method::LeaseKeepAlive).await.expect("alice has permission"),
    );
    watching.create("r/", "r0").await;
    assert!(!watching.watched().await.canceled);
    let renew = LeaseKeepAliveRequest { id: 1 };
    for role in ["before", "after"] {
        renewing.send(&renew).await;
        let unknown: LeaseKeepAliveResponse = renewing.next().await.expect("the stream stays open");
        assert_eq!(unknown.ttl, 0);
        world.user("root").await.add_role(role).await;
    }
    let mut late = alice.stream(Method::LeaseKeepAlive).await.expect("the stream opens");
    late.send(&renew).await;
    assert_eq!(text(late.next::<LeaseKeepAliveResponse>().await), OLD_REVISION);
    change_password(&world.user("root").await, "alice").await;
    renewing.send(&renew).await;
    assert_eq!(text(renewing.next::<LeaseKeepAliveResponse>().await), INVALID_TOKEN);
    ends(&world, &mut watching).await;
    world.stop().await;
}

/// Runs on one thread, so that only this test's steps happen between the first check and the second.
#[tokio::test]
async fn keep_alive_survives_a_role_change_if_its_first_renewal_had_to_catch_up() {
    let world = AuthFixture::with_users(&[&flag(ES256)]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    // A single-member cluster never has to catch up, so add a learner.
    let peer_ur_ls = vec!["http://127.0.0.1:1".to_owned()];
    let learner = MemberAddRequest { peer_ur_ls, is_learner: true };
    let _: MemberAddResponse =
        root.call(Method::MemberAdd, &learner).await.expect("root has permission");
    alice.lease(1).await.expect("granted");
    let put = PutRequest { key: "x".into(), lease: 1, ..Default::default() };
    let _: PutResponse = root.call(Method::Put, &put).await.expect("root has permission");
    let mut stream = alice.stream(Method::LeaseKeepAlive).await.expect("alice has permission");
    let renew = LeaseKeepAliveRequest { id: 1 };
    stream.send(&renew).await;
    let first = stream.next::<LeaseKeepAliveResponse>().now_or_never();
    assert!(first.is_none(), "local state denies the renewal, so it must wait: {first:?}");
    let delete = DeleteRangeRequest { key: "x".into(), ..Default::default() };
    let _: DeleteRangeResponse =
        root.call(Method::DeleteRange, &delete).await.expect("root has permission");
    for role in ["one", "another"] {
        let renewed: LeaseKeepAliveResponse = stream.next().await.expect("renewed");
        assert_eq!(renewed.ttl, 600);
        world.user("root").await.add_role(role).await;
        stream.send(&renew).await;
    }
    world.stop().await;
}
