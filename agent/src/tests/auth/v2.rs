//! v2 and v3 authentication side by side: neither opens the other's keys or locks out their owner.

use api::etcdserverpb::{AuthEnableRequest, AuthEnableResponse};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use client::v2_root::V2_ROOT_NEEDED;
use http::{HeaderMap, Method};
use store::v2::{ErrorCode, New, Path, Write};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::method::Method as Call;

use super::flood;
use super::world::AuthFixture;
use crate::member::identify::auth::Credentials;
use crate::member::model::audit_event::AuditClass;
use crate::member::model::caller::CallerId;
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::record::request::RequestContext;
use crate::services::v2::auth::BasicLogin;
use crate::services::v2::{self, Permission, Principal, RequestedKeys};
use crate::tests::v2::{line, watch};

const ANONYMOUS: &str = "";
const ROOT_USER: &str = r#"{"user":"root","password":"v2"}"#;
const NO_GUESTS: &str = r#"{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}"#;

pub(super) fn basic(login: &str) -> String {
    format!("Basic {}", BASE64_STANDARD.encode(login))
}

/// Sends `METHOD PATH` below `/v2` with this `Authorization` header and returns the status.
pub(super) async fn status(
    world: &AuthFixture,
    authorization: &str,
    request: &str,
    body: &str,
) -> u16 {
    let (method, path) = request.split_once(' ').expect("a method and a path");
    let method: Method = method.parse().expect("a method");
    let mut headers = vec![("content-type", "application/json")];
    headers.extend((!authorization.is_empty()).then_some(("authorization", authorization)));
    world.test.http_with(method, &format!("/v2{path}"), &headers, body).await.0
}

pub(super) async fn enable_v2(world: &AuthFixture, authorization: &str) {
    assert_eq!(status(world, authorization, "PUT /auth/users/root", ROOT_USER).await, 201);
    assert_eq!(status(world, authorization, "PUT /auth/enable", "").await, 200);
}

/// Enables v2 authentication with etcd's default for guests.
async fn enable_v2_with_guests(world: &AuthFixture) {
    let guest = r#"{"role":"guest","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}"#;
    assert_eq!(status(world, ANONYMOUS, "PUT /auth/roles/guest", guest).await, 201);
    enable_v2(world, ANONYMOUS).await;
}

