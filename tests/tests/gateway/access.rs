//! HTTP access control (Host, CORS, tokens), and the routes besides the API.

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Page, Server, WebRequest, fetch};

use super::ask::{json, post};

async fn with(server: &Server, flags: &[&str]) -> (Cluster, String) {
    let shape = flags.iter().fold(ClusterConfig::of(1), |shape, flag| shape.flag(*flag));
    let cluster = Cluster::start(server, shape).await;
    let address = cluster.members[0].client_address();
    (cluster, address)
}

async fn get(address: &str, path: &str, headers: &[(&'static str, &str)]) -> Page {
    let request = headers
        .iter()
        .fold(WebRequest::get(address, path), |request, (name, value)| request.header(name, value));
    fetch(request).await.unwrap()
}

pub async fn unlisted_host_header_gets_421(server: Server) {
    let (cluster, address) = with(&server, &["--host-whitelist=127.0.0.1,etcd.test"]).await;
    for path in ["/version", "/health", "/metrics"] {
        assert_eq!(get(&address, path, &[]).await.status, StatusCode::OK, "{path}");
    }
    for (host, path) in [("evil.test", "/version"), ("evil.test:2379", "/v3/kv/range")] {
        let page = foreign(&address, host, Method::GET, path).await;
        assert!(page.starts_with("HTTP/1.1 421 "), "{host}: {page}");
        assert!(!page.to_lowercase().contains("access-control"), "{page}");
    }
    let page = foreign(&address, "evil.test", Method::OPTIONS, "/v3/kv/range").await;
    assert!(page.starts_with("HTTP/1.1 421 "), "{page}");
    let page = foreign(&address, "etcd.test:1", Method::GET, "/version").await;
    assert!(page.starts_with("HTTP/1.1 200 "), "{page}");
    // gRPC is exempt: DNS rebinding affects only browsers.
    cluster.client().status(quorate_tests::pb::Empty {}).await.unwrap();
}

/// The first bytes of the response to a request with this Host header.
async fn foreign(address: &str, host: &str, method: Method, path: &str) -> String {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let request = format!("{method} {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

pub async fn cors_allows_only_configured_origins(server: Server) {
    let named = "--cors=http://a.test:80,https://b.test:8443";
    let (_cluster, address) = with(&server, &[named]).await;
    let allowed = async |origin| {
        let page = get(&address, "/version", &[("origin", origin)]).await;
        page.headers.get("access-control-allow-origin").map(|it| it.to_str().unwrap().to_owned())
    };
    assert_eq!(allowed("https://b.test:8443").await.as_deref(), Some("https://b.test:8443"));
    assert_eq!(allowed("http://a.test:80").await.as_deref(), Some("http://a.test:80"));
    assert_eq!(allowed("http://c.test:80").await, None);
    let asked = WebRequest::get(&address, "/v3/kv/put")
        .method(Method::OPTIONS)
        .header("origin", "http://a.test:80");
    let page = fetch(asked).await.unwrap();
    assert_eq!((page.status, page.body.as_str()), (StatusCode::OK, ""));
    let methods = &page.headers["access-control-allow-methods"];
    assert_eq!(methods, "POST, GET, OPTIONS, PUT, DELETE");
}

/// The gateway accepts a token with and without `Bearer`, and as gRPC metadata.
pub async fn token_authenticates_gateway_requests(server: Server) {
    let (_cluster, address) = with(&server, &[]).await;
    for (path, body) in [
        ("auth/user/add", r#"{"name":"root","password":"secret"}"#),
        ("auth/role/add", r#"{"name":"root"}"#),
        ("auth/user/grant", r#"{"user":"root","role":"root"}"#),
        ("auth/enable", "{}"),
    ] {
        let page = post(&address, path, body).await;
        assert_eq!(page.status, StatusCode::OK, "{path}: {page:?}");
    }
    let put = r#"{"key":"YQ==","value":"MQ=="}"#;
    let without = post(&address, "kv/put", put).await;
    assert_eq!(without.status, StatusCode::BAD_REQUEST);
    assert_eq!(json(&without)["message"], "etcdserver: user name is empty");
    let page = post(&address, "auth/authenticate", r#"{"name":"root","password":"secret"}"#).await;
    let token = json(&page)["token"].as_str().unwrap().to_owned();
    for (name, value) in [
        ("authorization", token.clone()),
        ("authorization", format!("Bearer {token}")),
        ("grpc-metadata-token", token),
        ("authorization", "wrong.1".to_owned()),
    ] {
        let mut request = WebRequest::get(&address, "/v3/kv/put").method(Method::POST);
        request.body = put.into();
        let page = fetch(request.header(name, &value)).await.unwrap();
        // Before 3.6, etcd accepts a simple token only without a prefix.
        let is_taken = match value.as_str() {
            "wrong.1" => false,
            bearer if bearer.starts_with("Bearer ") => server.at_least(3, 6),
            _ => true,
        };
        let expected = if is_taken { StatusCode::OK } else { StatusCode::UNAUTHORIZED };
        assert_eq!(page.status, expected, "{name}: {value}: {page:?}");
    }
}

pub async fn the_gateway_can_be_turned_off(server: Server) {
    let (_cluster, address) = with(&server, &["--enable-grpc-gateway=false"]).await;
    assert_eq!(post(&address, "kv/range", "{}").await.status, StatusCode::NOT_FOUND);
    assert_eq!(get(&address, "/version", &[]).await.status, StatusCode::OK);
}

pub async fn debug_vars_are_served(server: Server) {
    let (_cluster, address) = with(&server, &[]).await;
    let page = get(&address, "/debug/vars", &[]).await;
    assert_eq!(page.headers["content-type"], "application/json; charset=utf-8");
    let vars = json(&page);
    assert!(vars["cmdline"].as_array().is_some_and(|args| args.len() > 3), "{vars}");
    assert!(vars["file_descriptor_limit"].as_u64().is_some_and(|limit| limit > 0));
    let status = &vars["raft.status"];
    assert_eq!(status["raftState"], "StateLeader");
    assert!(status["id"].is_string() && status["id"] == status["lead"], "{status}");
    for number in ["term", "commit", "applied"] {
        assert!(status[number].as_u64().is_some_and(|it| it > 0), "{number} in {status}");
    }
    let posted = WebRequest::get(&address, "/debug/vars").method(Method::POST);
    assert_eq!(fetch(posted).await.unwrap().status, StatusCode::METHOD_NOT_ALLOWED);
}

pub async fn obsolete_paths_are_not_served(server: Server) {
    let (_cluster, address) = with(&server, &[]).await;
    for path in ["/config/local/log", "/debug/pprof/", "/debug/requests", "/v3alpha/kv/range"] {
        assert_eq!(get(&address, path, &[]).await.status, StatusCode::NOT_FOUND, "{path}");
    }
}
