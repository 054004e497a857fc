//! A configuration file configures Quorate the same way as etcd.

use quorate_tests::{Client, Process, Server, Suite, WebRequest, cases, eventually, fetch, pb};

use crate::command_line::place::MemberSetup;

/// One example of each unusual YAML spelling that etcd accepts.
const SETTINGS: &str = "\
name: node-one
Quota-Backend-Bytes: 8.589934592e+09
heartbeat-interval: 1_00
pre-vote: yes
logger: zap
enable-pprof: true
snapshot-count: 0
max-txn-ops: 0
bcrypt-cost: 99
";

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), config_file_has_the_same_effect_as_in_etcd);
    cases!(
        suite.on_ours(None),
        a_file_in_utf_16_from_windows_starts_a_member,
        leftover_settings_that_etcd_accepts_start_a_member
    );
}

async fn config_file_has_the_same_effect_as_in_etcd(server: Server) {
    let place = MemberSetup::new();
    // etcd 3.4 accepts only lower-case log levels.
    let level = if server.at_least(3, 5) { "log-level: INFO\n" } else { "" };
    let text = format!("{SETTINGS}{level}{}", place.settings());
    let _member = started(&server, &place, text.as_bytes()).await;
    let metrics = fetch(WebRequest::get(&place.client.address(), "/metrics")).await.unwrap().body;
    let quota =
        metrics.lines().find_map(|line| line.strip_prefix("etcd_server_quota_backend_bytes "));
    let quota = quota.and_then(|quota| quota.parse::<f64>().ok());
    assert_eq!(quota, Some(8_589_934_592.0));
    let put = pb::PutRequest { key: "a".into(), value: "b".into(), ..Default::default() };
    let put = pb::RequestOp { request: Some(pb::Request::Put(put)) };
    let txn = pb::TxnRequest { success: vec![put], ..Default::default() };
    let refused = Client::new(&place.client.url()).txn(txn).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: too many operations in txn request");
}

async fn a_file_in_utf_16_from_windows_starts_a_member(server: Server) {
    let place = MemberSetup::new();
    let text = format!("\u{feff}name: 853e1\r\n{}", place.settings().replace('\n', "\r\n"));
    let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let _member = started(&server, &place, &bytes).await;
    let client = Client::new(&place.client.url());
    eventually("the member has published its name", async || {
        let members = client.member_list(pb::MemberListRequest::default()).await.ok()?.members;
        (members[0].name == "853e1").then_some(())
    })
    .await;
}

async fn leftover_settings_that_etcd_accepts_start_a_member(server: Server) {
    let place = MemberSetup::new();
    let text = format!(
        "name: kv@host\ninitial-cluster: default=http://localhost:2380\nwal-dir: {}\n\
         auto-compaction-mode: revision\nauto-compaction-retention: 10m\n\
         log-outputs: [logs/kv.log]\nenable-log-rotation: true\n\
         log-rotation-config-json: '{{\"localtime\": true}}'\n\
         client-transport-security: {{cert-file: absent.pem, key-file: absent.key}}\n{}",
        place.path("data/member/wal").display(),
        place.settings()
    );
    let _member = started(&server, &place, text.as_bytes()).await;
    assert!(place.path("logs/kv.log").is_file());
}

/// Starts a member with this file and waits until it serves.
async fn started(server: &Server, place: &MemberSetup, file: &[u8]) -> Process {
    std::fs::write(place.path("config.yaml"), file).unwrap();
    place.serve(server, &["--config-file", "config.yaml"]).await
}
