//! A proxy whose certificate is that of `root` never makes its clients root, whatever the API and the server.

use std::process::Stdio;

use http::{Method, StatusCode};
use quorate_tests::{
    Certificates, Client, Cluster, ClusterConfig, Kind, Page, Port, Server, Suite, WebRequest,
    cases, eventually, fetch, pb,
};
use tokio::process::Command;
use tonic::Code;

use crate::proxies::proxy::Proxy;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_each(),
        a_proxy_certificate_authenticates_no_v3_client,
        a_proxy_certificate_authenticates_no_v2_client
    );
    cases!(suite.on_ours(None), proxy_tls_flags_without_effect_are_errors);
}

/// A member that requires client certificates on one port, behind both of our proxies.
struct ProxiedMember {
    cluster: Cluster,
    /// `host:port` of each proxy.
    proxies: [String; 2],
    _kept: (Proxy, Port, Certificates),
}

impl ProxiedMember {
    async fn start(server: &Server) -> Self {
        let ours = Server::ours().unwrap();
        let (certificates, secure) = (Certificates::new(), Port::claim());
        certificates.issue_client("root");
        let (cert, key) = certificates.client("root");
        let ca = certificates.authority();
        let flags = |names: [&str; 3]| -> Vec<String> {
            let pairs = names.into_iter().zip([&ca, &cert, &key]);
            pairs.map(|(name, path)| format!("--{name}={}", path.display())).collect()
        };
        let mut cluster = Cluster::prepare(server, ClusterConfig::of(1).flag("--enable-v2=true"));
        let member = &mut cluster.members[0];
        let listen = format!("--listen-client-urls={},{}", member.client_url(), secure.tls_url());
        let advertise = format!("--advertise-client-urls={}", secure.tls_url());
        member.flags_mut().extra.extend([listen, advertise]);
        member.flags_mut().extra.extend(certificates.flags());
        member.start();
        member.ready().await;

        let endpoints = format!("--endpoints={}", secure.tls_url());
        let tls = flags(["cacert", "cert", "key"]);
        let words = ["grpc-proxy", "start", &endpoints, &tls[0], &tls[1], &tls[2]];
        let grpc = Proxy::start(&ours, &words).await;

        let index = cluster.joining_member("proxy");
        cluster.set_initial_cluster(index, &[0]);
        let http = &mut cluster.members[index];
        http.run_as(&ours);
        http.flags_mut().state = "new";
        http.flags_mut().extra.push("--proxy=on".to_owned());
        let tls = flags(["peer-trusted-ca-file", "peer-cert-file", "peer-key-file"]);
        http.flags_mut().extra.extend(tls);
        http.start();
        let proxies = [grpc.port.address(), http.client_address()];
        for proxy in &proxies {
            eventually("the proxy reaches the member", async || {
                let page = fetch(WebRequest::get(proxy, "/version")).await.ok()?;
                page.status.is_success().then_some(())
            })
            .await;
        }
        Self { cluster, proxies, _kept: (grpc, secure, certificates) }
    }
}

pub fn request(address: &str, method: Method, path: &str, json: &str) -> WebRequest {
    let request = WebRequest::get(address, path).method(method);
    WebRequest {
        body: json.to_owned().into(),
        ..request.header("content-type", "application/json")
    }
}

pub async fn succeeds(request: WebRequest) -> Page {
    let page = fetch(request).await.unwrap();
    assert!(page.status.is_success(), "{page:?}");
    page
}

