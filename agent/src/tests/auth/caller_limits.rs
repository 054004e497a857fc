//! Limits on users and addresses.

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    AuthRoleDeleteRequest, LeaseRevokeRequest, WatchCancelRequest, WatchRequest,
};
use api::limits::{Limit, LimitTarget, LimitValues, REFUSAL_PREFIX};
use api::v3electionpb::LeaderRequest;
use api::v3lockpb::{LockRequest, UnlockRequest};
use futures::FutureExt;
use futures::future::join_all;
use transport::rpc::method::Method;

use super::world::{AuthFixture, Client, Nothing, text};
use crate::member::caller_limits;
use crate::tests::client::eventually;

/// Sets a limit, and returns the request that removes it.
async fn set(root: &Client<'_>, target: LimitTarget, values: LimitValues) -> AuthRoleDeleteRequest {
    let role = Limit { target, values }.role_name(1);
    root.add_role(&role).await;
    AuthRoleDeleteRequest { role }
}

async fn remove(root: &Client<'_>, limit: &AuthRoleDeleteRequest) {
    let _: Nothing = root.call(Method::RoleDelete, limit).await.expect("removed");
}

fn user(name: &str) -> LimitTarget {
    LimitTarget::User(name.to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn address_in_debt_is_refused_by_every_api_but_passes_small_health_checks() {
    let world = AuthFixture::start(&["--enable-v2=true"]).await;
    let (root, mut limited) = (world.nobody(), world.nobody());
    limited.connection.address = Some(world.test.address);
    let values = LimitValues { bytes_per_s: Some(1), ..LimitValues::default() };
    let limit = set(&root, LimitTarget::address(world.test.address.ip()), values).await;
    world.test.put("health", &[0; 4096]).await.expect("one large request passes");
    assert!(text(limited.get("health").await).contains("1 bytes per second"));
    root.put("health").await.expect("another caller is not limited");
    limited.get("health").await.expect("the value is small now");
    limited.get("/registry/health").await.expect("the probe of a Kubernetes API server");
    for (key, range_end) in [("/registry/healthy", ""), ("/registry/health", "/registry0")] {
        assert!(text(limited.range(key, range_end).await).contains(REFUSAL_PREFIX), "{key}");
    }
    let (status, _, body) = world.test.http(http::Method::GET, "/v2/keys/").await;
    assert!(status == 429 && body.contains(REFUSAL_PREFIX), "{status} {body}");
    let (status, _, body) =
        world.test.http_with(http::Method::POST, "/v3/kv/range", &[], r#"{"key":"YQ=="}"#).await;
    assert!(status == 503 && body.contains(REFUSAL_PREFIX), "{status} {body}");
    root.lease(1).await.expect("granted");
    let revoke = LeaseRevokeRequest { id: 1 };
    let _: Nothing = limited.call(Method::LeaseRevoke, &revoke).await.expect("a live lease");
    assert!(limited.refused(Method::LeaseRevoke, &revoke).await.contains(REFUSAL_PREFIX));
    let unlock = UnlockRequest { key: "health".into() };
    assert!(limited.refused(Method::Unlock, &unlock).await.contains(REFUSAL_PREFIX));
    remove(&limited, &limit).await;
    limited.put("a").await.expect("no limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watches_count_from_before_the_limit_until_they_end() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let (mut first, mut second) = (alice.watch().await, alice.watch().await);
    first.create("a", "").await;
    assert!(!first.watched().await.canceled);
    set(&root, user("alice"), LimitValues { watches: Some(1), ..LimitValues::default() }).await;
    second.create("a", "").await;
    assert!(second.watched().await.cancel_reason.contains(REFUSAL_PREFIX));
    drop(first);
    for _ in 0..2 {
        second.create("a", "").await;
        let created = second.watched().await;
        assert!(!created.canceled, "{created:?}");
        let cancel = RequestUnion::CancelRequest(WatchCancelRequest { watch_id: created.watch_id });
        second.send(&WatchRequest { request_union: Some(cancel) }).await;
        assert!(second.watched().await.canceled);
    }
    drop(second);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn election_observer_counts_as_a_watch() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    set(&root, user("alice"), LimitValues { watches: Some(1), ..LimitValues::default() }).await;
    let election = LeaderRequest { name: "r".into() };
    let observer = alice.observe(&election).await.expect("within the limit");
    assert_eq!(caller_limits::usage(&world.member, &user("alice")).watches, 1);
    assert!(text(alice.observe(&election).await.map(drop)).contains(REFUSAL_PREFIX));
    let mut stream = alice.watch().await;
    stream.create("a", "").await;
    assert!(stream.watched().await.cancel_reason.contains(REFUSAL_PREFIX));
    drop((observer, stream));
    eventually("a free watch", async || alice.observe(&election).await.ok().map(drop)).await;
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_event_is_held_back_until_the_limit_is_removed() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("r/", "r0").await;
    assert!(stream.watched().await.created);
    let values = LimitValues { bytes_per_s: Some(1000), ..LimitValues::default() };
    let limit = set(&root, user("alice"), values).await;
    root.put(&"r/".repeat(25_000)).await.expect("written");
    eventually("the event is delayed", async || {
        assert!(stream.watched().now_or_never().is_none());
        (caller_limits::usage(&world.member, &user("alice")).slowed_recently > 0).then_some(())
    })
    .await;
    alice.get("a").await.expect("a slowed stream does not have requests refused");
    remove(&root, &limit).await;
    assert_eq!(stream.watched().await.events.len(), 1);
    drop(stream);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_grants_and_locks_keep_to_the_lease_limit() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    set(&root, user("root"), LimitValues { leases: Some(2), ..LimitValues::default() }).await;
    let grants = join_all((1..=10).map(|id| root.lease(id))).await;
    let granted: Vec<_> = grants.into_iter().flatten().collect();
    assert_eq!(granted.len(), 2);
    let lock = LockRequest { name: "lock".into(), lease: 0 };
    assert!(root.refused(Method::Lock, &lock).await.contains("2 leases"));
    let revoke = LeaseRevokeRequest { id: granted[0].id };
    let _: Nothing = root.call(Method::LeaseRevoke, &revoke).await.expect("revoked");
    root.lease(11).await.expect("below the limit again");
    world.stop().await;
}
