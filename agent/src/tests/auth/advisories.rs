//! Tests for vulnerabilities that etcd has had. Those that concern only the store are tested there, and the
//! unchecked methods (CVE-2026-33413) in `methods`.

use std::io::Write;
use std::sync::{Arc, Mutex};

use api::authpb::permission::Type;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AuthUserAddRequest, AuthUserAddResponse, AuthenticateRequest, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse, PutRequest, PutResponse,
};
use tracing_subscriber::fmt::MakeWriter;

use super::world::{AuthFixture, DENIED, USER_EMPTY, put, range, txn};
use transport::rpc::method::Method;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cve_2026_33343_a_nested_transaction_is_checked_however_deep() {
    let world = AuthFixture::with_users(&[]).await;
    let alice = world.user("alice").await;
    for forbidden in [Request::RequestPut(put("z")), Request::RequestRange(range("z", ""))] {
        let once = txn(vec![forbidden]);
        let twice = txn(vec![Request::RequestTxn(once.clone())]);
        let thrice = txn(vec![Request::RequestTxn(twice.clone())]);
        for nested in [once, twice, thrice] {
            let mut in_other_branch = txn(vec![]);
            in_other_branch.failure = nested.success.clone();
            assert_eq!(alice.refused(Method::Txn, &nested).await, DENIED);
            assert_eq!(alice.refused(Method::Txn, &in_other_branch).await, DENIED);
        }
    }
    let allowed = txn(vec![Request::RequestTxn(txn(vec![Request::RequestPut(put("w/1"))]))]);
    alice.txn(vec![Request::RequestTxn(allowed)]).await.expect("alice has permission");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ghsa_xg4h_6gfc_h4m8_a_grant_on_one_key_does_not_watch_everything_after_it() {
    let world = AuthFixture::with_users(&[]).await;
    let alice = world.user("alice").await;
    let mut stream = alice.watch().await;
    for (key, end) in
        [("a", "\0"), ("a", "b"), ("\0", "\0"), ("", "\0"), ("r/", "\0"), ("r/", "r1")]
    {
        stream.create(key, end).await;
        let refused = stream.watched().await;
        assert!(refused.created && refused.canceled, "{key:?} {end:?}");
        assert_eq!(refused.watch_id, -1);
        let reason = format!("rpc error: code = PermissionDenied desc = {DENIED}");
        assert_eq!(refused.cancel_reason, reason);
    }
    for (key, end) in [("a", ""), ("r/", "r0"), ("r/1", "")] {
        stream.create(key, end).await;
        let created = stream.watched().await;
        assert!(created.created && !created.canceled, "{key:?} {end:?}");
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lease_keys_are_hidden_from_users_without_read_permission() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    root.lease(1).await.expect("granted");
    let ask = |keys| LeaseTimeToLiveRequest { id: 1, keys };
    let left: LeaseTimeToLiveResponse =
        alice.call(Method::LeaseTimeToLive, &ask(true)).await.expect("the lease has no keys");
    assert_eq!(left.granted_ttl, 600);
    for key in ["r/1", "secret"] {
        let attach = PutRequest { lease: 1, ..put(key) };
        let _: PutResponse = root.call(Method::Put, &attach).await.expect("root has permission");
        let answer =
            alice.call::<_, LeaseTimeToLiveResponse>(Method::LeaseTimeToLive, &ask(true)).await;
        match key {
            "r/1" => assert_eq!(answer.expect("alice can read the key").keys, ["r/1"]),
            _ => assert_eq!(answer.unwrap_err().1, DENIED),
        }
    }
    // The TTL reveals nothing about the lease's keys.
    let left: LeaseTimeToLiveResponse =
        alice.call(Method::LeaseTimeToLive, &ask(false)).await.expect("for every user");
    assert_eq!((left.granted_ttl, left.keys.len()), (600, 0));
    for keys in [true, false] {
        let refusal = world.nobody().refused(Method::LeaseTimeToLive, &ask(keys)).await;
        assert_eq!(refusal, USER_EMPTY);
    }
    world.stop().await;
}

/// Captures log output at all levels.
#[derive(Clone, Default)]
struct Written(Arc<Mutex<Vec<u8>>>);

impl Write for Written {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().expect("no writer panics").write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Written {
    type Writer = Self;

    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}

#[tokio::test]
async fn cve_2021_28235_password_is_not_logged_stored_or_written_to_the_wal() {
    const PASSWORD: &str = "correct horse battery staple";
    let written = Written::default();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_writer(written.clone())
        .finish();
    let _logging = tracing::subscriber::set_default(subscriber);
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    let add = AuthUserAddRequest {
        name: "bob".to_owned(),
        password: PASSWORD.to_owned(),
        ..Default::default()
    };
    let _: AuthUserAddResponse = root.call(Method::UserAdd, &add).await.expect("added");
    let token = world.login("bob", PASSWORD).await.expect("the right password");
    let wrong = AuthenticateRequest { name: "bob".to_owned(), password: format!("{PASSWORD}!") };
    world.nobody().refused(Method::Authenticate, &wrong).await;
    root.grant("keys", Type::Read, "bob", "").await;
    crate::services::maintenance::shrink_database(&world.member).await.expect("on disk");
    let mut on_disk = Vec::new();
    read_all(world.test.directory(), &mut on_disk);
    let logged = written.0.lock().expect("no writer panics").clone();
    for (what, bytes) in [("the log lines", &logged), ("the data directory", &on_disk)] {
        assert!(!bytes.is_empty(), "{what}");
        assert!(!contains(bytes, PASSWORD.as_bytes()), "{what} hold the password");
    }
    assert!(!contains(&logged, token.as_bytes()), "the log lines hold the token");
    world.stop().await;
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

fn read_all(directory: &std::path::Path, bytes: &mut Vec<u8>) {
    for entry in std::fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            read_all(&path, bytes);
        } else if let Ok(content) = std::fs::read(&path) {
            // Preallocated segments are mostly zeros.
            bytes.extend(content.into_iter().filter(|byte| *byte != 0));
        }
    }
}