/// Enables v3 authentication with the user `root`, password `pw`.
pub async fn enable_auth(member: &str) {
    for (path, json) in [
        ("/v3/auth/user/add", r#"{"name":"root","password":"pw"}"#),
        ("/v3/auth/user/grant", r#"{"user":"root","role":"root"}"#),
        ("/v3/auth/enable", "{}"),
    ] {
        succeeds(request(member, Method::POST, path, json)).await;
    }
}

/// The token of a user whose password is `pw`.
pub async fn log_in(address: &str, user: &str) -> String {
    let json = format!(r#"{{"name":"{user}","password":"pw"}}"#);
    let page = succeeds(request(address, Method::POST, "/v3/auth/authenticate", &json)).await;
    let answer: serde_json::Value = serde_json::from_str(&page.body).unwrap();
    answer["token"].as_str().unwrap().to_owned()
}

async fn a_proxy_certificate_authenticates_no_v3_client(server: Server) {
    const KEY: &str = r#"{"key":"YQ=="}"#;
    let site = ProxiedMember::start(&server).await;
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    for proxy in &site.proxies {
        Client::new(&format!("http://{proxy}")).put(put.clone()).await.unwrap();
        succeeds(request(proxy, Method::POST, "/v3/kv/range", KEY)).await;
    }
    enable_auth(&site.cluster.members[0].client_address()).await;
    for proxy in &site.proxies {
        let client = Client::new(&format!("http://{proxy}"));
        let refused = client.put(put.clone()).await.unwrap_err();
        assert_eq!(refused.message(), "etcdserver: user name is empty");
        for serializable in [false, true] {
            let range = pb::RangeRequest { key: "a".into(), serializable, ..Default::default() };
            assert_eq!(client.range(range).await.unwrap_err().code(), Code::InvalidArgument);
        }
        let mut watch = client.watch().await.unwrap();
        let create = pb::WatchCreateRequest { key: "a".into(), ..Default::default() };
        watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
        assert!(watch.expect().await.canceled);

        let json = request(proxy, Method::POST, "/v3/kv/range", KEY);
        let socket = WebRequest::get(proxy, "/v3/watch")
            .header("connection", "upgrade")
            .header("upgrade", "websocket")
            .header("sec-websocket-version", "13")
            .header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==");
        for request in [json.clone(), socket] {
            let page = fetch(request).await.unwrap();
            assert!(page.status.as_u16() >= 400, "{page:?}");
        }
        // etcd's gateway refuses every request of a certificate with a common name.
        if server.kind != Kind::Etcd {
            succeeds(json.header("authorization", &log_in(proxy, "root").await)).await;
        }
    }
}

async fn a_proxy_certificate_authenticates_no_v2_client(server: Server) {
    const ROOT: &str = "Basic cm9vdDpwdw==";
    let site = ProxiedMember::start(&server).await;
    let member = site.cluster.members[0].client_address();
    for proxy in &site.proxies {
        succeeds(request(proxy, Method::PUT, "/v2/keys/a?value=1", "")).await;
    }
    // etcd serves /v2/auth once it has decided the cluster version.
    eventually("root is added", async || {
        let user = r#"{"user":"root","password":"pw"}"#;
        let page = fetch(request(&member, Method::PUT, "/v2/auth/users/root", user)).await.ok()?;
        page.status.is_success().then_some(())
    })
    .await;
    let guest = r#"{"role":"guest","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}"#;
    succeeds(request(&member, Method::PUT, "/v2/auth/roles/guest", guest)).await;
    succeeds(request(&member, Method::PUT, "/v2/auth/enable", "")).await;
    for proxy in &site.proxies {
        let users = WebRequest::get(proxy, "/v2/auth/users");
        for anonymous in [users.clone(), users.clone().header("authorization", "")] {
            let page = fetch(anonymous).await.unwrap();
            assert_eq!(page.status, StatusCode::UNAUTHORIZED, "{page:?}");
            assert!(page.headers.contains_key("warning"), "{page:?}");
        }
        succeeds(users.header("authorization", ROOT)).await;
        // Only our members can tell a guest behind such a proxy from a wrong password.
        if server.kind != Kind::Etcd {
            succeeds(WebRequest::get(proxy, "/v2/keys/a")).await;
        }
    }
}

async fn proxy_tls_flags_without_effect_are_errors(server: Server) {
    let port = Port::claim();
    let grpc = format!("grpc-proxy start --listen-addr={}", port.address());
    let http = format!("--proxy=on --listen-client-urls={}", port.url());
    for (line, flag) in [
        (&grpc, "--trusted-ca-file=ca.pem"),
        (&grpc, "--client-crl-file=crl.pem"),
        (&http, "--client-cert-auth=true"),
        (&http, "--client-crl-file=crl.pem"),
    ] {
        let mut command = Command::new(&server.path);
        command.args(line.split(' ')).arg(flag).stdin(Stdio::null()).kill_on_drop(true);
        let ended = tokio::time::timeout(quorate_tests::CALL_TIMEOUT, command.output()).await;
        let output = ended.expect("the proxy refuses to start").unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        let last = said.lines().last().unwrap_or_default();
        let name = flag.split('=').next().unwrap();
        assert!(!output.status.success(), "{line} {flag}");
        assert!(last.contains(name) && last.contains("no effect"), "{said}");
    }
}
