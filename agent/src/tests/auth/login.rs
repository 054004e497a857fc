//! Login, and token validity.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse,
    AuthStatusRequest, AuthStatusResponse, AuthUserChangePasswordRequest,
    AuthUserChangePasswordResponse, AuthUserDeleteRequest, AuthUserDeleteResponse,
    AuthUserGetRequest, AuthUserGetResponse, AuthUserListRequest, AuthUserListResponse,
};
use http::HeaderMap;

use super::world::{AuthFixture, DENIED, INVALID_TOKEN, USER_EMPTY, put, text};
use crate::tests::client::Refusal;
use transport::rpc::caller::Entry;
use transport::rpc::method::Method;

const WRONG: &str = "etcdserver: authentication failed, invalid user ID or password";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn correct_password_returns_a_token_and_all_failures_return_the_same_error() {
    let world = AuthFixture::with_users(&[]).await;
    let token = world.login("alice", "alice").await.expect("the right password");
    let (letters, number) = token.split_once('.').expect("two parts");
    assert_eq!(letters.len(), 16);
    assert!(
        letters.bytes().all(|byte| byte.is_ascii_alphabetic()) && number.parse::<u64>().is_ok()
    );
    assert_ne!(token, world.login("alice", "alice").await.expect("again"));
    for (name, password) in [("alice", "Alice"), ("alice", ""), ("nobody", "x"), ("", "")] {
        let refused = world.login(name, password).await.unwrap_err();
        assert_eq!(refused, (3, WRONG.to_owned()), "{name}");
    }
    world.nobody().get("a").await.expect_err("nobody");
    world.with_token(&token).get("a").await.expect("alice has permission");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn login_fails_while_auth_is_disabled_and_enabling_requires_root() {
    let world = AuthFixture::start(&[]).await;
    let anybody = world.nobody();
    let not_enabled = (9, "etcdserver: authentication is not enabled".to_owned());
    assert_eq!(world.login("root", "root").await.unwrap_err(), not_enabled);
    let enable = AuthEnableRequest {};
    let refused = anybody.refused(Method::AuthEnable, &enable).await;
    assert_eq!(refused, "etcdserver: root user does not exist");
    anybody.add_user("root", "root").await;
    let refused = anybody.refused(Method::AuthEnable, &enable).await;
    assert_eq!(refused, "etcdserver: root user does not have root role");
    anybody.grant_role("root", "root").await;
    let _: AuthEnableResponse = anybody.call(Method::AuthEnable, &enable).await.expect("enabled");
    assert_eq!(anybody.refused(Method::AuthEnable, &enable).await, USER_EMPTY);
    let root = world.user("root").await;
    let _: AuthEnableResponse =
        root.call(Method::AuthEnable, &enable).await.expect("a second time");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn auth_status_needs_no_credentials() {
    let world = AuthFixture::start(&[]).await;
    let status = async || -> AuthStatusResponse {
        let asked = world.nobody().call(Method::AuthStatus, &AuthStatusRequest {}).await;
        asked.expect("open to everybody")
    };
    let off = status().await;
    assert_eq!((off.enabled, off.auth_revision), (false, 1));
    world.nobody().add_user("root", "root").await;
    world.nobody().grant_role("root", "root").await;
    let _: AuthEnableResponse =
        world.nobody().call(Method::AuthEnable, &AuthEnableRequest {}).await.expect("enabled");
    let on = status().await;
    assert_eq!((on.enabled, on.auth_revision), (true, 3));
    assert!(on.header.expect("a header").cluster_id != 0);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_is_taken_from_either_header_with_and_without_its_prefix() {
    let world = AuthFixture::with_users(&[]).await;
    let token = world.login("alice", "alice").await.expect("the right password");
    let get = async |headers: &[(&'static str, String)]| {
        let mut client = world.nobody();
        let mut map = HeaderMap::new();
        headers.iter().for_each(|(name, value)| {
            map.insert(
                *name,
                http::HeaderValue::from_bytes(value.as_bytes()).expect("a header value"),
            );
        });
        client.headers = map;
        client.get("a").await.map(|_| ()).map_err(|(_, text)| text)
    };
    for value in [token.clone(), format!("Bearer {token}")] {
        for name in ["token", "authorization"] {
            assert_eq!(get(&[(name, value.clone())]).await, Ok(()));
        }
    }
    let bad = || "aaaaaaaaaaaaaaaa.1".to_owned();
    let invalid = Err(INVALID_TOKEN.to_owned());
    assert_eq!(get(&[("token", bad()), ("authorization", token.clone())]).await, invalid);
    assert_eq!(get(&[("token", token.clone()), ("authorization", bad())]).await, Ok(()));
    for garbage in ["", ".", "x", "Bearer", "\u{e4}"] {
        assert_eq!(get(&[("token", garbage.to_owned())]).await, invalid, "{garbage}");
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_is_revoked_by_password_change_or_user_deletion() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice, idle) =
        (world.user("root").await, world.user("alice").await, world.user("idle").await);
    let change = AuthUserChangePasswordRequest {
        name: "alice".to_owned(),
        password: "other".to_owned(),
        ..Default::default()
    };
    let _: AuthUserChangePasswordResponse =
        root.call(Method::UserChangePassword, &change).await.expect("changed");
    assert_eq!(alice.get("a").await.unwrap_err(), (16, INVALID_TOKEN.to_owned()));
    assert_eq!(world.login("alice", "alice").await.unwrap_err().1, WRONG);
    let alice = world.with_token(&world.login("alice", "other").await.expect("the new password"));
    alice.get("a").await.expect("alice has permission");
    assert_eq!(text(idle.get("a").await), DENIED, "the token is still valid");
    let delete = AuthUserDeleteRequest { name: "idle".to_owned() };
    let _: AuthUserDeleteResponse = root.call(Method::UserDelete, &delete).await.expect("deleted");
    assert_eq!(text(idle.get("a").await), INVALID_TOKEN);
    let _: AuthDisableResponse =
        root.call(Method::AuthDisable, &AuthDisableRequest {}).await.expect("disabled");
    alice.put("anything").await.expect("authentication is disabled");
    let _: AuthEnableResponse =
        alice.call(Method::AuthEnable, &AuthEnableRequest {}).await.expect("enabled");
    assert_eq!(text(alice.get("a").await), INVALID_TOKEN, "all tokens were revoked");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_without_password_authenticates_only_by_certificate() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.add_user("cert", "").await;
    root.grant_role("cert", "keys").await;
    let refused: Refusal = world.login("cert", "").await.unwrap_err();
    let text_of_etcd =
        "auth: authentication failed, password was given for no password user".to_owned();
    assert_eq!(refused, (2, text_of_etcd));
    let cert = world.with_certificate("cert", Entry::Grpc);
    cert.get("a").await.expect("the certificate's user has permission");
    assert_eq!(text(cert.put("a").await), DENIED);
    let own = AuthUserGetRequest { name: "cert".to_owned() };
    let found: AuthUserGetResponse = cert.call(Method::UserGet, &own).await.expect("itself");
    assert_eq!(found.roles, ["keys"]);
    let gateway = world.with_certificate("cert", Entry::Gateway);
    assert_eq!(text(gateway.get("a").await), USER_EMPTY, "never through the gateway");
    let stranger = world.with_certificate("stranger", Entry::Grpc);
    assert_eq!(text(stranger.get("a").await), DENIED);
    // A valid certificate does not override an invalid token.
    let mut both = world.with_certificate("cert", Entry::Grpc);
    both.headers.insert("token", "x".parse().expect("a value"));
    assert_eq!(text(both.get("a").await), INVALID_TOKEN);
    world.stop().await;
}

/// Regression: the error was "user name is empty", where etcd returns "permission denied".
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_without_common_name_has_no_permissions() {
    let world = AuthFixture::with_users(&[]).await;
    let nameless = world.with_certificate("", Entry::Grpc);
    assert_eq!(text(nameless.get("a").await), DENIED);
    assert_eq!(text(nameless.put("w/a").await), DENIED);
    let list = AuthUserListRequest {};
    assert_eq!(nameless.refused(Method::UserList, &list).await, USER_EMPTY);
    assert_eq!(text(nameless.lease(7).await), USER_EMPTY);
    let gateway = world.with_certificate("", Entry::Gateway);
    assert_eq!(text(gateway.get("a").await), USER_EMPTY, "never through the gateway");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn passwords_that_bcrypt_would_truncate_are_rejected() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    let change = |password: String| AuthUserChangePasswordRequest {
        name: "alice".to_owned(),
        password,
        ..Default::default()
    };
    let refused = root.refused(Method::UserChangePassword, &change("x".repeat(73))).await;
    assert_eq!(refused, "bcrypt: password length exceeds 72 bytes");
    // A client-supplied hash is used when there is no password; an invalid hash is rejected.
    let hash = bcrypt::hash("mine", 4).expect("hashed");
    let mut own = change(String::new());
    own.hashed_password = base64::Engine::encode(&base64::prelude::BASE64_STANDARD, hash);
    let _: AuthUserChangePasswordResponse =
        root.call(Method::UserChangePassword, &own).await.expect("changed");
    world.login("alice", "mine").await.expect("the right password");
    own.hashed_password = "no base64".to_owned();
    root.refused(Method::UserChangePassword, &own).await;
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_and_role_lists_are_sorted_and_require_root() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    let users: AuthUserListResponse =
        root.call(Method::UserList, &AuthUserListRequest {}).await.expect("root has permission");
    assert_eq!(users.users, ["alice", "idle", "root"]);
    let alice = world.user("alice").await;
    assert_eq!(alice.refused(Method::UserList, &AuthUserListRequest {}).await, DENIED);
    let other = AuthUserGetRequest { name: "idle".to_owned() };
    assert_eq!(alice.refused(Method::UserGet, &other).await, DENIED);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_certificate_reads_everything_and_changes_nothing() {
    let world = AuthFixture::with_users(&["--backup-cert-cn=saver"]).await;
    let (saver, list) = (world.with_certificate("saver", Entry::Grpc), AuthUserListRequest {});
    saver.range("\0", "\0").await.expect("every key is readable");
    let users: AuthUserListResponse = saver.call(Method::UserList, &list).await.expect("listed");
    assert_eq!(users.users.len(), 3);
    let mut watch = saver.watch().await;
    watch.create("\0", "\0").await;
    assert!(!watch.watched().await.canceled);

    assert_eq!(text(saver.put("w/a").await), DENIED);
    assert_eq!(text(saver.txn(vec![Request::RequestPut(put("w/a"))]).await), DENIED);
    saver.lease(7).await.expect_err("it is not a user");
    saver.refused(Method::AuthDisable, &AuthDisableRequest {}).await;
    saver.refused(Method::UserDelete, &AuthUserDeleteRequest { name: "idle".to_owned() }).await;
    assert_eq!(text(world.with_certificate("saver", Entry::Gateway).get("a").await), USER_EMPTY);
    assert_eq!(text(world.with_certificate("other", Entry::Grpc).get("a").await), DENIED);
    drop(watch);
    world.stop().await;
}
