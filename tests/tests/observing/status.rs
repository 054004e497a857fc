//! The status page with all members up, with one down and without a quorum, and as a browser renders it.

use std::path::{Path, PathBuf};
use std::process::Command;

use futures::FutureExt;
use quorate_tests::{
    Certificates, Cluster, ClusterConfig, Port, Server, Suite, WebRequest, cases, eventually, fetch,
};
use tls::{Alpn, Client, ClientFiles, Policy};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::observing::put;

/// Browser binaries to look for. Without one, the browser test is skipped.
const BROWSERS: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];

/// Timeout for the browser, in seconds.
const BROWSER_S_MAX: &str = "60";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        status_page_names_unreachable_members,
        status_page_answers_during_a_bootstrap,
        status_page_answers_over_tls_during_a_bootstrap
    );
    let skipped = browser().is_none().then(|| "no chromium on the PATH".to_owned());
    cases!(suite.on_ours(skipped), a_browser_shows_the_status_page);
}

async fn page(cluster: &Cluster, member: usize) -> String {
    let address = cluster.members[member].client_address();
    fetch(WebRequest::get(&address, "/status/")).await.unwrap().body
}

async fn status_page_names_unreachable_members(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    put(&cluster, "a", "1").await;
    let shows = async |cluster: &Cluster, member, texts: &[&str]| {
        let what = format!("{texts:?} on the page of member {member}");
        eventually(&what, async || {
            let page = page(cluster, member).await;
            texts.iter().all(|text| page.contains(text)).then_some(())
        })
        .await;
    };
    shows(&cluster, 0, &["<h2>Healthy, with warnings</h2>", "has no backup"]).await;
    let mut backup = tokio::process::Command::new(server.path.with_file_name("quoratectl"));
    backup.args(["backup", "create", "--endpoints", &cluster.members[0].client_url(), "--to"]);
    let backup = backup.arg(cluster.directory().join("backups")).output().await.unwrap();
    assert!(backup.status.success(), "{backup:?}");
    for member in 0..3 {
        shows(&cluster, member, &["<h2>Healthy</h2>", "All 3 members are reachable"]).await;
    }
    let gone = cluster.members[2].name().to_owned();
    cluster.members[2].kill();
    let missed = format!("member {gone} is unreachable: start it");
    shows(&cluster, 0, &["Degraded", &missed, "unreachable</span>", "no contact for "]).await;
    cluster.members[1].kill();
    shows(&cluster, 0, &["<h2>Down</h2>", "no quorum", "<dd>no leader</dd>"]).await;
}

/// Other requests wait until the member serves, and then get their real response.
async fn status_page_answers_during_a_bootstrap(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(2));
    cluster.members[0].start();
    let address = cluster.members[0].client_address();
    let early =
        eventually("the page", async || fetch(WebRequest::get(&address, "/status/")).await.ok())
            .await;
    assert!(early.status == 503 && early.body.contains("does not serve clients"), "{}", early.body);

    let mut waiting = TcpStream::connect(&address).await.unwrap();
    waiting
        .write_all(b"GET /version HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
        .await
        .unwrap();
    assert!(page(&cluster, 0).await.contains("does not serve clients"));
    assert!(waiting.try_read(&mut [0]).is_err(), "neither answered nor closed");
    cluster.members[1].start();
    cluster.all_ready().await;
    let mut response = String::new();
    waiting.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200") && response.contains("etcdserver"), "{response}");
    assert!(page(&cluster, 0).await.contains("<h2>Members</h2>"));
}

/// A gRPC client gets no handshake until the member serves, and another request keeps its certificate's name.
async fn status_page_answers_over_tls_during_a_bootstrap(server: Server) {
    let (certificates, port) = (Certificates::new(), Port::claim());
    certificates.issue_client("operator");
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(2));
    let audit_log = cluster.directory().join("audit.log");
    let member = &mut cluster.members[0];
    let urls = format!("--listen-client-urls={},{}", member.client_url(), port.tls_url());
    member.flags_mut().extra.extend([urls, format!("--audit-log={}", audit_log.display())]);
    member.flags_mut().extra.extend(certificates.flags());
    member.start();
    let connect = async |alpn: &[Alpn], name: Option<&str>| {
        let (ca, cert_and_key) = (certificates.authority(), name.map(|it| certificates.client(it)));
        let files = ClientFiles { ca: Some(ca), cert_and_key, ..ClientFiles::default() };
        let client = Client::open(files, Policy { alpn: alpn.to_vec(), ..Policy::default() });
        let connect = async || TcpStream::connect(port.address()).await.ok();
        client.unwrap().connect("127.0.0.1", eventually("the port", connect).await).await
    };
    let send = async |name, request: &str| {
        let mut stream = connect(&[Alpn::H2, Alpn::Http11], name).await.unwrap();
        let request = format!("{request} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
        // A server that rejects the certificate may have closed the connection already.
        let _ = stream.write_all(request.as_bytes()).await;
        stream
    };
    let mut waiting = Box::pin(response(send(Some("operator"), "PUT /v2/keys/k?value=v").await));
    let mut grpc = Box::pin(connect(&[Alpn::H2], Some("operator")));
    let pages = async {
        let early = response(send(Some("operator"), "GET /status/").await).await;
        assert!(early.starts_with("HTTP/1.1 503") && early.contains("does not serve"), "{early}");
        assert_eq!(
            response(send(None, "GET /status/").await).await,
            "",
            "mTLS applies to the page too"
        );
    };
    tokio::select! {
        biased;
        _ = &mut grpc => panic!("the handshake of a gRPC client must wait"),
        () = pages => {}
    }
    assert_eq!((&mut waiting).now_or_never(), None, "neither answered nor closed");
    drop(grpc);

    cluster.members[1].start();
    let response = waiting.await;
    assert!(response.contains("x-etcd-cluster-id"), "{response}");
    eventually("the certificate's name in the audit log", async || {
        let text = std::fs::read_to_string(&audit_log).unwrap();
        text.contains(r#""certificate":"operator""#).then_some(())
    })
    .await;
    connect(&[Alpn::H2], Some("operator")).await.unwrap();
}

/// All that arrives before the connection is closed or fails.
async fn response(mut stream: impl AsyncRead + Unpin) -> String {
    let mut response = String::new();
    let _ = stream.read_to_string(&mut response).await;
    response
}

/// Checks the parsed DOM, because a browser drops malformed markup.
async fn a_browser_shows_the_status_page(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    put(&cluster, "a", "1").await;
    let url = format!("http://{}/status/", cluster.members[0].client_address());
    let browser = browser().unwrap();
    let profile = cluster.directory().join("browser");
    let shown = tokio::task::spawn_blocking(move || dump(&browser, &profile, &url)).await.unwrap();
    assert!(
        shown.contains("<h2>Healthy, with warnings</h2>") && shown.contains("aria-label=\"Writes"),
        "{shown}"
    );
}

/// The DOM after the browser has loaded the page.
fn dump(browser: &Path, profile: &Path, url: &str) -> String {
    let output = Command::new("timeout")
        .arg(BROWSER_S_MAX)
        .arg(browser)
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"])
        .arg(format!("--user-data-dir={}", profile.display()))
        .args(["--dump-dom", url])
        .output()
        .unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn browser() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let files = std::env::split_paths(&path)
        .flat_map(|folder| BROWSERS.map(|name| folder.join(name)))
        .collect::<Vec<_>>();
    files.into_iter().find(|file| file.is_file())
}
