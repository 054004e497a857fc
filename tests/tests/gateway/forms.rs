//! The format of responses: HTTP status, error fields and chunks.

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, fetch, pb};
use serde_json::{Value, json as value};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::ask::{json, post};

async fn one(server: &Server) -> (Cluster, String) {
    let cluster = Cluster::start(server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    (cluster, address)
}

/// Clients of releases before 3.6 read `error`, later ones `message`.
pub async fn errors_have_the_fields_of_every_release(server: Server) {
    let (_cluster, address) = one(&server).await;
    let refused = json(&post(&address, "lease/revoke", r#"{"ID":"5"}"#).await);
    let text = Value::from("etcdserver: requested lease not found");
    assert_eq!((&refused["message"], &refused["code"]), (&text, &value!(5)));
    assert_eq!(refused["error"], text);
    if server.at_least(3, 6) {
        assert_eq!(refused["details"], value!([]));
    }
}

pub async fn calls_require_post(server: Server) {
    let (_cluster, address) = one(&server).await;
    let expected = if server.at_least(3, 6) {
        StatusCode::NOT_IMPLEMENTED
    } else {
        StatusCode::METHOD_NOT_ALLOWED
    };
    for (verb, path) in [("GET", "kv/range"), ("PUT", "kv/range"), ("DELETE", "watch")] {
        let verb = Method::from_bytes(verb.as_bytes()).unwrap();
        let request = WebRequest::get(&address, &format!("/v3/{path}")).method(verb);
        assert_eq!(fetch(request).await.unwrap().status, expected, "{path}");
    }
}

/// An unknown enum value is ignored, as in etcd 3.6 and later.
pub async fn unknown_enum_value_is_ignored(server: Server) {
    let (_cluster, address) = one(&server).await;
    post(&address, "kv/put", r#"{"key":"YQ=="}"#).await;
    let page = post(&address, "kv/range", r#"{"key":"YQ==","sort_order":"UP"}"#).await;
    assert_eq!((page.status, &json(&page)["count"]), (StatusCode::OK, &value!("1")));
}

pub async fn v3beta_paths_serve_the_same_calls(server: Server) {
    let (_cluster, address) = one(&server).await;
    post(&address, "kv/put", r#"{"key":"YQ=="}"#).await;
    let mut request = WebRequest::get(&address, "/v3beta/kv/range").method(Method::POST);
    request.body = r#"{"key":"YQ=="}"#.into();
    let page = fetch(request).await.unwrap();
    assert_eq!((page.status, &json(&page)["count"]), (StatusCode::OK, &value!("1")));
}

pub async fn an_empty_store_has_a_size(server: Server) {
    let (_cluster, address) = one(&server).await;
    let status = json(&post(&address, "maintenance/status", "{}").await);
    let bytes = |name: &str| status[name].as_str()?.parse::<u64>().ok();
    let (size, in_use) = (bytes("dbSize").unwrap(), bytes("dbSizeInUse").unwrap());
    assert!(in_use > 0 && in_use <= size, "{status}");
}

/// Many clients read a chunk, parse it and wait for the next.
pub async fn every_stream_response_is_a_chunk(server: Server) {
    let (_cluster, address) = one(&server).await;
    let requests =
        r#"{"create_request":{"key":"YQ==","watch_id":7}}{"cancel_request":{"watch_id":7}}"#;
    let mut watch = Chunks::open(&address, "watch", requests).await;
    for expected in ["created", "canceled"] {
        let answer = watch.next().await;
        let answer: Value =
            serde_json::from_str(&answer).unwrap_or_else(|error| panic!("{error} in {answer}"));
        assert_eq!(answer["result"][expected], true, "{answer}");
    }
}

pub async fn long_stream_response_is_one_chunk(server: Server) {
    let (cluster, address) = one(&server).await;
    let mut watch = Chunks::open(&address, "watch", r#"{"create_request":{"key":"YQ=="}}"#).await;
    assert!(watch.next().await.contains("created"));
    let put =
        pb::PutRequest { key: "a".into(), value: vec![b'v'; 1 << 20].into(), ..Default::default() };
    cluster.client().put(put).await.unwrap();
    let answer: Value = serde_json::from_str(&watch.next().await).unwrap();
    let value = answer["result"]["events"][0]["kv"]["value"].as_str().unwrap();
    assert_eq!(value.len(), (1usize << 20).div_ceil(3) * 4);
}

/// Reads a response body chunk by chunk.
struct Chunks(BufReader<TcpStream>);

impl Chunks {
    /// Sends the request and reads the response headers.
    async fn open(address: &str, path: &str, body: &str) -> Self {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let length = body.len();
        let request = format!(
            "POST /v3/{path} HTTP/1.1\r\nhost: {address}\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut chunks = Self(BufReader::new(stream));
        while chunks.line().await != "\r\n" {}
        chunks
    }

    async fn next(&mut self) -> String {
        let length = usize::from_str_radix(self.line().await.trim_end(), 16).unwrap();
        let mut chunk = vec![0; length + 2];
        within(self.0.read_exact(&mut chunk)).await;
        chunk.truncate(length);
        String::from_utf8(chunk).unwrap()
    }

    async fn line(&mut self) -> String {
        let mut line = String::new();
        assert_ne!(within(self.0.read_line(&mut line)).await, 0, "the answer ended");
        line
    }
}

async fn within<T>(reading: impl Future<Output = std::io::Result<T>>) -> T {
    tokio::time::timeout(std::time::Duration::from_secs(20), reading)
        .await
        .expect("in time")
        .unwrap()
}
