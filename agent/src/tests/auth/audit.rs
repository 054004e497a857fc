//! What the audit log says about requests of every API, and what it must never say.

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AlarmType, DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest, PutRequest,
};
use api::v3lockpb::LockRequest;
use client::audit::AuditLine;
use futures::FutureExt;
use store::{LeaseId, Op};
use tempfile::NamedTempFile;
use transport::rpc::method::Method;

use super::v2::{basic, enable_v2, status};
use super::world::{AuthFixture, Nothing, change_password, put, range, txn};
use crate::member::model::write_trail::planned_revocations;
use crate::tests::client::{TestMember, eventually};

struct Audited {
    world: AuthFixture,
    file: NamedTempFile,
}

impl Audited {
    async fn start(flags: &[&str]) -> Self {
        let file = NamedTempFile::new().expect("a file for the test");
        let flag = format!("--audit-log={}", file.path().display());
        Self { world: AuthFixture::with_users(&[&[&*flag], flags].concat()).await, file }
    }

    async fn text(&self) -> String {
        self.world.member.recorder.flush().await;
        std::fs::read_to_string(self.file.path()).expect("the log")
    }

    /// One summary for each line after the fixture's setup, once the last one begins with `last`.
    async fn summaries(&self, last: &str) -> Vec<String> {
        eventually(last, async || {
            self.written().await.filter(|lines| lines.last().is_some_and(|it| it.starts_with(last)))
        })
        .await
    }

    /// The summaries of the lines after the setup; `None` while a line is incomplete.
    async fn written(&self) -> Option<Vec<String>> {
        let text = self.text().await;
        let lines = text.lines().map(|line| serde_json::from_str(line).map(|line| summary(&line)));
        let lines: Vec<String> = lines.collect::<Result<_, _>>().ok()?;
        let setup = lines.iter().position(|line| line.contains("AuthEnable"))?;
        Some(lines[setup + 1..].to_vec())
    }
}

