//! WebSockets, as web pages open them.

use std::time::Duration;

use futures::{SinkExt, StreamExt};
use http::StatusCode;
use quorate_tests::{Client, Cluster, ClusterConfig, Server, pb, readable_diff};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role};

use super::ask::{json, post};
use super::compare::common;

/// Timeout for one message.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Size limit for the response headers.
const HEAD_BYTES_MAX: usize = 4096;

/// A WebSocket and the transcript of what it has received.
struct Socket {
    head: String,
    stream: WebSocketStream<TcpStream>,
    heard: Vec<String>,
}

impl Socket {
    /// Opens a WebSocket on a gateway path; `extra` holds additional header lines.
    async fn open(address: &str, path: &str, extra: &str) -> Self {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let handshake = format!(
            "GET /v3/{path} HTTP/1.1\r\nhost: {address}\r\nupgrade: websocket\r\n\
             connection: Upgrade\r\nsec-websocket-version: 13\r\n\
             sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n{extra}\r\n"
        );
        stream.write_all(handshake.as_bytes()).await.unwrap();
        let reading = async {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") && head.len() < HEAD_BYTES_MAX {
                head.push(stream.read_u8().await.unwrap());
            }
            String::from_utf8(head).unwrap().to_lowercase()
        };
        let head = tokio::time::timeout(WAIT_TIMEOUT, reading).await.expect("an answer");
        assert!(head.starts_with("http/1.1 101 "), "{head}");
        let stream = WebSocketStream::from_raw_socket(stream, Role::Client, None).await;
        Self { head, stream, heard: vec![format!("open {path}")] }
    }

    async fn say(&mut self, request: &str) {
        self.stream.send(Message::text(request.to_owned())).await.unwrap();
    }

    /// The next message, or `None` at the end of the connection.
    async fn message(&mut self) -> Option<Message> {
        let next = tokio::time::timeout(WAIT_TIMEOUT, self.stream.next()).await;
        next.unwrap_or_else(|_| panic!("silence after {:?}", self.heard))?.ok()
    }

    /// The next line of the answer.
    async fn line(&mut self) -> Value {
        loop {
            match self.message().await {
                Some(Message::Text(text)) => return serde_json::from_str(&text).unwrap(),
                Some(Message::Ping(_)) => {}
                other => panic!("{other:?} after {:?}", self.heard),
            }
        }
    }

    /// Reads `count` lines into the transcript.
    async fn hear(&mut self, count: usize) {
        for _ in 0..count {
            let line = common(self.line().await).to_string();
            self.heard.push(line);
        }
    }

    /// Records that a request was rejected, which closes the socket. The error is not compared: its text depends on the
    /// JSON library and its format on the version.
    async fn hear_refusal(&mut self) {
        let line = self.line().await;
        assert!(!line["error"].is_null(), "{line}");
        while !matches!(self.message().await, Some(Message::Close(_)) | None) {}
        self.heard.push("refused".to_owned());
    }

    /// Closes the socket as a browser does, and records whether the server completes the closing handshake.
    async fn close(mut self) -> Vec<String> {
        let normal = CloseFrame { code: 1000.into(), reason: "".into() };
        self.stream.send(Message::Close(Some(normal))).await.unwrap();
        let answer = loop {
            match self.message().await {
                Some(Message::Close(_)) => break "closed, as both agree",
                Some(_) => {}
                None => break "cut off",
            }
        };
        self.heard.push(answer.to_owned());
        self.heard
    }
}

/// Quorate's WebSocket messages must match those of etcd's WebSocket proxy.
pub async fn as_etcd(ours: Server, reference: Server) {
    let expected = transcript(&reference).await.join("\n");
    let actual = transcript(&ours).await.join("\n");
    let difference = || readable_diff(&expected, &actual);
    assert!(expected == actual, "- is {}, + is ours\n{}", reference.label(), difference());
}

