//! The bridge of `takeover` in front of a member that stops and returns. `tests/kubernetes` runs it in a pod.

use std::time::Duration;

use quorate_tests::{
    Client, Cluster, ClusterConfig, Port, Process, Server, Suite, etcdctl, eventually, pb,
};

use super::fixture::{QUORATECTL, missing};

const WITHIN: Duration = Duration::from_secs(60);
/// How long a call that must get no response is watched.
const SILENCE: Duration = Duration::from_millis(300);
const LEASE: i64 = 7;
const TTL_S: i64 = 600;

pub fn add(suite: &mut Suite) {
    suite.on_ours(
        "bridge::renews_leases_and_holds_writes",
        missing(),
        renews_leases_and_holds_writes,
    );
}

async fn renews_leases_and_holds_writes(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    cluster.client().lease_grant(pb::LeaseGrantRequest { id: LEASE, ttl: TTL_S }).await.unwrap();
    let (directory, port) = (cluster.directory().to_owned(), Port::claim());
    let member_url = cluster.members[0].client_url();
    let command = |program: &std::path::Path, url: &str, line: &str| {
        let mut command = Process::command(program);
        command.current_dir(&directory).env("ETCDCTL_API", "3");
        command.args([
            "--endpoints",
            url,
            "--user=root:secret",
            "--dial-timeout=60s",
            "--command-timeout=60s",
        ]);
        command.args(line.split(' '));
        command
    };
    for line in ["user add root:secret", "auth enable", "snapshot save users.db"] {
        let output = command(QUORATECTL.as_ref(), &member_url, line).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    let line = format!("takeover x --bridge={}", port.address());
    let mut bridge = command(QUORATECTL.as_ref(), &member_url, &line);
    let mut bridge = Process::start(&mut bridge, &directory.join("bridge.log"));
    bridge.wait_for_log(WITHIN, "listening").await;
    let go_client = |name: &str, line: &str| {
        Process::start(&mut command(&etcdctl().unwrap(), &port.url(), line), &directory.join(name))
    };
    go_client("before.log", "put before 1").wait_for_log(WITHIN, "OK").await;

    cluster.members[0].kill();
    bridge.wait_for_log(WITHIN, "the member is down").await;
    let mut early = Client::new(&port.url()).keep_alive().await.unwrap();
    early.send(pb::LeaseIdRequest { id: LEASE }).await;
    assert!(early.next_within(SILENCE).await.is_none(), "the member may only be unreachable");
    std::fs::write(directory.join("switching"), "").unwrap();
    let mut writer = go_client("during.log", "put during 1");
    go_client("lease.log", "lease keep-alive 7").wait_for_log(WITHIN, "TTL(600)").await;
    let client = Client::new(&port.url());
    let mut renewals = client.keep_alive().await.unwrap();
    for id in [LEASE + 1, LEASE] {
        renewals.send(pb::LeaseIdRequest { id }).await;
    }
    assert_eq!(renewals.expect().await.id, LEASE, "an unknown lease is not confirmed");
    let during = client.logged_in("root", "secret").await.unwrap();
    let impatient = client.with_timeout(SILENCE);
    assert!(impatient.logged_in("root", "wrong").await.is_err());
    writer.assert_running();

    cluster.members[0].start();
    writer.wait_for_log(WITHIN, "OK").await;
    assert!(renewals.next().await.is_err(), "the stream must move to the member");
    eventually("the member rejects the bridge's token", async || {
        let put = pb::PutRequest { key: "after".into(), ..Default::default() };
        during.put(put).await.unwrap_err().message().contains("invalid auth token").then_some(())
    })
    .await;
    go_client("after.log", "get during -w=json").wait_for_log(WITHIN, "\"version\":1").await;
}
