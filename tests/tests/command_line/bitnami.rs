//! The variables of Bitnami's image that change what members do: the root password and the initial snapshot.

use std::fs;
use std::time::Duration;

use http::{Method, StatusCode};
use quorate_tests::{
    Cluster, ClusterConfig, Member, Page, Port, Process, Server, Suite, WebRequest, cases,
    eventually, fetch, pb,
};
use serde_json::{Value, json};

const PASSWORD: &str = "initial-s3cret";
const LIMIT: Duration = Duration::from_secs(30);

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        root_password_protects_the_first_request_and_is_set_once,
        member_that_cannot_enable_authentication_serves_nobody,
        initial_snapshot_fills_only_an_empty_directory,
        restored_cluster_has_the_present_password_and_a_recovered_one_keeps_its_own
    );
}

async fn post(member: &Member, path: &str, token: Option<&str>, body: Value) -> Page {
    let mut request = WebRequest::get(&member.client_address(), path).method(Method::POST);
    request.body = body.to_string().into();
    request.headers.extend(token.map(|token| ("authorization", token.to_owned())));
    eventually("a response", async || fetch(request.clone()).await.ok()).await
}

async fn log_in(member: &Member, password: &str) -> String {
    eventually("root logs in", async || {
        let login = json!({"name": "root", "password": password});
        let page = post(member, "/v3/auth/authenticate", None, login).await;
        Some(serde_json::from_str::<Value>(&page.body).ok()?["token"].as_str()?.to_owned())
    })
    .await
}

/// Checks the first responses that a starting member gives to a client without credentials.
async fn rejects_anonymous_clients(member: &Member) {
    let v3 = post(member, "/v3/kv/range", None, json!({"key": "aw==", "serializable": true}));
    let (v3, v2) = tokio::join!(v3, post(member, "/v2/keys/k?value=v", None, json!({})));
    assert!(v3.body.contains("user name is empty"), "{v3:?}");
    assert_eq!(v2.status, StatusCode::UNAUTHORIZED, "{v2:?}");
}

async fn root_password_protects_the_first_request_and_is_set_once(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3).flag("--bcrypt-cost=4"));
    let file = cluster.directory().join("password");
    fs::write(&file, format!("{PASSWORD}\n")).unwrap();
    cluster.members[0].set_env("ETCD_ROOT_PASSWORD_FILE", file.to_str().unwrap());
    for member in &mut cluster.members[1..] {
        member.set_env("ETCD_ROOT_PASSWORD", PASSWORD);
    }
    cluster.members[2].start_as("boot");
    cluster.members.iter_mut().for_each(Member::start);
    futures::future::join_all(cluster.members.iter().map(rejects_anonymous_clients)).await;

    let token = log_in(&cluster.members[0], PASSWORD).await;
    let change = json!({"name": "root", "password": "changed"});
    let page = post(&cluster.members[0], "/v3/auth/user/changepw", Some(&token), change).await;
    assert_eq!(page.status, StatusCode::OK, "{page:?}");
    cluster.members.iter_mut().for_each(Member::kill);
    cluster.members.iter_mut().for_each(Member::start);
    for member in &cluster.members {
        rejects_anonymous_clients(member).await;
        log_in(member, "changed").await;
        assert!(!member.log().contains(PASSWORD));
    }
}

/// A member with data serves it even without a leader, unless that would be without authentication.
async fn member_that_cannot_enable_authentication_serves_nobody(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(2).flag("--bcrypt-cost=4")).await;
    cluster.members.iter_mut().for_each(Member::kill);
    let [first, second] = &mut cluster.members[..] else { unreachable!() };
    let metrics = Port::claim();
    first.flags_mut().extra.push(format!("--listen-metrics-urls={}", metrics.url()));
    first.set_env("ETCD_ROOT_PASSWORD", PASSWORD);
    first.start();
    eventually("no leader", async || first.log().contains("no leader: serving").then_some(()))
        .await;
    let address = format!("127.0.0.1:{}", metrics.number());
    let probe = async |path| fetch(WebRequest::get(&address, path)).await.unwrap().status;
    assert_eq!(probe("/livez").await, StatusCode::OK);
    assert_eq!(probe("/readyz/authentication").await, StatusCode::SERVICE_UNAVAILABLE);
    // The second member does not have the variable.
    tokio::join!(rejects_anonymous_clients(first), async { second.start() });
    log_in(second, PASSWORD).await;
    assert_eq!(probe("/readyz").await, StatusCode::OK);
}