async fn transcript(server: &Server) -> Vec<String> {
    let cluster = Cluster::start(server, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let address = cluster.members[0].client_address();
    let client = cluster.client();
    let mut heard = past_and_present(&address, &client).await;
    heard.extend(pieces_of_requests(&address).await);
    heard.extend(keep_alive(&address).await);
    heard.extend(what_cannot_be_read(&address, &client).await);
    enable_auth(&address).await;
    let mut nobody = Socket::open(&address, "watch", "").await;
    nobody.say(r#"{"create_request":{"key":"YQ=="}}"#).await;
    // The cancel reason and ID of such a watcher changed between 3.5 patch releases.
    let result = &nobody.line().await["result"];
    heard.push(format!("created {}, canceled {}", result["created"], result["canceled"]));
    heard
}

async fn put(client: &Client, key: &str, value: &str) {
    let (key, value) = (key.to_owned().into(), value.to_owned().into());
    client.put(pb::PutRequest { key, value, ..Default::default() }).await.unwrap();
}

async fn past_and_present(address: &str, client: &Client) -> Vec<String> {
    put(client, "a", "1").await;
    put(client, "a", "2").await;
    let mut page = Socket::open(address, "watch", "").await;
    let create = r#"{"create_request":{"key":"YQ==","start_revision":"2","prevKv":true}}"#;
    page.say(create).await;
    page.hear(2).await;
    put(client, "a", "3").await;
    page.hear(1).await;
    page.say(r#"{"create_request":{"key":"Yg==","range_end":"ZA==","watch_id":"9"}}"#).await;
    page.hear(1).await;
    put(client, "c", "4").await;
    page.hear(1).await;
    page.say(r#"{"cancel_request":{"watch_id":9}}"#).await;
    page.hear(1).await;
    put(client, "c", "5").await;
    put(client, "a", "6").await;
    page.hear(1).await;
    page.close().await
}

async fn pieces_of_requests(address: &str) -> Vec<String> {
    let mut page = Socket::open(address, "watch", "").await;
    page.say(r#"{"create_request":"#).await;
    page.say(r#"{"key":"YQ=="}}"#).await;
    page.hear(1).await;
    page.say(r#"{"create_request":{"key":"YQ=="}} {"create_request":{"key":"Yg=="}}"#).await;
    page.hear(2).await;
    let bytes = br#"{"create_request":{"key":"Yg==","range_end":"YQ=="}}"#;
    page.stream.send(Message::binary(&bytes[..])).await.unwrap();
    page.hear(1).await;
    page.close().await
}

async fn keep_alive(address: &str) -> Vec<String> {
    post(address, "lease/grant", r#"{"TTL":100,"ID":"77"}"#).await;
    let mut page = Socket::open(address, "lease/keepalive", "").await;
    for request in [r#"{"ID":77}"#, r#"{"ID":"78"}"#, r#"{"ID":"77"}"#] {
        page.say(request).await;
        page.hear(1).await;
    }
    page.close().await
}

async fn what_cannot_be_read(address: &str, client: &Client) -> Vec<String> {
    let mut heard = Vec::new();
    for request in [r#"{"create_request":{"key":5}}"#, r#"["create_request"]"#, "watch!"] {
        let mut page = Socket::open(address, "watch", "").await;
        page.say(request).await;
        page.hear_refusal().await;
        heard.extend(page.heard);
    }
    // After a valid request, a malformed one ends the request stream but not the response stream. (etcd's proxy then
    // does not even notice that the client closes.)
    let mut page = Socket::open(address, "watch", "").await;
    page.say(r#"{"create_request":{"key":"YQ=="}}"#).await;
    page.hear(1).await;
    page.say("watch!").await;
    put(client, "a", "7").await;
    page.hear(1).await;
    heard.extend(page.heard);
    heard
}

async fn enable_auth(address: &str) {
    for (path, body) in [
        ("auth/user/add", r#"{"name":"root","password":"secret"}"#),
        ("auth/role/add", r#"{"name":"root"}"#),
        ("auth/user/grant", r#"{"user":"root","role":"root"}"#),
        ("auth/enable", "{}"),
    ] {
        let page = post(address, path, body).await;
        assert_eq!(page.status, StatusCode::OK, "{path}: {page:?}");
    }
}

/// A browser cannot set WebSocket headers, so the token is sent as a subprotocol. (etcd accepts this too, but before
/// 3.6 not a simple token after `Bearer`.)
pub async fn token_authenticates_a_web_socket(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let address = cluster.members[0].client_address();
    enable_auth(&address).await;
    let page = post(&address, "auth/authenticate", r#"{"name":"root","password":"secret"}"#).await;
    let token = json(&page)["token"].as_str().unwrap().to_owned();
    for (token, is_taken) in [(token.as_str(), true), ("wrong.1", false)] {
        let protocol = format!("sec-websocket-protocol: Bearer, {token}\r\n");
        let mut page = Socket::open(&address, "watch", &protocol).await;
        assert!(page.head.contains("sec-websocket-protocol: bearer\r\n"), "{}", page.head);
        assert!(!page.head.contains(&token.to_lowercase()), "the response must not echo the token");
        page.say(r#"{"create_request":{"key":"YQ=="}}"#).await;
        let line = page.line().await;
        assert_eq!(line["result"]["canceled"].is_null(), is_taken, "{line}");
    }
}

/// A limit is a role with a reserved name, so the gateway can set one.
pub async fn limit_of_watches_holds_on_a_web_socket(server: Server) {
    const LIMIT: &str = "quorate-limit/1/watches=1/address=127.0.0.1";
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    let added = post(&address, "auth/role/add", format!(r#"{{"name":"{LIMIT}"}}"#)).await;
    assert_eq!(added.status, StatusCode::OK, "{added:?}");
    let mut page = Socket::open(&address, "watch", "").await;
    let mut create = async || {
        page.say(r#"{"create_request":{"key":"YQ=="}}"#).await;
        page.line().await["result"]["cancel_reason"].as_str().map(str::to_owned)
    };
    assert_eq!(create().await, None);
    let reason = create().await.expect("the second watch is refused");
    assert!(reason.contains("etcdserver: limit exceeded: "), "{reason}");

    let deleted = post(&address, "auth/role/delete", format!(r#"{{"role":"{LIMIT}"}}"#)).await;
    assert_eq!(deleted.status, StatusCode::OK, "{deleted:?}");
    assert_eq!(create().await, None);
}