/// Returns the token of v3's root.
async fn enable_v3(world: &AuthFixture) -> String {
    let anyone = world.nobody();
    anyone.add_user("root", "v3").await;
    anyone.grant_role("root", "root").await;
    let owner = world.with_certificate("root", Entry::Grpc);
    let _: AuthEnableResponse =
        owner.call(Call::AuthEnable, &AuthEnableRequest {}).await.expect("enabled");
    world.login("root", "v3").await.expect("the right password")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn enabling_v3_authentication_leaves_v2_keys_and_users_to_v2_users() {
    let world = AuthFixture::start(&[]).await;
    let owner = basic("root:v2");
    enable_v2(&world, ANONYMOUS).await;
    assert_eq!(status(&world, &owner, "PUT /auth/roles/guest", NO_GUESTS).await, 200);
    let token = enable_v3(&world).await;
    for (request, body, expected) in [
        ("PUT /keys/a?value=1", "", 201),
        ("GET /keys/a?quorum=true", "", 200),
        ("PUT /auth/users/ann", r#"{"user":"ann","password":"x"}"#, 201),
        ("DELETE /auth/users/ann", "", 200),
    ] {
        for stranger in [ANONYMOUS, &token, &basic("root:v3")] {
            assert_eq!(status(&world, stranger, request, body).await, 401, "{request}");
        }
        assert_eq!(status(&world, &owner, request, body).await, expected, "{request}");
    }
    // A new member would receive the v3 keys.
    assert_eq!(status(&world, &owner, "POST /members", "{}").await, 401);
    assert_eq!(status(&world, &token, "POST /members", "{}").await, 400);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn enabling_v2_authentication_does_not_open_keys_that_v3_authentication_protected() {
    for was_enabled_before in [false, true] {
        let world = AuthFixture::start(&[]).await;
        let owner = basic("root:v2");
        if was_enabled_before {
            enable_v2_with_guests(&world).await;
            assert_eq!(status(&world, &owner, "DELETE /auth/enable", "").await, 200);
            assert_eq!(status(&world, ANONYMOUS, "DELETE /auth/users/root", "").await, 200);
        }
        let token = enable_v3(&world).await;
        assert_eq!(status(&world, &token, "PUT /keys/a?value=1", "").await, 201);
        assert_eq!(status(&world, ANONYMOUS, "GET /keys/a", "").await, 401);
        assert_eq!(status(&world, ANONYMOUS, "PUT /auth/users/root", ROOT_USER).await, 401);
        enable_v2(&world, &token).await;
        assert_eq!(status(&world, ANONYMOUS, "GET /keys/a", "").await, 401);
        assert_eq!(status(&world, &owner, "GET /keys/a", "").await, 200);
        assert_eq!(status(&world, &owner, "DELETE /auth/enable", "").await, 200);
        assert_eq!(status(&world, ANONYMOUS, "GET /keys/a", "").await, 401);
        world.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_v2_watch_ends_when_its_permission_is_revoked() {
    let world = AuthFixture::start(&[]).await;
    let owner = basic("root:v2");
    let (_, mut events) = watch(&world.test, "/a?wait=true&stream=true").await;
    enable_v2_with_guests(&world).await;
    enable_v3(&world).await;
    assert_eq!(status(&world, ANONYMOUS, "PUT /keys/a?value=public", "").await, 201);
    assert!(line(&mut events).await.expect("guests may still read").contains("public"));
    assert_eq!(status(&world, &owner, "PUT /auth/roles/guest", NO_GUESTS).await, 200);
    assert_eq!(status(&world, &owner, "PUT /keys/a?value=secret", "").await, 200);
    assert_eq!(line(&mut events).await, None);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queued_v2_write_is_refused_after_its_permission_is_revoked() {
    let world = AuthFixture::start(&[]).await;
    let owner = basic("root:v2");
    enable_v2_with_guests(&world).await;
    let write = async |number: usize| {
        let path = Path::root().child(&number.to_string());
        let keys =
            RequestedKeys { path: path.clone(), has_trailing_slash: false, recursive: false };
        let permission = Some(Permission::Key { keys: &keys, writes: true });
        let set = Write::Set(
            path,
            New { value: "x".repeat(flood::VALUE_BYTES).into(), ..New::default() },
        );
        v2::write(&world.member, &Principal::Guest, permission, CallerId::default(), set, false)
            .await
    };
    let flood = flood::start(&world.member, &write).await;
    assert_eq!(status(&world, &owner, "PUT /auth/roles/guest", NO_GUESTS).await, 200);

    let mut refused = 0;
    for (number, outcome) in flood.await.into_iter().enumerate() {
        let found = status(&world, &owner, &format!("GET /keys/{number}"), "").await;
        match outcome {
            Ok(_) => assert_eq!(found, 200),
            Err(error) => {
                assert_eq!((error.code, found), (ErrorCode::Unauthorized, 404));
                refused += 1;
            }
        }
    }
    assert!(refused >= flood::QUEUED_WRITES, "only {refused} queued writes were refused");
    assert_eq!(status(&world, &owner, "PUT /keys/next?value=1", "").await, 201);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_does_not_open_keys_to_guests() {
    let world = AuthFixture::start(&[]).await;
    enable_v2_with_guests(&world).await;
    // The switch as old data has it.
    let switch = Path::root().child("_\u{1}auth").child("enabled");
    let old = Write::Set(switch, New { value: "true".into(), ..New::default() });
    assert!(
        v2::write(&world.member, &Principal::Operator, None, CallerId::default(), old, false)
            .await
            .is_ok()
    );
    assert_eq!(status(&world, ANONYMOUS, "PUT /keys/a?value=1", "").await, 201);
    enable_v3(&world).await;
    assert_eq!(status(&world, ANONYMOUS, "GET /keys/a", "").await, 401);
    assert_eq!(status(&world, &basic("root:v2"), "GET /keys/a", "").await, 200);
    world.stop().await;
}

/// Sets the read and write patterns of guests, who have none before.
async fn grant_guests(world: &AuthFixture, patterns: &str) {
    let kv = format!(r#"{{"read":{patterns},"write":{patterns}}}"#);
    let grant = format!(r#"{{"role":"guest","grant":{{"kv":{kv}}}}}"#);
    for change in [NO_GUESTS, grant.as_str()] {
        assert_eq!(status(world, &basic("root:v2"), "PUT /auth/roles/guest", change).await, 200);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn patterns_see_the_trailing_slash_of_the_normalized_path() {
    let world = AuthFixture::start(&[]).await;
    enable_v2(&world, ANONYMOUS).await;
    grant_guests(&world, r#"["/app/*","/exact","/directory/"]"#).await;
    let (_, mut events) = watch(&world.test, "/app/?wait=true&recursive=true").await;
    for (request, expected) in [
        ("POST /keys/app/?value=job", 201),
        ("POST /keys/app?value=job", 401),
        ("GET /keys/app/", 200),
        ("HEAD /keys/app/", 200),
        ("GET /keys/app%2F?quorum=true", 200),
        ("GET /keys/app", 401),
        ("GET /keys/application/", 401),
        ("GET /keys/app/../", 301),
        ("GET /keys/app/%2e%2e/secret/", 401),
        ("GET /keys/app/a/%2e%2e", 401),
        ("DELETE /keys/app?recursive=true", 401),
        ("DELETE /keys/app/?recursive=true", 200),
        ("PUT /keys/app/?dir=true", 201),
        ("GET /keys/exact", 404),
        ("GET /keys/exact/", 401),
        ("GET /keys/directory/", 404),
        ("GET /keys/directory", 401),
    ] {
        assert_eq!(status(&world, ANONYMOUS, request, "").await, expected, "{request}");
    }
    assert!(line(&mut events).await.expect("the watch is still permitted").contains("job"));
    world.stop().await;
}

/// Whether a client whose certificate has the common name `name` may read `key`.
async fn certificate_reads(world: &AuthFixture, name: &str, key: &str) -> bool {
    let (connection, headers) = (&Connection::default(), &HeaderMap::new());
    let credentials = Credentials::of(&Caller { connection, headers, entry: Entry::Gateway });
    let client = ClientIdentity::of(Api::V2, connection, headers);
    let mut context =
        RequestContext::new(&world.member.recorder, client, "V2Get", AuditClass::Read);
    let path = Path::parse(key).expect("a path");
    let keys = RequestedKeys { path, has_trailing_slash: false, recursive: false };
    let read = Permission::Key { keys: &keys, writes: false };
    let login = BasicLogin::Certificate(name.into());
    Principal::admit(&world.member, &mut context, &credentials, &login, read).await.is_ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_without_a_v2_user_has_the_rights_of_a_guest() {
    let world = AuthFixture::start(&[]).await;
    let owner = basic("root:v2");
    enable_v2(&world, ANONYMOUS).await;
    grant_guests(&world, r#"["/open"]"#).await;
    let ann = r#"{"user":"ann","password":"x"}"#;
    assert_eq!(status(&world, &owner, "PUT /auth/users/ann", ann).await, 201);
    for (name, open, closed) in [
        ("worker", true, false),
        ("", true, false),
        ("root/", true, false),
        ("ann", false, false),
        ("root", true, true),
    ] {
        assert_eq!(certificate_reads(&world, name, "/open").await, open, "{name}");
        assert_eq!(certificate_reads(&world, name, "/closed").await, closed, "{name}");
    }
    assert_eq!(status(&world, &basic("worker:x"), "GET /keys/open", "").await, 401);

    assert_eq!(status(&world, &owner, "DELETE /auth/enable", "").await, 200);
    enable_v3(&world).await;
    assert!(!certificate_reads(&world, "worker", "/open").await, "v3 authentication has no guests");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_authentication_alone_closes_the_keys_and_the_membership() {
    let world = AuthFixture::start(&[]).await;
    let owner = basic("root:v2");
    enable_v2(&world, ANONYMOUS).await;
    assert_eq!(status(&world, ANONYMOUS, "GET /keys/", "").await, 401);
    let ann = r#"{"user":"ann","password":"x"}"#;
    assert_eq!(status(&world, &owner, "PUT /auth/users/ann", ann).await, 201);
    let with_login = |login: &str, entry| {
        let mut client = world.nobody();
        client.headers.insert("authorization", basic(login).parse().expect("a header value"));
        client.entry = entry;
        client
    };
    let callers = [
        (world.nobody(), false),
        (with_login("root:wrong", Entry::Grpc), false),
        (with_login("ann:x", Entry::Grpc), false),
        (world.with_certificate("ann", Entry::Grpc), false),
        (world.with_certificate("root", Entry::Gateway), false),
        (with_login("root:v2", Entry::Grpc), true),
        (with_login("root:v2", Entry::Gateway), true),
        (world.with_certificate("root", Entry::Grpc), true),
    ];
    let calls = [
        Call::MemberAdd,
        Call::MemberRemove,
        Call::MemberUpdate,
        Call::MemberPromote,
        Call::AuthEnable,
    ];
    for (number, (caller, is_admitted)) in callers.into_iter().enumerate() {
        for call in calls {
            // The empty request fails in any case.
            let text = caller.refused(call, &()).await;
            assert_eq!(text != V2_ROOT_NEEDED, is_admitted, "{call:?} of caller {number}: {text}");
        }
    }
    world.stop().await;
}