fn summary(line: &AuditLine<'_>) -> String {
    let keys = line.keys.iter().map(|key| {
        let deleted = key.deleted.map(|count| format!("={count}")).unwrap_or_default();
        format!("{:?}:{}..{}{deleted}", key.action, key.key, key.range_end)
    });
    let head = [&line.api, &line.user, &line.operation, &line.result, &line.target]
        .map(ToString::to_string);
    let revision = line.revision.map(|revision| format!("@{revision}"));
    head.into_iter()
        .chain(keys)
        .chain(revision)
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

fn delete(key: &str, range_end: &str) -> DeleteRangeRequest {
    let range = range(key, range_end);
    DeleteRangeRequest { key: range.key, range_end: range.range_end, prev_kv: false }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_changes_and_refusals_are_logged_without_secrets() {
    let audited = Audited::start(&[]).await;
    let world = &audited.world;
    let token = world.login("root", "root").await.expect("a token");
    let (root, alice) = (world.with_token(&token), world.user("alice").await);
    let secret = |key| PutRequest { value: "s3cret".into(), ..put(key) };
    let _: Nothing = alice.call(Method::Put, &secret("w/\n\u{1b}\"")).await.expect("allowed");
    alice.get("a").await.expect("a read, which is not logged");
    alice.txn(vec![Request::RequestRange(range("a", ""))]).await.expect("a read too");
    alice.refused(Method::Put, &secret("a")).await;
    alice.refused(Method::Range, &range("x", "y")).await;
    let mut watch = alice.watch().await;
    watch.create("x", "").await;
    assert!(watch.watched().await.canceled);
    world.login("alice", "s3cret").await.expect_err("a wrong password");
    let mut either = txn(vec![
        Request::RequestDeleteRange(delete("w/", "w0")),
        Request::RequestPut(secret("t")),
    ]);
    either.failure = txn(vec![Request::RequestPut(put("not taken"))]).success;
    let _: Nothing = root.call(Method::Txn, &either).await.expect("applied");
    root.add_user("bob", "s3cret").await;
    change_password(&root, "bob").await;
    root.grant_role("bob", "keys").await;
    let headers = [("authorization", &*token), ("user-agent", "agent\t\"1\"")];
    for (body, expected) in
        [(r#"{"key":"ag==","value":"czNjcmV0"}"#, 200), (r#"{"key":"ag==","lease":"s3cret"}"#, 400)]
    {
        assert_eq!(
            world.test.http_with(http::Method::POST, "/v3/kv/put", &headers, body).await.0,
            expected
        );
    }
    enable_v2(world, &token).await;
    for (login, request) in [
        ("root:v2", "PUT /keys/d/k?value=s3cret"),
        ("root:s3cret", "DELETE /keys/d/k"),
        ("root:v2", "DELETE /keys/d?recursive=true"),
    ] {
        status(world, &basic(login), request, "").await;
    }

    let lines = audited.summaries("v2 root V2Delete").await;
    let lines: Vec<_> =
        lines
            .iter()
            .map(|line| {
                if line.starts_with("v2") { line.split(" @").next().expect("a part") } else { line }
            })
            .collect();
    let expected = [
        r#"grpc alice Put OK Put:w/\x0a\x1b".. @2"#,
        "grpc alice Put PermissionDenied Put:a..",
        "grpc alice Range PermissionDenied Get:x..y",
        "grpc alice Watch PermissionDenied Get:x..",
        "grpc Authenticate InvalidArgument user alice",
        "grpc root Txn OK Delete:w/..w0=1 Put:t.. @3",
        "grpc root UserAdd OK user bob",
        "grpc root UserChangePassword OK user bob",
        "grpc root UserGrantRole OK user bob, role keys",
        "json root Put OK Put:j.. @4",
        "json Put InvalidArgument",
        "v2 root V2AuthChange OK PUT /v2/auth/users/root",
        "v2 root V2AuthChange OK PUT /v2/auth/enable",
        "v2 root V2Put OK Put:/d/k..",
        "v2 V2Delete 401 Unauthorized failed login of root Delete:/d/k..",
        "v2 root V2Delete OK Delete:/d.. Delete:/d/../d0",
    ];
    assert_eq!(lines, expected);
    let text = audited.text().await;
    assert!(
        text.contains(r#""user_agent":"agent\\x09\"1\"""#)
            && text.contains(r#""address":"127.0.0.1:"#),
        "{text}"
    );
    for secret in ["s3cret", "czNjcmV0", "$2", &token] {
        assert!(!text.contains(secret), "{secret} in {text}");
    }
    drop(watch);
    audited.world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_deleted_with_a_lease_are_named() {
    let audited = Audited::start(&[]).await;
    let root = audited.world.user("root").await;
    root.lease(1).await.expect("granted");
    let _: Nothing =
        root.call(Method::Lock, &LockRequest { name: "l".into(), lease: 1 }).await.expect("locked");
    let _: Nothing =
        root.call(Method::LeaseRevoke, &LeaseRevokeRequest { id: 1 }).await.expect("revoked");
    let _: Nothing =
        root.call(Method::LeaseGrant, &LeaseGrantRequest { id: 2, ttl: 2 }).await.expect("granted");
    let leased =
        |number| Request::RequestPut(PutRequest { lease: 2, ..put(&format!("{number:0200}")) });
    root.txn((0..100).map(leased).collect()).await.expect("written");

    let lines = audited.summaries("cluster LeaseExpire").await;
    assert_eq!(lines[1], "grpc root Lock OK Put:l/1.. @2");
    assert_eq!(lines[2], "grpc root LeaseRevoke OK lease 0000000000000001 Delete:l/1..=1 @3");
    let expired = eventually("all keys of the expired lease", async || {
        let lines = audited.summaries("cluster LeaseExpire OK lease 0000000000000002").await;
        let lines: Vec<_> = lines.into_iter().filter(|line| line.starts_with("cluster")).collect();
        (lines.concat().matches("Delete:").count() == 100).then_some(lines)
    });
    let expired = expired.await;
    assert!(expired.len() > 1 && expired.iter().all(|line| line.ends_with("@5")), "{expired:?}");
    audited.world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_limit_reads_and_writes_but_not_refusals() {
    let flags = ["--audit-log-reads", "--audit-log-prefixes=r/,w/kept", "--audit-log-users=alice"];
    let audited = Audited::start(&flags).await;
    let (root, alice) = (audited.world.user("root").await, audited.world.user("alice").await);
    root.put("w/kept").await.expect("another user");
    alice.put("w/other").await.expect("another prefix");
    alice.get("r/1").await.expect("readable");
    let _: Nothing =
        alice.call(Method::DeleteRange, &delete("w/", "w0")).await.expect("overlaps the prefix");
    audited.world.user("idle").await.put("x").await.expect_err("no permission");
    let expected = [
        "grpc alice Range OK Get:r/1..",
        "grpc alice DeleteRange OK Delete:w/..w0=2 @4",
        "grpc idle Put PermissionDenied Put:x..",
    ];
    assert_eq!(audited.summaries("grpc idle").await, expected);
    audited.world.stop().await;
}

/// Runs on one thread, so the deletion cannot finish within its first poll.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn client_cannot_escape_the_log_by_canceling_its_request() {
    let audited = std::sync::Arc::new(Audited::start(&[]).await);
    let on_the_members_thread = host::task::spawn({
        let audited = audited.clone();
        async move {
            let root = audited.world.user("root").await;
            root.call::<_, Nothing>(Method::DeleteRange, &delete("k", "")).now_or_never().is_none()
        }
    });
    assert!(on_the_members_thread.await.expect("no panic"));
    assert_eq!(audited.summaries("grpc root").await, ["grpc root DeleteRange Canceled Delete:k.."]);
    std::sync::Arc::into_inner(audited).expect("the task has ended").world.stop().await;
}

/// Runs on one thread, so the revocation cannot finish within its first poll.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn revocation_with_unknown_outcome_names_the_keys() {
    let audited = std::sync::Arc::new(Audited::start(&["--audit-log-prefixes=k"]).await);
    let on_the_members_thread = host::task::spawn({
        let audited = audited.clone();
        async move {
            let (root, member) = (audited.world.user("root").await, &audited.world.member);
            root.lease(1).await.expect("granted");
            root.txn(vec![Request::RequestPut(PutRequest { lease: 1, ..put("k") })])
                .await
                .expect("written");
            let planned = member.store.read(|store| planned_revocations(store, &[LeaseId(1)]));
            let log = member.recorder.audit.as_ref().expect("the audit log is on");
            log.leases_expired(planned, &mut Err(api::Error::Timeout));
            let request = LeaseRevokeRequest { id: 1 };
            root.call::<_, Nothing>(Method::LeaseRevoke, &request).now_or_never().is_none()
        }
    });
    assert!(on_the_members_thread.await.expect("no panic"));
    let expected = [
        "cluster LeaseExpire Unavailable lease 0000000000000001 Delete:k..",
        "grpc root LeaseRevoke Canceled lease 0000000000000001 Delete:k..",
    ];
    assert_eq!(audited.summaries("grpc root LeaseRevoke").await[1..], expected);
    std::sync::Arc::into_inner(audited).expect("the task has ended").world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_revocation_is_logged_completely_but_planned_within_a_bound() {
    let audited = Audited::start(&[]).await;
    let root = audited.world.user("root").await;
    root.lease(1).await.expect("granted");
    for batch in 0..11 {
        let leased = |number| {
            Request::RequestPut(PutRequest { lease: 1, ..put(&format!("{batch}/{number}")) })
        };
        root.txn((0..100).map(leased).collect()).await.expect("written");
    }
    let planned =
        audited.world.member.store.read(|store| planned_revocations(store, &[LeaseId(1)]));
    assert_eq!((planned[0].keys.len(), planned[0].has_unnamed_keys), (1024, true));
    let _: Nothing =
        root.call(Method::LeaseRevoke, &LeaseRevokeRequest { id: 1 }).await.expect("revoked");
    eventually("all keys of the lease", async || {
        (audited.text().await.matches(r#""deleted":1"#).count() == 1100).then_some(())
    })
    .await;
    audited.world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cleanup_of_a_canceled_lock_and_automatic_alarms_are_logged() {
    let audited = Audited::start(&[]).await;
    let (root, member) = (audited.world.user("root").await, &audited.world.member);
    root.lease(1).await.expect("granted");
    root.lease(2).await.expect("granted");
    let [holder, waiter] = [1, 2].map(|lease| LockRequest { name: "l".into(), lease });
    let _: Nothing = root.call(Method::Lock, &holder).await.expect("locked");
    let is_queued = async || root.get("l/2").await.ok().filter(|found| found.count == 1);
    tokio::select! {
        _ = root.call::<_, Nothing>(Method::Lock, &waiter) => panic!("the lock is held"),
        _ = eventually("the waiter's key", is_queued) => {}
    }
    // The cleanup is a task of its own, so the canceled request's line may come before or after its line.
    let is_cleanup = |line: &String| line.starts_with("cluster LockCleanup");
    let cleanup = async || audited.written().await?.into_iter().find(is_cleanup);
    let line = eventually("the cleanup's line", cleanup).await;
    assert_eq!(line, "cluster LockCleanup OK Delete:l/2..=1 @4");

    let (action, alarm) = (AlarmAction::Activate.into(), AlarmType::Nospace.into());
    let raise = Op::Alarm(AlarmRequest { action, member_id: member.node.member_id().0, alarm });
    member.node.propose_op(raise).await.expect("raised");
    eventually("the alarm's line", async || {
        audited.text().await.contains(r#""AlarmRaised","target":"alarm NOSPACE"#).then_some(())
    })
    .await;
    audited.world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_permissions_are_named_and_discovery_tokens_are_masked() {
    let audited = Audited::start(&[]).await;
    let world = &audited.world;
    enable_v2(world, &world.login("root", "root").await.expect("a token")).await;
    for (request, body) in [
        (
            "PUT /auth/roles/r",
            r#"{"role":"r","permissions":{"kv":{"read":["/_etcd/registry/s3cret"],"write":["/a"]}}}"#,
        ),
        ("PUT /auth/roles/r", r#"{"role":"r","revoke":{"kv":{"write":["/a"]}}}"#),
        ("PUT /keys/_etcd/registry/s3cret/m?value=1", ""),
        ("DELETE /keys/_etcd/registry/s3cret?recursive=true", ""),
    ] {
        assert!(status(world, &basic("root:v2"), request, body).await < 300, "{request}");
    }
    let lines = audited.summaries("v2 root V2Delete").await.join("\n");
    for part in [
        "grant read /_etcd/registry/***, grant write /a",
        "revoke write /a",
        "Put:/_etcd/registry/***/m..",
    ] {
        assert!(lines.contains(part) && !lines.contains("s3cret"), "{part} in {lines}");
    }
    audited.world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn discovery_token_of_a_refused_request_is_masked_however_its_path_is_encoded() {
    let file = NamedTempFile::new().expect("a file for the test");
    let flags = [&*format!("--audit-log={}", file.path().display()), "--host-whitelist=other"];
    let member = TestMember::start_with(&flags, |config| config.web.discovery = true).await;
    let token = "0123456789abcdef0123456789abcdef";
    let masked = "/v2/keys/_etcd/registry/***";
    let cases = [
        (format!("/{token}"), masked),
        (format!("/{token}/%2e%2e/{token}"), masked),
        (format!("/v2/keys/_etcd/registry/{token}"), masked),
        (format!("/v2/keys/%5Fetcd%2fregistry%2F{token}"), masked),
        (format!("/v2/keys/_etcd/registry/%2e/%2f{token}"), masked),
        (format!("/v2/keys/%5Fetcd/registry/{token}/%zz"), "/v2/keys"),
    ];
    for (path, _) in &cases {
        assert_eq!(member.http(http::Method::GET, path).await.0, 421, "{path}");
    }
    member.running.stop().await;
    let text = std::fs::read_to_string(file.path()).expect("the log");
    let lines = text.lines().map(|line| serde_json::from_str::<AuditLine<'_>>(line).expect("JSON"));
    let targets: Vec<_> = lines.filter(|line| line.is_refused).map(|line| line.target).collect();
    assert_eq!(targets, cases.map(|(_, logged)| format!("GET {logged}")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn password_in_a_rejected_peer_url_is_not_logged() {
    let audited = Audited::start(&[]).await;
    let peer_ur_ls = vec!["http://u:s3cret@127.0.0.1:1".to_owned()];
    let add = api::etcdserverpb::MemberAddRequest { peer_ur_ls, is_learner: true };
    let root = audited.world.user("root").await;
    assert!(root.call::<_, Nothing>(Method::MemberAdd, &add).await.is_err());
    let text = eventually("the line", async || {
        Some(audited.text().await).filter(|text| text.contains("@127.0.0.1:1"))
    })
    .await;
    assert!(text.contains("peer URL http://***@") && !text.contains("s3cret"), "{text}");
    audited.world.stop().await;
}
