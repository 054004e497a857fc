//! `status`, `usage`, `top` and `audit`, which etcdctl does not have, and what quoratectl reports that etcdctl does not.

use std::process::{Command, Output};

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Port, Server, Suite, WebRequest, eventually, fetch};
use serde_json::Value;

use crate::etcdctl::fixture::QUORATECTL;

pub fn add(suite: &mut Suite) {
    suite.on_ours(
        "diagnostics::each_command_names_the_right_one_of_three_clients",
        None,
        three_clients,
    );
    suite.on_ours("diagnostics::nospace_advice_names_the_largest_prefixes", None, nospace);
    suite.on_ours("diagnostics::status_reports_endpoints_of_different_clusters", None, split);
    suite.on_ours(
        "diagnostics::status_finds_a_member_that_has_no_client_url_yet",
        None,
        unpublished,
    );
    suite.on_ours(
        "diagnostics::status_passes_a_silent_endpoint_and_uses_a_learner",
        None,
        last_learner,
    );
    suite.on_ours("diagnostics::status_reports_missing_voters", None, missing_voters);
    suite.on_ours("diagnostics::status_through_a_tunnel", None, |server| tunnel(server, true));
    suite.on_references(
        "diagnostics::status_through_a_tunnel_to_etcd",
        |_| None,
        |server| tunnel(server, false),
    );
    suite.case("diagnostics::password_of_a_url_is_never_printed", None, url_passwords);
    suite.on_ours("diagnostics::passwd_without_effect_fails", None, |server| passwd(server, true));
    suite.on_references(
        "diagnostics::passwd_without_effect_fails_on_etcd",
        |_| None,
        |server| passwd(server, false),
    );
    suite.on_references("diagnostics::etcd_is_reported_as_unsupported", |_| None, unsupported);
}

/// Runs quoratectl against a member, in the cluster's directory.
pub fn attempt(cluster: &Cluster, member: usize, line: &str) -> Output {
    attempt_at(cluster, &cluster.members[member].client_url(), line)
}

fn attempt_at(cluster: &Cluster, endpoints: &str, line: &str) -> Output {
    let mut command = Command::new(QUORATECTL);
    command.env_clear().current_dir(cluster.directory());
    command.args(["--command-timeout=60s", "--dial-timeout=60s", "--endpoints", endpoints]);
    command.args(line.split(' ')).output().unwrap()
}

pub fn run(cluster: &Cluster, member: usize, line: &str) -> String {
    let output = attempt(cluster, member, line);
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// One client fills a prefix, one lists in a loop and one deletes a key, each through another member.
async fn three_clients(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3).flag("--bcrypt-cost=4"));
    for number in 0..3 {
        let file = cluster.directory().join(format!("audit{number}.log"));
        cluster.members[number].flags_mut().extra.push(format!("--audit-log={}", file.display()));
        cluster.members[number].start();
    }
    cluster.all_ready().await;
    let as_user = |user: &str, member, line: &str| {
        run(&cluster, member, &format!("--user={user}:password {line}"))
    };
    for line in [
        "role add app",
        "role grant-permission app --prefix readwrite /app/",
        "put /app/config/flag on",
    ] {
        run(&cluster, 0, line);
    }
    for (user, role) in [("root", "root"), ("filler", "app"), ("lister", "app"), ("deleter", "app")]
    {
        run(&cluster, 0, &format!("user add {user}:password"));
        run(&cluster, 0, &format!("user grant-role {user} {role}"));
    }
    run(&cluster, 0, "auth enable");

    for number in 0..4 {
        as_user(
            "filler",
            0,
            &format!("put /app/blobs/{number}\x1b[2J\n {}", "payload".repeat(5000)),
        );
    }
    for turn in 0..8 {
        as_user("lister", turn % 2, "get --prefix /app/config/");
    }
    as_user("deleter", 2, "del --prefix /app/config/");

    let json = |line: &str| {
        serde_json::from_str::<Value>(&as_user("root", 2, &format!("{line} -w json"))).unwrap()
    };
    let usage = json("usage /app/ --depth 1");
    assert_eq!(
        (&usage["prefixes"][0]["name"], &usage["prefixes"][0]["keys"]),
        (&"/app/blobs/".into(), &4.into())
    );

    let top = json("top --once");
    let first_user = |top: &Value| {
        let users = top["clients"].as_array().unwrap().iter().filter(|client| client["user"] != "");
        users.map(|client| (client["user"].clone(), client["requests"].clone())).next().unwrap()
    };
    assert_eq!(first_user(&top), ("lister".into(), 8.into()), "added up over two members");
    assert_eq!(top["prefixes"][0]["prefix"], "/app/config/");
    let mut operations = top["operations"].as_array().unwrap().iter();
    let listing =
        operations.find(|it| it["user"] == "lister" && it["operation"] == "Range").unwrap();
    assert_eq!((&listing["prefix"], &listing["requests"]), (&"/app/config/".into(), &8.into()));
    assert_eq!(first_user(&json("top --once --sort bytes")).0, "filler");
    let refused = attempt(&cluster, 0, "--user=lister:password top --once");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("permission denied"), "{refused:?}");

    let files = "audit0.log audit1.log audit2.log";
    let deletions = eventually("the deletion in an audit log", async || {
        Some(run(&cluster, 0, &format!("audit --key /app/config/flag --deletes -w json {files}")))
            .filter(|it| !it.is_empty())
    });
    let deletion: Value = serde_json::from_str(&deletions.await).unwrap();
    assert_eq!(
        (&deletion["user"], &deletion["keys"][0]["deleted"]),
        (&"deleter".into(), &1.into())
    );
    assert!(run(&cluster, 0, &format!("audit --since 1h {files}")).contains("deleter"));
    assert_eq!(run(&cluster, 0, &format!("audit --since 9999-01-01 -w json {files}")), "");
    let with_tls_key = Command::new(QUORATECTL)
        .env("ETCDCTL_KEY", "client.key")
        .args(["audit", "audit2.log"])
        .current_dir(cluster.directory())
        .output();
    assert!(String::from_utf8(with_tls_key.unwrap().stdout).unwrap().contains("deleter"));

    for (line, expected) in [
        ("usage", r"/app/blobs/0\x1b[2J\x0a"),
        ("top --once", "3 of 3 members"),
        ("top --once", "OPERATION"),
        (&format!("audit {files}"), r"0\x1b[2J\x0a"),
    ] {
        let text = as_user("root", 0, line);
        assert!(
            text.contains(expected) && !text.contains('\x1b') && !text.contains("payload"),
            "{text}"
        );
    }
}

