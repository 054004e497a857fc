//! Members that speak TLS, and connections to them.

use std::io;
use std::time::Duration;

use http::Uri;
use hyper_util::rt::TokioIo;
use quorate_tests::{
    Client, Cluster, ClusterConfig, Member, STABLE_ELECTION_TIMEOUT, Server, eventually, pb,
};
use tls::make::Authority;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tonic::transport::Endpoint;

use crate::tls::site::CertificateDir;

/// Timeout for an HTTP request: shorter than the member's timeout for silent clients.
const PAGE_MAX: Duration = Duration::from_secs(9);

/// Which URL schemes a member listens on and advertises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenMode {
    /// Plaintext only.
    Plain,
    /// Listens on both, advertises plaintext.
    Both,
    /// Listens on both, advertises TLS.
    BothAdvertiseTls,
    /// TLS only.
    Tls,
}

/// The listen and advertise flags for this mode, without the certificate flags.
pub fn ways(member: &Member, ways: ListenMode) -> Vec<String> {
    let (client, peer) = (member.client_address(), member.peer_address());
    let urls = |address: &str| match ways {
        ListenMode::Plain => format!("http://{address}"),
        ListenMode::Both | ListenMode::BothAdvertiseTls => {
            format!("http://{address},https://{address}")
        }
        ListenMode::Tls => format!("https://{address}"),
    };
    let scheme =
        if matches!(ways, ListenMode::Plain | ListenMode::Both) { "http" } else { "https" };
    vec![
        format!("--listen-client-urls={}", urls(&client)),
        format!("--listen-peer-urls={}", urls(&peer)),
        format!("--advertise-client-urls={scheme}://{client}"),
        format!("--initial-advertise-peer-urls={scheme}://{peer}"),
    ]
}

/// A member's mTLS flags: `<name>.pem` as certificate and `ca.pem` as CA.
pub fn certificates(site: &CertificateDir, name: &str) -> Vec<String> {
    let (cert, key) = (format!("{name}.pem"), format!("{name}.key"));
    vec![
        site.flag("cert-file", &cert),
        site.flag("key-file", &key),
        site.flag("trusted-ca-file", "ca.pem"),
        site.flag("peer-cert-file", &cert),
        site.flag("peer-key-file", &key),
        site.flag("peer-trusted-ca-file", "ca.pem"),
        "--client-cert-auth".to_owned(),
        "--peer-client-cert-auth".to_owned(),
    ]
}

/// Issues what a cluster of three and its clients need: `ca.pem`, `m1` to `m3`, `client`.
pub fn issue_all(site: &CertificateDir, authority: &Authority) {
    site.write("ca.pem", authority.cert_pem());
    site.write("trust.pem", authority.cert_pem());
    for name in ["m1", "m2", "m3", "client"] {
        site.issue(authority, name, 30);
    }
}

/// Starts a TLS-only cluster whose first member becomes and stays leader.
pub async fn cluster(
    server: &Server,
    site: &CertificateDir,
    members: usize,
    extra: &[String],
) -> Cluster {
    let mut cluster = Cluster::prepare(server, ClusterConfig::of(members));
    let told = cluster.members[0].flags_mut().initial_cluster.replace("http://", "https://");
    cluster.prefer_first_as_leader(STABLE_ELECTION_TIMEOUT);
    for member in &mut cluster.members {
        let (name, flags) = (member.name().to_owned(), ways(member, ListenMode::Tls));
        member.flags_mut().initial_cluster.clone_from(&told);
        member.flags_mut().extra.extend(flags);
        member.flags_mut().extra.extend(certificates(site, &name));
        member.flags_mut().extra.extend(extra.iter().cloned());
        member.start();
    }
    let tls = site.client(Some("client"), "trust.pem");
    for member in &mut cluster.members {
        serves(&client(&member.client_address(), &tls)).await;
    }
    cluster
}

/// A gRPC client over TLS; connects on first use.
pub fn client(address: &str, tls: &tls::Client) -> Client {
    let tls = tls.clone();
    let connector = tower::service_fn(move |uri: Uri| {
        let tls = tls.clone();
        async move {
            let address = uri.authority().ok_or(io::ErrorKind::InvalidInput)?.to_string();
            let stream = TcpStream::connect(&address).await?;
            let stream = tls.connect("127.0.0.1", stream).await.map_err(io::Error::other)?;
            io::Result::Ok(TokioIo::new(stream))
        }
    });
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    Client::over(endpoint.connect_with_connector_lazy(connector))
}

/// Waits until a linearizable read succeeds.
pub async fn serves(client: &Client) {
    let client = client.with_timeout(Duration::from_secs(2));
    let read = || pb::RangeRequest { key: "ready".into(), ..Default::default() };
    eventually("the member serves over TLS", async || client.range(read()).await.ok()).await;
}

/// Whether a client with these TLS settings gets a response.
pub async fn is_accepted(address: &str, tls: &tls::Client) -> bool {
    page(address, tls, "/version").await.is_ok_and(|page| page.contains("etcdserver"))
}

/// A page over TLS.
pub async fn page(address: &str, tls: &tls::Client, path: &str) -> io::Result<String> {
    let asking = async {
        let stream = TcpStream::connect(address).await?;
        let tls = tls.connect("127.0.0.1", stream).await;
        let mut stream = tls.map_err(io::Error::other)?;
        let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let mut page = String::new();
        stream.read_to_string(&mut page).await?;
        Ok(page)
    };
    tokio::time::timeout(PAGE_MAX, asking).await.unwrap_or(Err(io::ErrorKind::TimedOut.into()))
}
