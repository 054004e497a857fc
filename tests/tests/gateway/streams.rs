//! Streamed responses and large responses.

use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, eventually, fetch, pb};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::ask::{Stream, json as parsed, post};

async fn one(server: &Server) -> (Cluster, String) {
    let cluster = Cluster::start(server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    (cluster, address)
}

/// The value of this metric in `/metrics`.
async fn metric(address: &str, name: &str) -> Option<f64> {
    let page = fetch(WebRequest::get(address, "/metrics")).await.ok()?;
    let sample = page.body.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    sample?.trim().parse().ok()
}

async fn watchers(address: &str) -> Option<f64> {
    metric(address, "etcd_debugging_mvcc_watcher_total").await
}

/// The request body is sent in chunks while the response is being read.
pub async fn watch_streams_while_the_request_body_is_open(server: Server) {
    let (cluster, address) = one(&server).await;
    let mut stream = TcpStream::connect(&address).await.unwrap();
    let head =
        format!("POST /v3/watch HTTP/1.1\r\nhost: {address}\r\ntransfer-encoding: chunked\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    let create = r#"{"create_request":{"key":"YQ=="}}"#;
    say(&mut stream, create).await;
    let mut heard = String::new();
    until(&mut stream, &mut heard, r#""created":true"#).await;
    assert!(heard.starts_with("HTTP/1.1 200 OK\r\n"), "{heard}");
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    cluster.client().put(put).await.unwrap();
    until(&mut stream, &mut heard, r#""value":"MQ==""#).await;
    // A second request on the same body, cut in the middle.
    let second = r#"{"create_request":{"key":"Yg==","watch_id":"9"}}"#;
    say(&mut stream, &second[..20]).await;
    say(&mut stream, &second[20..]).await;
    until(&mut stream, &mut heard, r#""watch_id":"9""#).await;
    let cancel = r#"{"cancel_request":{"watch_id":9}}"#;
    say(&mut stream, cancel).await;
    until(&mut stream, &mut heard, r#""canceled":true"#).await;
}

async fn say(stream: &mut TcpStream, text: &str) {
    let chunk = format!("{:x}\r\n{text}\r\n", text.len());
    stream.write_all(chunk.as_bytes()).await.unwrap();
}

async fn until(stream: &mut TcpStream, heard: &mut String, expected: &str) {
    let reading = async {
        while !heard.contains(expected) {
            let mut bytes = [0; 4096];
            let count = stream.read(&mut bytes).await.unwrap();
            assert_ne!(count, 0, "the answer ended: {heard}");
            heard.push_str(&String::from_utf8_lossy(&bytes[..count]));
        }
    };
    tokio::time::timeout(Duration::from_secs(20), reading).await.expect(expected);
}

pub async fn watchers_are_cancelled_when_the_client_disconnects(server: Server) {
    let (_cluster, address) = one(&server).await;
    let mut streams = Vec::new();
    for _ in 0..20 {
        let mut stream =
            Stream::open(&address, "watch", r#"{"create_request":{"key":"YQ=="}}"#).await;
        assert_eq!(stream.line().await.unwrap()["result"]["created"], true);
        assert_eq!(stream.headers["content-type"], "application/json");
        assert_eq!(stream.headers["transfer-encoding"], "chunked");
        streams.push(stream);
    }
    assert_eq!(watchers(&address).await, Some(20.0));
    drop(streams);
    eventually("the watchers are gone", async || (watchers(&address).await? == 0.0).then_some(()))
        .await;
}

/// A watcher that stops reading gets backpressure from its socket, and receives the missed events later.
pub async fn slow_reader_does_not_affect_other_clients(server: Server) {
    let (cluster, address) = one(&server).await;
    let mut slow = Stream::open(&address, "watch", r#"{"create_request":{"key":"YQ=="}}"#).await;
    assert_eq!(slow.line().await.unwrap()["result"]["created"], true);
    let client = cluster.client();
    let value = Bytes::from(vec![b'v'; 1 << 20]);
    let before = resident(&address).await;
    for _ in 0..60 {
        let put = pb::PutRequest { key: "a".into(), value: value.clone(), ..Default::default() };
        client.put(put).await.unwrap();
    }
    // 60 MiB of values are 80 MiB of JSON, which must not be buffered in addition to what the store itself keeps.
    let grown = resident(&address).await.saturating_sub(before);
    let kept = post(&address, "kv/range", r#"{"key":"YQ=="}"#).await;
    assert_eq!(parsed(&kept)["kvs"][0]["version"], "60");
    assert!(grown < 400 << 20, "{} MiB more", grown >> 20);
    let mut revisions = Vec::new();
    while revisions.len() < 60 {
        let line = slow.line().await.unwrap();
        for event in line["result"]["events"].as_array().unwrap() {
            let revision: i64 = event["kv"]["mod_revision"].as_str().unwrap().parse().unwrap();
            revisions.push(revision);
        }
    }
    assert_eq!(revisions, (2..62).collect::<Vec<_>>());
}

async fn resident(address: &str) -> u64 {
    metric(address, "process_resident_memory_bytes").await.unwrap() as u64
}

/// 2000 rows make a response that is larger than any single chunk.
pub async fn large_response_arrives_complete(server: Server) {
    let (cluster, address) = one(&server).await;
    let client = cluster.client();
    for batch in 0..20 {
        let puts = (0..100).map(|row| pb::RequestOp {
            request: Some(pb::Request::Put(pb::PutRequest {
                key: format!("k{:05}", batch * 100 + row).into(),
                value: vec![row as u8; 3000].into(),
                ..Default::default()
            })),
        });
        let txn = pb::TxnRequest { success: puts.collect(), ..Default::default() };
        client.txn(txn).await.unwrap();
    }
    let page = post(&address, "kv/range", r#"{"key":"aw==","range_end":"bA=="}"#).await;
    assert_eq!(page.status, StatusCode::OK);
    let answer = parsed(&page);
    assert_eq!(answer["count"], "2000");
    let rows = answer["kvs"].as_array().unwrap();
    let lengths = rows.iter().map(|row| row["value"].as_str().unwrap().len());
    assert_eq!((rows.len(), lengths.sum::<usize>()), (2000, 2000 * 4000));
    assert_eq!(rows[1999]["key"], json!("azAxOTk5"));
    assert_eq!(rows.iter().filter(|row| row["version"] == "1").count(), 2000);
}