async fn nospace(server: Server) {
    let cluster =
        Cluster::start(&server, ClusterConfig::of(1).flag("--quota-backend-bytes=200000")).await;
    for (prefix, bytes) in [("a/x", 10_000), ("b/x", 90_000), ("c/x", 50_000)] {
        run(&cluster, 0, &format!("put /{prefix}/key {}", "v".repeat(bytes)));
    }
    let path = format!("/v2/keys/d/x/key?value={}", "v".repeat(40_000));
    let put = WebRequest::get(&cluster.members[0].client_address(), &path).method(Method::PUT);
    assert_eq!(fetch(put).await.unwrap().status, StatusCode::CREATED);
    assert!(!attempt(&cluster, 0, &format!("put full {}", "v".repeat(50_000))).status.success());
    let status = String::from_utf8(attempt(&cluster, 0, "status").stdout).unwrap();
    assert!(
        status
            .contains("the largest prefixes are /b/x/ (90 kB), /c/x/ (50 kB), /d/x/ (v2, 40 kB);"),
        "{status}"
    );
}

async fn unsupported(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    for line in [
        "usage",
        "usage --v2",
        "top --once",
        "limit list",
        "limit set user a --leases 1",
        "limit remove user a",
    ] {
        let output = attempt(&cluster, 0, line);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.code() == Some(4) && error.contains("it is etcd; set --endpoints"),
            "{line}: {error}"
        );
    }
}

/// Each endpoint lists only itself, and with authentication the second one rejects the token of the first.
async fn split(server: Server) {
    let config = || ClusterConfig::of(1).flag("--bcrypt-cost=4");
    let clusters =
        [Cluster::start(&server, config()).await, Cluster::start(&server, config()).await];
    let endpoints = clusters.each_ref().map(|it| it.members[0].client_url()).join(",");
    let check = |line: &str| {
        let output = attempt_at(&clusters[0], &endpoints, line);
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.code() == Some(1) && text.contains("different cluster IDs"),
            "{output:?}"
        );
    };
    check("status");
    for cluster in &clusters {
        for line in ["user add root:pw", "user grant-role root root", "auth enable"] {
            run(cluster, 0, line);
        }
    }
    check("--user=root:pw status");
}

