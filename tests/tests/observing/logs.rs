//! Log lines of a running member.

use std::fs;
use std::path::Path;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually};
use serde_json::Value;

use crate::observing::put;

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), every_log_line_is_json_with_zaps_keys);
    cases!(
        suite.on_ours(None),
        slow_request_is_logged_with_a_time_breakdown,
        slow_apply_is_logged_with_etcds_message,
        full_log_file_is_rotated
    );
}

/// The lines that are JSON objects; etcd's dependencies also write other lines.
fn objects(log: &str) -> Vec<Value> {
    log.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

fn is_timestamp(text: &str) -> bool {
    let form = "2026-01-02T03:04:05.678Z";
    // etcd 3.4 has the offset without the Z.
    text.len() >= form.len() - 1
        && text.bytes().zip(form.bytes()).take(23).all(|(found, form)| match form {
            b'0'..=b'9' => found.is_ascii_digit(),
            other => found == other,
        })
}

async fn every_log_line_is_json_with_zaps_keys(server: Server) {
    let flag = if server.at_least(3, 5) { None } else { Some("--logger=zap") };
    let mut shape = ClusterConfig::of(1);
    if let Some(flag) = flag {
        shape = shape.flag(flag);
    }
    let cluster = Cluster::start(&server, shape).await;
    put(&cluster, "a", "1").await;
    let lines = objects(&cluster.members[0].log());
    assert!(lines.len() > 3, "{lines:?}");
    for line in &lines {
        let text = |key: &str| line[key].as_str().unwrap_or_default().to_owned();
        assert!(["debug", "info", "warn", "error"].contains(&text("level").as_str()), "{line}");
        assert!(is_timestamp(&text("ts")), "{line}");
        assert!(text("caller").contains(':'), "{line}");
        assert!(!text("msg").is_empty(), "{line}");
    }
    if server.at_least(3, 5) {
        let ready = "ready to serve client requests";
        assert!(lines.iter().any(|line| line["msg"] == ready), "{lines:?}");
    }
}

fn lines_saying(cluster: &Cluster, message: &str) -> Vec<Value> {
    let lines = objects(&cluster.members[0].log());
    lines.into_iter().filter(|line| line["msg"] == message).collect()
}

async fn slow_request_is_logged_with_a_time_breakdown(server: Server) {
    let shape = ClusterConfig::of(1).flag("--warning-unary-request-duration=1ns");
    let cluster = Cluster::start(&server, shape).await;
    put(&cluster, "a-key\n", "a-secret-value").await;
    let line = eventually("the line of the put", async || {
        let lines = lines_saying(&cluster, "request took too long");
        lines.into_iter().find(|line| line["method"] == "Put")
    })
    .await;
    assert_eq!(line["level"], "warn");
    assert_eq!(line["response type"], "/etcdserverpb.KV/Put");
    assert_eq!(line["expected-duration"], "1ns");
    assert_eq!(line["code"], "Ok");
    for number in ["slowest_log_sync_ms", "slowest_apply_ms", "slowest_commit_ms", "unsaid"] {
        assert!(line[number].is_u64(), "{number} in {line}");
    }
    assert_eq!(line["key"], r"a-key\x0a");
    assert!(line["remote"].as_str().unwrap().starts_with("127."), "{line}");
    assert!(line["user_agent"].as_str().unwrap().starts_with("tonic"), "{line}");
    assert!(!cluster.members[0].log().contains("a-secret"), "no value is logged");
}

async fn slow_apply_is_logged_with_etcds_message(server: Server) {
    let shape = ClusterConfig::of(1).flag("--warning-apply-duration=1ns");
    let cluster = Cluster::start(&server, shape).await;
    put(&cluster, "a", "1").await;
    let lines = eventually("a line", async || {
        let lines = lines_saying(&cluster, "apply request took too long");
        (!lines.is_empty()).then_some(lines)
    })
    .await;
    assert!(lines[0]["took"].is_string() && lines[0]["expected-duration"] == "1ns", "{lines:?}");
}

/// Counts the rotated, compressed log files in a directory.
fn compressed(directory: &Path) -> usize {
    let entries = fs::read_dir(directory).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.starts_with("q-") && name.ends_with(".log.gz")).count()
}

async fn full_log_file_is_rotated(server: Server) {
    let directory = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
    let file = directory.path().join("q.log");
    // As if an earlier process had filled it.
    let line = "{\"level\":\"info\",\"msg\":\"before\"}\n";
    fs::write(&file, line.repeat((1 << 20) / line.len())).unwrap();
    let shape = ClusterConfig::of(1)
        .flag(format!("--log-outputs=stderr,{}", file.display()))
        .flag("--enable-log-rotation")
        .flag("--log-rotation-config-json={\"maxsize\":1,\"compress\":true}");
    let _cluster = Cluster::start(&server, shape).await;
    eventually("the old file", async || (compressed(directory.path()) == 1).then_some(())).await;
    let lines = objects(&fs::read_to_string(&file).unwrap());
    let is_new = |line: &Value| line["msg"] != "before";
    assert!(!lines.is_empty() && lines.iter().all(is_new), "{lines:?}");
}
