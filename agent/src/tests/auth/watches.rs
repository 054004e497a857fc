//! Watching while users and roles change.

use api::authpb::permission::Type;
use api::etcdserverpb::{
    AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, AuthUserDeleteRequest,
    AuthUserDeleteResponse,
};

use super::world::{AuthFixture, DENIED, INVALID_TOKEN, USER_EMPTY};
use transport::rpc::method::Method;

fn rendered(code: &str, text: &str) -> String {
    format!("rpc error: code = {code} desc = {text}")
}

async fn revoke_reads(world: &AuthFixture, key: &str, range_end: &str) {
    let revoke = AuthRoleRevokePermissionRequest {
        role: "keys".to_owned(),
        key: bytes::Bytes::copy_from_slice(key.as_bytes()),
        range_end: bytes::Bytes::copy_from_slice(range_end.as_bytes()),
    };
    let root = world.user("root").await;
    let _: AuthRoleRevokePermissionResponse =
        root.call(Method::RoleRevokePermission, &revoke).await.expect("revoked");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_or_invalid_token_is_reported_for_every_watcher() {
    let world = AuthFixture::with_users(&[]).await;
    for (client, reason) in [
        (world.nobody(), rendered("InvalidArgument", USER_EMPTY)),
        (world.with_token("aaaaaaaaaaaaaaaa.1"), rendered("Unauthenticated", INVALID_TOKEN)),
    ] {
        let mut stream = client.watch().await;
        for _ in 0..2 {
            stream.create("a", "").await;
            let refused = stream.watched().await;
            assert!(refused.created && refused.canceled);
            assert_eq!((refused.watch_id, refused.cancel_reason), (-1, reason.clone()));
        }
    }
    world.stop().await;
}

/// etcd checks permissions only when a watcher is created; here a revocation also cancels it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watcher_gets_no_events_after_its_permission_is_revoked() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("a", "").await;
    stream.create("r/", "r0").await;
    let (first, second) = (stream.watched().await, stream.watched().await);
    assert_eq!((first.watch_id, second.watch_id), (0, 1));
    root.put("a").await.expect("put");
    assert_eq!(stream.watched().await.events.len(), 1);
    // This write precedes the revocation and may be delivered; later writes must not be.
    root.put("a").await.expect("put");
    revoke_reads(&world, "a", "").await;
    root.put("a").await.expect("put");
    root.put("r/1").await.expect("put");
    let after = world.member.store.current_revision() - 1;
    let (mut canceled, mut went_on) = (false, false);
    while !(canceled && went_on) {
        let response = stream.watched().await;
        match response.watch_id {
            0 if response.canceled => {
                assert_eq!(response.cancel_reason, rendered("PermissionDenied", DENIED));
                assert!(!response.created && !canceled);
                canceled = true;
            }
            0 => {
                let revisions = response.events.iter().filter_map(|event| event.kv.as_ref());
                assert!(revisions.map(|kv| kv.mod_revision).all(|revision| revision < after));
            }
            _ => went_on = !response.events.is_empty(),
        }
    }
    // After a new grant, a watcher with the same ID works again.
    root.grant("keys", Type::Read, "a", "").await;
    stream.create("a", "").await;
    assert!(!stream.watched().await.canceled);
    root.put("a").await.expect("put");
    assert_eq!(stream.watched().await.events.len(), 1);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn auth_change_that_revokes_nothing_does_not_affect_a_watcher() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("r/", "r0").await;
    assert!(stream.watched().await.created);
    root.add_role("other").await;
    revoke_reads(&world, "a", "").await;
    root.put("r/1").await.expect("put");
    let response = stream.watched().await;
    assert_eq!((response.events.len(), response.canceled), (1, false));
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watchers_of_a_deleted_user_are_cancelled() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let mut stream = alice.watch().await;
    stream.create("r/", "r0").await;
    assert!(stream.watched().await.created);
    let delete = AuthUserDeleteRequest { name: "alice".to_owned() };
    let _: AuthUserDeleteResponse = root.call(Method::UserDelete, &delete).await.expect("deleted");
    root.put("r/1").await.expect("put");
    let response = stream.watched().await;
    assert!(response.canceled && response.events.is_empty());
    stream.create("r/", "r0").await;
    let reason = stream.watched().await.cancel_reason;
    assert_eq!(reason, rendered("Unauthenticated", INVALID_TOKEN));
    world.stop().await;
}
