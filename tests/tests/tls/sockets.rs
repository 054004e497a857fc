//! `unixs://`: TLS over a unix socket, with the same certificates and refusals as at a port.

use std::time::Duration;

use hyper_util::rt::TokioIo;
use quorate_tests::{
    Client, Cluster, ClusterConfig, Member, Port, Server, Suite, cases, etcdctl, pb,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tonic::transport::Endpoint;

use crate::tls::etcdctl::{identity, run_in};
use crate::tls::secure::{certificates, issue_all};
use crate::tls::site::{CertificateDir, authority};

pub fn add(suite: &mut Suite) {
    let skip = etcdctl().is_none().then(|| "there is no etcdctl".to_owned());
    cases!(suite.on_ours(None), unix_socket_with_tls_requires_a_client_certificate);
    if skip.is_none() {
        cases!(suite.on_each(), etcdctl_connects_over_a_unix_socket_with_tls);
    } else {
        cases!(suite.on_ours(skip), etcdctl_connects_over_a_unix_socket_with_tls);
    }
}

/// Prepares a member that also listens on `url`, with new certificates.
fn prepare(server: &Server, url: &str) -> (CertificateDir, Cluster) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let mut cluster = Cluster::prepare(server, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let urls = format!("--listen-client-urls={},{url}", member.client_url());
    let flags = certificates(&site, member.name());
    // The peer port stays plaintext.
    let flags = flags.into_iter().filter(|flag| !flag.starts_with("--peer-"));
    member.flags_mut().extra.extend(flags.chain([urls]));
    (site, cluster)
}

async fn unix_socket_with_tls_requires_a_client_certificate(server: Server) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("q.sock");
    let (site, mut cluster) = prepare(&server, &format!("unixs://{}", path.display()));
    let member = &mut cluster.members[0];
    member.start();
    member.ready().await;

    let tls = site.client(Some("client"), "trust.pem");
    let connector = {
        let path = path.clone();
        tower::service_fn(move |_: http::Uri| {
            let (path, tls) = (path.clone(), tls.clone());
            async move {
                let stream = UnixStream::connect(path).await?;
                let stream = tls.connect("localhost", stream).await;
                std::io::Result::Ok(TokioIo::new(stream.map_err(std::io::Error::other)?))
            }
        })
    };
    let endpoint = Endpoint::from_static("http://localhost");
    let client = Client::over(endpoint.connect_with_connector_lazy(connector));
    let put = pb::PutRequest { key: "k".into(), value: "v".into(), ..Default::default() };
    client.put(put).await.unwrap();
    let read = pb::RangeRequest { key: "k".into(), ..Default::default() };
    assert_eq!(member.client().range(read).await.unwrap().count, 1, "it is the same store");

    let nobody = site.client(None, "trust.pem");
    let stream = UnixStream::connect(&path).await.unwrap();
    // In TLS 1.3 a client learns only on its first read that a certificate was required.
    let refused = match nobody.connect("localhost", stream).await {
        Ok(mut stream) => ask(&mut stream).await.is_err(),
        Err(_) => true,
    };
    assert!(refused, "a certificate is demanded");
    let mut plain = UnixStream::connect(&path).await.unwrap();
    let told = ask(&mut plain).await.unwrap_or_default();
    assert!(!told.contains("etcdserver"), "{told}");
    ends(member).await;
    assert!(!path.exists(), "the socket file is removed on exit");
}

/// The page of `/version`.
async fn ask<S>(stream: &mut S) -> std::io::Result<String>
where
    S: AsyncReadExt + AsyncWriteExt + Unpin,
{
    let asking = async {
        stream.write_all(b"GET /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await?;
        stream.flush().await?;
        let mut page = String::new();
        stream.read_to_string(&mut page).await?;
        Ok(page)
    };
    tokio::time::timeout(Duration::from_secs(10), asking).await.expect("an answer or the end")
}

/// etcd names a socket `host:port`, relative to the working directory. With TLS, so does etcdctl.
async fn etcdctl_connects_over_a_unix_socket_with_tls(server: Server) {
    // Its number makes the name unique; nobody listens on it.
    let port = Port::claim();
    let url = format!("unixs://localhost:{}", port.number());
    let (site, mut cluster) = prepare(&server, &url);
    let directory = tempfile::tempdir().unwrap();
    let member = &mut cluster.members[0];
    member.work_in(directory.path());
    member.start();
    member.ready().await;
    assert!(directory.path().join(format!("localhost:{}", port.number())).exists());

    let run = async |name: Option<&str>, words: &[&str]| {
        let mut all = vec![format!("--endpoints={url}")];
        all.extend(match name {
            Some(name) => identity(&site, name, "trust.pem"),
            None => vec![site.flag("cacert", "trust.pem"), "--command-timeout=1s".to_owned()],
        });
        let all: Vec<&str> = all.iter().map(String::as_str).chain(words.iter().copied()).collect();
        run_in(directory.path(), &all).await
    };
    let put = run(Some("client"), &["put", "k", "v"]).await;
    assert_eq!((put.status.success(), &put.stdout[..]), (true, &b"OK\n"[..]), "{put:?}");
    let got = run(Some("client"), &["get", "k"]).await;
    assert_eq!(got.stdout, b"k\nv\n", "{got:?}");
    assert!(!run(None, &["get", "k"]).await.status.success(), "a certificate is demanded");
}

async fn ends(member: &mut Member) {
    member.terminate();
    assert!(member.exits_within(Duration::from_secs(15)).await.success());
}
