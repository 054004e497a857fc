//! The bridge of `takeover` in front of a member that stops and returns. `tests/kubernetes` runs it in a pod.

use std::path::Path;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Port, Process, Server, Suite, etcdctl, pb};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::fixture::{QUORATECTL, missing};

const WITHIN: Duration = Duration::from_secs(60);
/// How long a connection that must get no response is watched.
const SILENCE: Duration = Duration::from_millis(300);

pub fn add(suite: &mut Suite) {
    suite.on_ours(
        "bridge::holds_connections_and_never_responds_itself",
        missing(),
        holds_connections_and_never_responds_itself,
    );
}

/// Regression test: a bridge that was cut off from the member confirmed renewals, and a lock had two holders.
async fn holds_connections_and_never_responds_itself(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    cluster.client().lease_grant(pb::LeaseGrantRequest { id: 7, ttl: 600 }).await.unwrap();
    let (directory, port) = (cluster.directory().to_owned(), Port::claim());
    let start = |log: &str, program: &Path, url: &str, line: &str| {
        let mut command = Process::command(program);
        command.env("ETCDCTL_API", "3");
        command.args(["--endpoints", url, "--dial-timeout=60s", "--command-timeout=60s"]);
        Process::start(command.args(line.split(' ')), &directory.join(log))
    };
    let go_client = |log: &str, line: &str| start(log, &etcdctl().unwrap(), &port.url(), line);
    let line = format!("takeover x --bridge={}", port.address());
    let member_url = cluster.members[0].client_url();
    let mut bridge = start("bridge.log", QUORATECTL.as_ref(), &member_url, &line);
    bridge.wait_for_log(WITHIN, "listening").await;
    go_client("before.log", "put before 1").wait_for_log(WITHIN, "OK").await;

    cluster.members[0].kill();
    bridge.wait_for_log(WITHIN, "the member is down").await;
    let mut writer = go_client("during.log", "put during 1");
    let mut holder = go_client("lease.log", "lease keep-alive 7");
    let mut held = TcpStream::connect(port.address()).await.unwrap();
    held.write_all(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    assert!(timeout(SILENCE, held.read_u8()).await.is_err(), "neither a response nor a close");
    assert!(!holder.log().contains("TTL"));

    cluster.members[0].start();
    assert_eq!(timeout(WITHIN, held.read_u8()).await.unwrap().unwrap(), b'H');
    writer.wait_for_log(WITHIN, "OK").await;
    holder.wait_for_log(WITHIN, "TTL(600)").await;
    go_client("after.log", "get during -w=json").wait_for_log(WITHIN, "\"version\":1").await;
}
