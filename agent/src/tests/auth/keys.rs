//! Key and lease permissions through the member's handlers. The store's tests cover the full permission matrix.

use api::authpb::permission::Type;
use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, Compare, DeleteRangeRequest,
    DeleteRangeResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseLeasesRequest,
    LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, PutRequest, PutResponse,
    RangeRequest, TxnResponse,
};
use bytes::Bytes;
use prost::Message;

use super::world::{AuthFixture, Client, DENIED, USER_EMPTY, put, range, text, txn};
use transport::rpc::frame::Frame;
use transport::rpc::method::Method;
use transport::rpc::request_body::RequestBody;

fn delete(key: &str, prev_kv: bool) -> DeleteRangeRequest {
    DeleteRangeRequest {
        key: Bytes::copy_from_slice(key.as_bytes()),
        prev_kv,
        ..Default::default()
    }
}

async fn on_lease(
    client: &Client<'_>,
    key: &str,
    lease: i64,
) -> Result<PutResponse, (i32, String)> {
    client.call(Method::Put, &PutRequest { lease, ..put(key) }).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_reads_and_writes_what_its_roles_allow_and_nothing_else() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    for key in ["a", "ab", "r/1", "w/1", "z"] {
        root.put(key).await.expect("root has all permissions");
    }
    for (key, end) in [("a", ""), ("r/1", ""), ("r/", "r0"), ("r/5", "r/7")] {
        alice.range(key, end).await.expect(key);
    }
    for (key, end) in [("ab", ""), ("a", "b"), ("a", "\0"), ("r/", "r1"), ("w/1", ""), ("\0", "\0")]
    {
        assert_eq!(text(alice.range(key, end).await), DENIED, "{key} {end}");
        let stale = RangeRequest { serializable: true, ..range(key, end) };
        assert_eq!(alice.refused(Method::Range, &stale).await, DENIED, "{key} {end}");
    }
    alice.put("w/1").await.expect("alice has permission");
    let seeing = PutRequest { prev_kv: true, ..put("w/1") };
    assert_eq!(alice.refused(Method::Put, &seeing).await, DENIED, "alice cannot read the key");
    for key in ["a", "r/1", "w", "w0"] {
        assert_eq!(text(alice.put(key).await), DENIED, "{key}");
        assert_eq!(alice.refused(Method::DeleteRange, &delete(key, false)).await, DENIED);
    }
    assert_eq!(alice.refused(Method::DeleteRange, &delete("w/1", true)).await, DENIED);
    let gone: DeleteRangeResponse =
        alice.call(Method::DeleteRange, &delete("w/1", false)).await.expect("alice has permission");
    assert_eq!(gone.deleted, 1);
    for client in [world.nobody()] {
        assert_eq!(text(client.get("a").await), USER_EMPTY);
        assert_eq!(text(client.put("w/1").await), USER_EMPTY);
        assert_eq!(text(client.txn(vec![]).await), USER_EMPTY);
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_branches_and_the_comparisons_of_a_transaction_must_be_allowed() {
    let world = AuthFixture::with_users(&[]).await;
    let alice = world.user("alice").await;
    let compare = |key: &str| Compare {
        key: Bytes::copy_from_slice(key.as_bytes()),
        target: CompareTarget::Version.into(),
        result: CompareResult::Equal.into(),
        target_union: Some(TargetUnion::Version(0)),
        ..Default::default()
    };
    let mut allowed = txn(vec![Request::RequestPut(put("w/1"))]);
    allowed.compare = vec![compare("a")];
    allowed.failure = txn(vec![Request::RequestRange(range("r/1", ""))]).success;
    let done: TxnResponse = alice.call(Method::Txn, &allowed).await.expect("alice has permission");
    assert!(done.succeeded);
    let mut other_key = allowed.clone();
    other_key.compare = vec![compare("z")];
    let mut other_branch = allowed.clone();
    other_branch.failure = txn(vec![Request::RequestPut(put("a"))]).success;
    for forbidden in [other_key, other_branch, txn(vec![Request::RequestRange(range("z", ""))])] {
        assert_eq!(alice.refused(Method::Txn, &forbidden).await, DENIED);
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn range_stream_requires_read_permission_for_the_whole_range() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.put("r/1").await.expect("put");
    let alice = world.user("alice").await;
    let open = async |client: &Client<'_>, key: &str, end: &str| {
        let (requests, receiver) = tokio::sync::mpsc::channel(1);
        let mut frame = Frame::encode(&range(key, end));
        let bytes = bytes::Buf::copy_to_bytes(&mut frame, 5 + range(key, end).encoded_len());
        requests.send(bytes).await.expect("room");
        drop(requests);
        let caller = transport::rpc::caller::Caller::grpc(&client.connection, &client.headers);
        let body = RequestBody::Made(receiver);
        let opened =
            crate::routes::grpc::open(client.member, Method::RangeStream, &caller, body).await;
        opened.map(|_| ()).map_err(|failure| failure.text.into_owned())
    };
    assert_eq!(open(&alice, "r/", "r0").await, Ok(()));
    assert_eq!(open(&alice, "r/", "s").await, Err(DENIED.to_owned()));
    assert_eq!(open(&world.nobody(), "r/", "r0").await, Err(USER_EMPTY.to_owned()));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn permission_changes_apply_to_the_next_request_with_the_same_token() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    assert_eq!(text(alice.put("z").await), DENIED);
    root.grant("keys", Type::Readwrite, "z", "").await;
    alice.put("z").await.expect("granted");
    let revoke = AuthRoleRevokePermissionRequest {
        role: "keys".to_owned(),
        key: "z".into(),
        ..Default::default()
    };
    let _: AuthRoleRevokePermissionResponse =
        root.call(Method::RoleRevokePermission, &revoke).await.expect("revoked");
    assert_eq!(text(alice.put("z").await), DENIED);
    assert_eq!(text(alice.get("z").await), DENIED);
    world.stop().await;
}

/// A client with a simple token writes while users and roles keep changing. etcd would require a new login;
/// here the command is retried.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_concurrent_with_a_role_change_is_not_rejected() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let changing = async {
        for number in 0..50 {
            root.add_role(&format!("role{number}")).await;
            // Pauses between auth changes, so that every retried write eventually succeeds.
            root.put("z").await.expect("root has permission");
            root.put("z").await.expect("root has permission");
        }
    };
    let writing = async {
        for _ in 0..200 {
            alice.put("w/1").await.expect("alice has permission throughout");
        }
    };
    tokio::join!(changing, writing);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leases_are_as_protected_as_the_keys_on_them() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice, idle) =
        (world.user("root").await, world.user("alice").await, world.user("idle").await);
    root.lease(1).await.expect("granted");
    on_lease(&root, "z", 1).await.expect("put");
    assert_eq!(text(on_lease(&alice, "w/1", 1).await), DENIED, "revoking would delete z");
    let revoke = |id| LeaseRevokeRequest { id };
    assert_eq!(alice.refused(Method::LeaseRevoke, &revoke(1)).await, DENIED);
    let list = LeaseLeasesRequest {};
    assert_eq!(alice.refused(Method::LeaseLeases, &list).await, DENIED);
    alice.lease(2).await.expect("any user can grant a lease");
    assert_eq!(text(world.nobody().lease(3).await), USER_EMPTY);
    on_lease(&alice, "w/1", 2).await.expect("alice has permission");
    assert_eq!(idle.refused(Method::LeaseRevoke, &revoke(2)).await, DENIED);
    assert_eq!(world.nobody().refused(Method::LeaseRevoke, &revoke(2)).await, USER_EMPTY);
    let _: LeaseRevokeResponse =
        alice.call(Method::LeaseRevoke, &revoke(2)).await.expect("alice's own lease");
    let _: LeaseRevokeResponse = root.call(Method::LeaseRevoke, &revoke(1)).await.expect("root");
    let listed: LeaseLeasesResponse =
        alice.call(Method::LeaseLeases, &list).await.expect("no lease has a protected key");
    assert!(listed.leases.is_empty());
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keep_alive_requires_write_permission_for_the_leases_keys() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    root.lease(1).await.expect("granted");
    on_lease(&root, "w/1", 1).await.expect("put");
    let mut alive = alice.stream(Method::LeaseKeepAlive).await.expect("open");
    for id in [1, 7] {
        alive.send(&LeaseKeepAliveRequest { id }).await;
        let answer: LeaseKeepAliveResponse = alive.next().await.expect("an answer");
        assert_eq!(answer.ttl, if id == 1 { 600 } else { 0 });
    }
    on_lease(&root, "z", 1).await.expect("put");
    alive.send(&LeaseKeepAliveRequest { id: 1 }).await;
    let end = alive.next::<LeaseKeepAliveResponse>().await.unwrap_err();
    assert_eq!(end, (7, DENIED.to_owned()));
    assert!(alive.is_ended());
    let mut nobody = world.nobody().stream(Method::LeaseKeepAlive).await.expect("open");
    nobody.send(&LeaseKeepAliveRequest { id: 1 }).await;
    let end = nobody.next::<LeaseKeepAliveResponse>().await.unwrap_err();
    assert_eq!(end, (3, USER_EMPTY.to_owned()));
    world.stop().await;
}