/// The only voter is lost. The first endpoint accepts connections and never responds, like a member that is starting.
async fn last_learner(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let learner = cluster.joining_member("m2");
    run(
        &cluster,
        0,
        &format!("member add m2 --learner --peer-urls={}", cluster.members[learner].peer_url()),
    );
    cluster.set_initial_cluster(learner, &[0, learner]);
    cluster.members[learner].start();
    run(&cluster, learner, "get a --consistency=s");
    cluster.members[0].kill();
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoints = format!(
        "http://{},{}",
        silent.local_addr().unwrap(),
        cluster.members[learner].client_url()
    );
    eventually("status reports the loss of quorum", async || {
        let output = attempt_at(&cluster, &endpoints, "status --command-timeout=3s");
        String::from_utf8(output.stdout).unwrap().contains("no quorum").then_some(())
    })
    .await;
}

/// A restored member runs alone, and so cannot publish its client URLs.
async fn unpublished(server: Server) {
    let source = Cluster::start(&server, ClusterConfig::of(1)).await;
    run(&source, 0, "snapshot save saved.db");
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(2));
    let [first, second] = [0, 1].map(|number| cluster.members[number].peer_url());
    let restore = format!(
        "snapshot restore saved.db --name=m1 --initial-cluster=m1={first},m2={second} \
         --initial-advertise-peer-urls={first} --data-dir={}",
        cluster.members[0].data_dir().display()
    );
    run(&source, 0, &restore);
    cluster.members[0].start();
    let text = String::from_utf8(attempt(&cluster, 0, "status").stdout).unwrap();
    assert!(text.contains("1 of 2 voters reachable") && !text.contains("m1 has never"), "{text}");
}

/// Regression: with only one member in reach, status reported a lost quorum and advised a recovery.
async fn tunnel(server: Server, is_ours: bool) {
    let closed = Port::claim();
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    for member in &mut cluster.members {
        member.flags_mut().extra.push(format!("--advertise-client-urls={}", closed.url()));
        member.start();
    }
    cluster.all_ready().await;
    let status_with = async |cluster: &Cluster, expected: &str| {
        eventually(expected, async || {
            let text = String::from_utf8(attempt(cluster, 0, "status --command-timeout=3s").stdout)
                .unwrap();
            text.contains(expected).then_some(text)
        })
        .await
    };
    let expected = if is_ours {
        "NAT\nTo do: m1 reports: the cluster has no backup"
    } else {
        "cannot tell from here whether m2 runs"
    };
    let text = status_with(&cluster, expected).await;
    assert!(text.contains("1 of 3 members reachable, leader: m"), "{text}");
    assert!(!text.contains("quorum") && !text.contains("member remove"), "{text}");

    cluster.members[1..].iter_mut().for_each(|member| member.kill());
    status_with(&cluster, "no quorum: 1 of 3 voters").await;
}

async fn missing_voters(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--cluster-size=3")).await;
    let output = attempt(&cluster, 0, "status");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.code() == Some(1) && text.contains("1 of 3 desired voters"),
        "{output:?}"
    );
}

async fn url_passwords() {
    // The scheme is rejected before any connection is made.
    let url = "ftp://u:s3cret@127.0.0.1:1";
    for line in ["get k", "endpoint health -w json"] {
        let mut command = Command::new(QUORATECTL);
        command.env_clear().env("QUORATECTL_ERROR_FORMAT", "json");
        command.args(["--command-timeout=1s", "--endpoints", url]).args(line.split(' '));
        let text = format!("{:?}", command.output().unwrap());
        assert!(text.contains("***@") && !text.contains("s3cret"), "{text}");
    }
}

/// etcd gives no sign of the missing effect while authentication is off.
async fn passwd(server: Server, is_ours: bool) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let file = cluster.directory().join("password");
    std::fs::write(&file, "new\n").unwrap();
    let change = |line: &str| {
        let mut command = Command::new(QUORATECTL);
        command.env_clear().stdin(std::fs::File::open(&file).unwrap());
        command.args([
            "--command-timeout=60s",
            "--dial-timeout=60s",
            "--endpoints",
            &cluster.members[0].client_url(),
        ]);
        let output = command.args(line.split(' ')).arg("--interactive=false").output().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stderr).contains("--no-password"))
    };
    for line in ["user add cert --no-password", "user add root:pw", "user grant-role root root"] {
        run(&cluster, 0, line);
    }
    if is_ours {
        assert_eq!(change("user passwd cert"), (Some(1), true));
    }
    run(&cluster, 0, "auth enable");
    assert_eq!(change("--user=root:pw user passwd cert"), (Some(1), true));
    assert_eq!(change("--user=root:pw user passwd root"), (Some(0), false));
    run(&cluster, 0, "--user=root:new get k");
}
