//! The gateway over TLS: a client certificate allows the connection but never identifies a user.

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use quorate_tests::{Certificates, Cluster, ClusterConfig, Page, Port, Server};
use tls::{Alpn, Client, ClientFiles, Policy};
use tokio::net::TcpStream;

use super::ask::{json, post};

const RANGE: &str = r#"{"key":"YQ=="}"#;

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

/// A client whose certificate has a common name would expect to act as that user. The gateway rejects its requests
/// before processing them, even with a token. Routes outside the gateway are not affected.
pub async fn a_name_is_refused(server: Server) {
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
        for (verb, path) in [
            (Method::POST, "/v3/kv/range"),
            (Method::POST, "/v3/watch"),
            (Method::POST, "/v3/auth/authenticate"),
            (Method::POST, "/v3/nothing"),
            (Method::GET, "/v3/kv/range"),
            (Method::OPTIONS, "/v3/kv/range"),
        ] {
            for token in [None, Some(token.as_str())] {
                let page = site.ask("root", alpn, site.request(verb.clone(), path, token)).await;
                assert_eq!(page.status, StatusCode::BAD_REQUEST, "{verb} {path}: {page:?}");
                assert_eq!(page.headers["content-type"], "text/plain; charset=utf-8");
                assert!(!page.body.trim().is_empty(), "the response gives a reason");
            }
        }
        for path in ["/version", "/health", "/metrics"] {
            let page = site.ask("root", alpn, site.request(Method::GET, path, None)).await;
            assert_eq!(page.status, StatusCode::OK, "{path}: {page:?}");
        }
        let page = site.ask("", alpn, range(None)).await;
        assert_eq!(page.status, StatusCode::BAD_REQUEST);
        assert_eq!(json(&page)["message"], "etcdserver: user name is empty");
        let page = site.ask("", alpn, range(Some(&token))).await;
        assert_eq!(page.status, StatusCode::OK, "a token is enough: {page:?}");
    }
}
