//! Limits on users and addresses.

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    AuthRoleDeleteRequest, LeaseRevokeRequest, RangeRequest, WatchCancelRequest,
    WatchCreateRequest, WatchRequest,
};
use api::limits::{Limit, LimitTarget, LimitValues, REFUSAL_PREFIX};
use api::v3electionpb::LeaderRequest;
use api::v3lockpb::{LockRequest, UnlockRequest};
use futures::future::join_all;
use prost::Message;
use transport::rpc::method::Method;

use super::world::{AuthFixture, Client, Nothing, text};
use crate::member::admit::exemptions;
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
async fn address_above_its_rate_is_refused_by_every_api() {
    let world = AuthFixture::start(&["--enable-v2=true"]).await;
    let root = world.nobody();
    let values = LimitValues { calls_per_s: Some(1), ..LimitValues::default() };
    let limit = set(&root, LimitTarget::address(world.test.address.ip()), values).await;
    let v2 = || world.test.http(http::Method::GET, "/v2/keys/");
    let json =
        || world.test.http_with(http::Method::POST, "/v3/kv/range", &[], r#"{"key":"YQ=="}"#);
    let (v2, json) =
        tokio::join!(join_all((0..20).map(|_| v2())), join_all((0..20).map(|_| json())));
    for (responses, expected) in [(v2, 429), (json, 503)] {
        let is_refusal = |(status, _, body): &(_, _, String)| {
            *status == expected && body.contains(REFUSAL_PREFIX)
        };
        assert!(responses.iter().any(is_refusal), "no {expected} in {responses:?}");
    }
    root.put("a").await.expect("another caller is not limited");
    remove(&root, &limit).await;
    world.test.put("a", b"").await.expect("no limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_small_health_checks_and_revocations_of_live_leases_are_exempt() {
    let world = AuthFixture::start(&[]).await;
    let root = world.nobody();
    let is_exempt =
        |method, message: Vec<u8>| exemptions::is_exempt(&world.member, method, &message.into());
    let read = |key: &'static str| {
        RangeRequest { key: key.into(), ..RangeRequest::default() }.encode_to_vec()
    };
    assert!(
        is_exempt(Method::Range, read("health"))
            && is_exempt(Method::Range, read("/registry/health"))
    );
    world.test.put("health", &[0; 4096]).await.expect("written");
    assert!(
        !is_exempt(Method::Range, read("health")) && !is_exempt(Method::Range, read("healthy"))
    );
    let revoke = LeaseRevokeRequest { id: 1 }.encode_to_vec();
    assert!(!is_exempt(Method::LeaseRevoke, revoke.clone()));
    root.lease(1).await.expect("granted");
    assert!(is_exempt(Method::LeaseRevoke, revoke));
    assert!(!is_exempt(Method::Unlock, UnlockRequest { key: "health".into() }.encode_to_vec()));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resumed_watches_may_exceed_the_limit_up_to_twice_the_limit() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    set(&root, user("alice"), LimitValues { watches: Some(1), ..LimitValues::default() }).await;
    let mut stream = alice.watch().await;
    for (start_revision, is_refused) in [(0, false), (0, true), (1, false), (1, true)] {
        let create = WatchCreateRequest { key: "a".into(), start_revision, ..Default::default() };
        stream
            .send(&WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) })
            .await;
        assert_eq!(stream.watched().await.canceled, is_refused, "from revision {start_revision}");
    }
    drop(stream);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_limit_applies_during_a_migration() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    set(&root, user("root"), LimitValues { leases: Some(0), ..LimitValues::default() }).await;
    set(
        &root,
        LimitTarget::Prefix(Vec::new()),
        LimitValues { keys: Some(0), ..LimitValues::default() },
    )
    .await;
    root.add_role(client::MIGRATION_ROLE).await;
    assert!(root.lease(1).await.is_ok() && root.put("a").await.is_ok());
    remove(&root, &AuthRoleDeleteRequest { role: client::MIGRATION_ROLE.into() }).await;
    assert!(root.lease(2).await.is_err() && root.put("b").await.is_err());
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
    assert_eq!(world.member.recorder.watches.count(&world.member.watchers, &user("alice")).0, 1);
    assert!(text(alice.observe(&election).await.map(drop)).contains(REFUSAL_PREFIX));
    let mut stream = alice.watch().await;
    stream.create("a", "").await;
    assert!(stream.watched().await.cancel_reason.contains(REFUSAL_PREFIX));
    drop((observer, stream));
    eventually("a free watch", async || alice.observe(&election).await.ok().map(drop)).await;
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_events_are_not_delayed_by_a_rate() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("r/", "r0").await;
    assert!(stream.watched().await.created);
    let values = LimitValues { bytes_per_s: Some(1000), ..LimitValues::default() };
    let limit = set(&root, user("alice"), values).await;
    root.put(&"r/".repeat(25_000)).await.expect("written");
    assert_eq!(stream.watched().await.events.len(), 1);
    alice.get("a").await.expect("events have no request refused");
    assert!(!world.member.caller_limits.usage(&user("alice")).is_exceeded());
    remove(&root, &limit).await;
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