async fn initial_snapshot_fills_only_an_empty_directory(server: Server) {
    let put = |key: &'static str| pb::PutRequest { key: key.into(), ..Default::default() };
    let source = Cluster::start(&server, ClusterConfig::of(1)).await;
    source.client().put(put("saved")).await.unwrap();
    let (mut stream, mut snapshot) = (source.client().snapshot().await.unwrap(), Vec::new());
    while let Some(part) = stream.message().await.unwrap() {
        snapshot.extend_from_slice(&part.blob);
    }

    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1).flag("--bcrypt-cost=4"));
    let member = &mut cluster.members[0];
    let audit_log = source.directory().join("audit.log");
    member.set_env("ETCD_AUDIT_LOG", audit_log.to_str().unwrap());
    member.set_env("ETCD_START_FROM_SNAPSHOT", "yes");
    member.set_env("ETCD_INIT_SNAPSHOTS_DIR", source.directory().to_str().unwrap());
    member.set_env("ETCD_INIT_SNAPSHOT_FILENAME", "db");
    member.set_env("ETCD_ROOT_PASSWORD", PASSWORD);
    member.start();
    assert!(!member.exits_within(LIMIT).await.success());
    assert!(member.log().contains("cannot start from the snapshot"), "{}", member.log());

    fs::write(source.directory().join("db"), snapshot).unwrap();
    // Each start writes one more revision, which a second restore would discard.
    for revision in ["1000000003", "1000000004"] {
        member.start();
        rejects_anonymous_clients(member).await;
        let token = log_in(member, PASSWORD).await;
        let page = post(member, "/v3/kv/put", Some(&token), json!({"key": "aw=="})).await;
        let response: Value = serde_json::from_str(&page.body).unwrap();
        assert_eq!(response["header"]["revision"], revision, "{page:?}");
        member.terminate();
        member.exits_within(LIMIT).await;
    }
    let audited = fs::read_to_string(audit_log).unwrap();
    assert_eq!(audited.matches("ClusterRestored").count(), 1, "{audited}");
}

/// The snapshot of a cluster whose root has the password `retired`.
async fn snapshot_with_password(server: &Server) -> Vec<u8> {
    let mut source = Cluster::prepare(server, ClusterConfig::of(1).flag("--bcrypt-cost=4"));
    let (file, member) = (source.directory().join("saved.db"), &mut source.members[0]);
    member.set_env("ETCD_ROOT_PASSWORD", "retired");
    member.start();
    log_in(member, "retired").await;
    let mut save = Process::command(server.path.with_file_name("quoratectl"));
    save.args(["--endpoints", &member.client_url(), "--user=root:retired", "snapshot", "save"]);
    let output = save.arg(&file).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    fs::read(file).unwrap()
}

/// Three self-healing members, of which the first has restored `snapshot` and was killed before it served.
async fn restored_and_killed(server: &Server, snapshot: &[u8]) -> Cluster {
    let flags = ["--bcrypt-cost=4", "--self-healing", "--agent-time-scale=0.1"];
    let config = flags.into_iter().fold(ClusterConfig::of(3), |config, flag| config.flag(flag));
    let mut cluster = Cluster::prepare(server, config);
    let file = cluster.directory().join("restore.db");
    fs::write(&file, snapshot).unwrap();
    cluster.members[0].flags_mut().extra.push(format!("--restore-file={}", file.display()));
    cluster.members[0].set_env("QUORATE_FAILPOINT", "recovery:replaced");
    for member in &mut cluster.members {
        member.set_env("ETCD_ROOT_PASSWORD", PASSWORD);
        member.start();
    }
    cluster.members[0].exits_within(LIMIT).await;
    cluster.members[0].set_env("QUORATE_FAILPOINT", "");
    cluster
}

/// Checks the first response that a starting member gives to the retired password.
async fn rejects_the_retired_password(member: &Member) {
    let login = json!({"name": "root", "password": "retired"});
    eventually("the login is decided", async || {
        let page = post(member, "/v3/auth/authenticate", None, login.clone()).await;
        assert_ne!(page.status, StatusCode::OK, "{page:?}");
        page.body.contains("authentication failed").then_some(())
    })
    .await;
    log_in(member, PASSWORD).await;
}

async fn restored_cluster_has_the_present_password_and_a_recovered_one_keeps_its_own(
    server: Server,
) {
    let snapshot = snapshot_with_password(&server).await;
    let mut single = Cluster::prepare(&server, ClusterConfig::of(1).flag("--bcrypt-cost=4"));
    let directory = single.directory().to_owned();
    fs::write(directory.join("db"), &snapshot).unwrap();
    let member = &mut single.members[0];
    member.set_env("ETCD_START_FROM_SNAPSHOT", "yes");
    member.set_env("ETCD_INIT_SNAPSHOTS_DIR", directory.to_str().unwrap());
    member.set_env("ETCD_INIT_SNAPSHOT_FILENAME", "db");
    member.set_env("ETCD_ROOT_PASSWORD", PASSWORD);
    member.start();
    rejects_the_retired_password(member).await;

    let mut cluster = restored_and_killed(&server, &snapshot).await;
    cluster.members[0].start();
    futures::future::join_all(cluster.members.iter().map(rejects_the_retired_password)).await;

    let token = log_in(&cluster.members[0], PASSWORD).await;
    let change = json!({"name": "root", "password": "changed"});
    let page = post(&cluster.members[0], "/v3/auth/user/changepw", Some(&token), change).await;
    assert_eq!(page.status, StatusCode::OK, "{page:?}");
    cluster.members.iter_mut().for_each(Member::kill);
    let mut recover = Process::command(&server.path);
    recover.args(["recover", "--yes", "--data-dir"]).arg(cluster.members[0].data_dir());
    let output = recover.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    cluster.members[0].start();
    log_in(&cluster.members[0], "changed").await;
}
