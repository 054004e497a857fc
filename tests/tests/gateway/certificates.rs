//! The gateway over TLS: a client certificate allows the connection but never identifies a user.

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use quorate_tests::{Certificates, Cluster, ClusterConfig, Kind, Page, Port, Server};
use tls::{Alpn, Client, ClientFiles, Policy};
use tokio::net::TcpStream;

use super::ask::{json, post};

const RANGE: &str = r#"{"key":"YQ=="}"#;
const USER_EMPTY: &str = "etcdserver: user name is empty";

/// A member with TLS, and its certificates.
struct TlsMember {
    certificates: Certificates,
    port: Port,
    cluster: Cluster,
}

impl TlsMember {
    async fn start(server: &Server) -> Self {
        let certificates = Certificates::new();
        certificates.issue_client("root");
        certificates.issue_client("");
        let port = Port::claim();
        let mut cluster = Cluster::prepare(server, ClusterConfig::of(1).flag("--bcrypt-cost=4"));
        let member = &mut cluster.members[0];
        let urls = format!("--listen-client-urls={},{}", member.client_url(), port.tls_url());
        let extra = &mut member.flags_mut().extra;
        extra.push(urls);
        extra.extend(certificates.flags());
        member.start();
        member.ready().await;
        Self { certificates, port, cluster }
    }

    /// Sends a request over TLS with the client certificate of this common name.
    async fn ask(&self, name: &str, alpn: Alpn, request: Request<Full<Bytes>>) -> Page {
        let files = ClientFiles {
            ca: Some(self.certificates.authority()),
            cert_and_key: Some(self.certificates.client(name)),
            ..ClientFiles::default()
        };
        let tls = Client::open(files, Policy { alpn: vec![alpn], ..Policy::default() }).unwrap();
        let stream = TcpStream::connect(self.port.address()).await.unwrap();
        let io = TokioIo::new(tls.connect("127.0.0.1", stream).await.unwrap());
        let (head, body) = if alpn == Alpn::H2 {
            let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), io);
            let (mut sender, connection) = handshake.await.unwrap();
            tokio::spawn(connection);
            sender.send_request(request).await.unwrap().into_parts()
        } else {
            let (mut sender, connection) = hyper::client::conn::http1::handshake(io).await.unwrap();
            tokio::spawn(connection);
            sender.send_request(request).await.unwrap().into_parts()
        };
        let body = body.collect().await.unwrap().to_bytes();
        let body = String::from_utf8_lossy(&body).into_owned();
        Page { status: head.status, headers: head.headers, body }
    }

    fn request(&self, verb: Method, path: &str, token: Option<&str>) -> Request<Full<Bytes>> {
        let address = self.port.address();
        let mut builder = Request::builder().method(&verb).uri(format!("https://{address}{path}"));
        // Set Host as curl does. Without it, etcd treats the member's own certificate as the client's.
        builder = builder.header("host", &address).header("accept", "*/*");
        if let Some(token) = token {
            builder = builder.header("authorization", token);
        }
        let body = if verb == Method::POST { RANGE } else { "" };
        builder.body(Full::from(body)).unwrap()
    }

    async fn enable_auth(&self) -> String {
        let plain = self.cluster.members[0].client_address();
        for (path, body) in [
            ("auth/user/add", r#"{"name":"root","password":"secret"}"#),
            ("auth/role/add", r#"{"name":"root"}"#),
            ("auth/user/grant", r#"{"user":"root","role":"root"}"#),
            ("auth/enable", "{}"),
        ] {
            let page = post(&plain, path, body).await;
            assert_eq!(page.status, StatusCode::OK, "{path}: {page:?}");
        }
        let login = r#"{"name":"root","password":"secret"}"#;
        let page = post(&plain, "auth/authenticate", login).await;
        json(&page)["token"].as_str().unwrap().to_owned()
    }
}

/// Without a token, root's certificate gives no access. Routes outside the gateway are not affected.
pub async fn common_name_gives_no_access(server: Server) {
    let site = TlsMember::start(&server).await;
    let range = |token| site.request(Method::POST, "/v3/kv/range", token);
    for alpn in [Alpn::Http11, Alpn::H2] {
        let page = site.ask("root", alpn, range(None)).await;
        assert_eq!(
            page.status,
            StatusCode::OK,
            "with authentication off, no credentials are needed: {page:?}"
        );
    }
    let token = site.enable_auth().await;
    for alpn in [Alpn::Http11, Alpn::H2] {
        for path in ["/v3/kv/range", "/v3beta/kv/range", "/v3/kv/put", "/v3/auth/user/list"] {
            let page = site.ask("root", alpn, site.request(Method::POST, path, None)).await;
            assert_eq!(page.status, StatusCode::BAD_REQUEST, "{path}: {page:?}");
            if server.kind != Kind::Etcd {
                // Patroni logs in when it gets this text.
                assert_eq!(json(&page)["message"], USER_EMPTY, "{path}");
            }
        }
        for path in ["/version", "/health", "/metrics"] {
            let page = site.ask("root", alpn, site.request(Method::GET, path, None)).await;
            assert_eq!(page.status, StatusCode::OK, "{path}: {page:?}");
        }
        let page = site.ask("", alpn, range(None)).await;
        assert_eq!(page.status, StatusCode::BAD_REQUEST);
        assert_eq!(json(&page)["message"], USER_EMPTY);
        let page = site.ask("", alpn, range(Some(&token))).await;
        assert_eq!(page.status, StatusCode::OK, "a token is enough: {page:?}");
    }
}

/// Regression: as in etcd, a certificate with a common name was rejected even with a token. `quoratectl tls client` and
/// the charm issue no other kind, so Patroni could not use their clusters.
pub async fn token_works_with_any_common_name(server: Server) {
    const LOGIN: &str = r#"{"name":"idle","password":"secret"}"#;
    let site = TlsMember::start(&server).await;
    site.certificates.issue_client("idle");
    let added = post(&site.cluster.members[0].client_address(), "auth/user/add", LOGIN).await;
    assert_eq!(added.status, StatusCode::OK, "{added:?}");
    let root = site.enable_auth().await;
    let range = |token: &str| site.request(Method::POST, "/v3/kv/range", Some(token));
    for alpn in [Alpn::Http11, Alpn::H2] {
        let login = site.request(Method::POST, "/v3/auth/authenticate", None);
        let page = site.ask("root", alpn, login.map(|_| Full::from(LOGIN))).await;
        let idle = json(&page)["token"].as_str().unwrap().to_owned();
        for (certificate, token, status) in [
            ("root", idle.as_str(), StatusCode::FORBIDDEN),
            ("root", "invalid.1", StatusCode::UNAUTHORIZED),
            ("idle", root.as_str(), StatusCode::OK),
        ] {
            let page = site.ask(certificate, alpn, range(token)).await;
            assert_eq!(page.status, status, "{certificate} with {token}: {page:?}");
        }
    }
}
