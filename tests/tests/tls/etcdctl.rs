//! etcdctl against members with TLS and unix sockets, including rejected certificates.

use std::path::Path;
use std::process::Output;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, etcdctl, eventually};
use tokio::process::Command;

use crate::tls::secure::{cluster, is_accepted, issue_all};
use crate::tls::site::{CertificateDir, authority};

pub fn add(suite: &mut Suite) {
    let skip = etcdctl().is_none().then(|| "there is no etcdctl".to_owned());
    cases!(
        suite.on_ours(skip.clone()),
        etcdctl_uses_members_with_tls,
        clients_with_p521_keys_are_accepted,
        a_revoked_client_is_refused_at_every_port,
        etcdctl_connects_over_a_unix_socket
    );
    cases!(suite.on_ours(skip), auto_tls_encrypts_both_ports);
}

/// Runs etcdctl, which must end by itself.
async fn run(words: &[&str]) -> Output {
    run_in(Path::new("."), words).await
}

/// Runs etcdctl in a directory. The last timeout among the arguments applies.
pub async fn run_in(directory: &Path, words: &[&str]) -> Output {
    let mut command = Command::new(etcdctl().unwrap());
    command.env("ETCDCTL_API", "3").arg("--command-timeout=5s").args(words).kill_on_drop(true);
    command.current_dir(directory);
    tokio::time::timeout(Duration::from_secs(30), command.output()).await.unwrap().unwrap()
}

async fn succeeds(words: &[&str]) -> String {
    let output = run(words).await;
    assert!(output.status.success(), "{words:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The flags of a client that presents `<name>.pem`.
pub fn identity(site: &CertificateDir, name: &str, trust: &str) -> Vec<String> {
    vec![
        site.flag("cacert", trust),
        site.flag("cert", &format!("{name}.pem")),
        site.flag("key", &format!("{name}.key")),
    ]
}

async fn etcdctl_uses_members_with_tls(server: Server) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let foreign = authority("foreign");
    site.write("foreign-ca.pem", foreign.cert_pem());
    site.issue(&foreign, "stranger", 30);
    let cluster = cluster(&server, &site, 3, &[]).await;
    let urls: Vec<String> =
        cluster.members.iter().map(|m| format!("https://{}", m.client_address())).collect();
    let endpoints = format!("--endpoints={}", urls.join(","));
    let known = identity(&site, "client", "trust.pem");
    let known: Vec<&str> = known.iter().map(String::as_str).chain([endpoints.as_str()]).collect();
    assert_eq!(succeeds(&[&known[..], &["put", "k", "v"]].concat()).await, "OK\n");
    assert_eq!(succeeds(&[&known[..], &["get", "k"]].concat()).await, "k\nv\n");
    let status = succeeds(&[&known[..], &["endpoint", "status"]].concat()).await;
    assert_eq!(status.lines().count(), 3, "{status}");
    let members = succeeds(&[&known[..], &["member", "list"]].concat()).await;
    assert_eq!(members.matches("https://").count(), 6, "{members}");

    let nobody = [site.flag("cacert", "trust.pem"), endpoints.clone()];
    let nobody: Vec<&str> = nobody.iter().map(String::as_str).collect();
    assert!(!run(&[&nobody[..], &["get", "k"]].concat()).await.status.success());
    let stranger = identity(&site, "stranger", "trust.pem");
    let stranger: Vec<&str> = stranger.iter().map(String::as_str).chain([&endpoints[..]]).collect();
    assert!(!run(&[&stranger[..], &["get", "k"]].concat()).await.status.success());
    eventually("the rejected connection is logged", async || {
        let log: String = cluster.members.iter().map(quorate_tests::Member::log).collect();
        let line = log.lines().find(|line| line.contains("CN=stranger"))?;
        assert!(line.contains("rejected a connection"), "{line}");
        assert!(
            line.contains("127.0.0.1:") && line.contains("not signed by a trusted CA"),
            "{line}"
        );
        Some(())
    })
    .await;
    let misled = identity(&site, "client", "foreign-ca.pem");
    let misled: Vec<&str> = misled.iter().map(String::as_str).chain([&endpoints[..]]).collect();
    assert!(!run(&[&misled[..], &["get", "k"]].concat()).await.status.success());
}

/// etcd's `--auto-tls` generates P-521 keys. The signature that a client makes with such a key depends on the TLS
/// version.
async fn clients_with_p521_keys_are_accepted(server: Server) {
    let site = CertificateDir::new();
    let own = authority("only");
    issue_all(&site, &own);
    let folder =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/tls/tests/tls/made_by_openssl");
    let made = |name: &str| std::fs::read_to_string(folder.join(name)).unwrap();
    site.write("ca.pem", &(own.cert_pem().to_owned() + &made("authority-p521.pem")));
    site.write("theirs.pem", &made("by-p521-p521.pem"));
    site.write("theirs.key", &made("by-p521-p521.key"));
    let identity = identity(&site, "theirs", "trust.pem");
    for newest in ["TLS1.2", "TLS1.3"] {
        let cluster = cluster(&server, &site, 1, &[format!("--tls-max-version={newest}")]).await;
        let endpoint = format!("--endpoints=https://{}", cluster.members[0].client_address());
        let words: Vec<&str> = identity.iter().map(String::as_str).chain([&endpoint[..]]).collect();
        succeeds(&[&words[..], &["get", "k"]].concat()).await;
    }
}

async fn a_revoked_client_is_refused_at_every_port(server: Server) {
    let site = CertificateDir::new();
    let authority = authority("only");
    issue_all(&site, &authority);
    site.issue(&authority, "thief", 30);
    site.issue(&authority, "other", 30);
    site.revoke(&authority, "other", "revoked.pem");
    let ports = [quorate_tests::Port::claim(), quorate_tests::Port::claim()];
    let extra = [
        site.flag("client-crl-file", "revoked.pem"),
        site.flag("peer-crl-file", "revoked.pem"),
        format!("--listen-client-http-urls=https://{}", ports[0].address()),
        format!("--listen-metrics-urls=https://{}", ports[1].address()),
    ];
    let cluster = cluster(&server, &site, 1, &extra).await;
    let member = &cluster.members[0];
    let (thief, client) =
        (site.client(Some("thief"), "trust.pem"), site.client(Some("client"), "trust.pem"));
    let (http, metrics) = (ports[0].address(), ports[1].address());
    assert!(is_accepted(&http, &thief).await);
    // That port now serves only gRPC.
    assert!(!is_accepted(&member.client_address(), &thief).await);

    site.revoke(&authority, "thief", "revoked.pem");
    eventually("the revoked certificate is rejected", async || {
        (!is_accepted(&http, &thief).await).then_some(())
    })
    .await;
    assert!(is_accepted(&http, &client).await, "other certificates are still accepted");
    let handshake = async |address: &str, tls: &tls::Client| {
        let page = crate::tls::secure::page(address, tls, "/health").await;
        page.map_err(|error| error.to_string())
    };
    for address in [&http, &metrics, &member.peer_address(), &member.client_address()] {
        let refused = handshake(address, &thief).await;
        assert!(refused.is_err() || refused.as_deref() == Ok(""), "{address}: {refused:?}");
    }
    let words = identity(&site, "thief", "trust.pem");
    let endpoint = format!("--endpoints=https://{}", member.client_address());
    let words: Vec<&str> = words.iter().map(String::as_str).chain([&endpoint[..]]).collect();
    assert!(!run(&[&words[..], &["get", "k"]].concat()).await.status.success());
}

async fn etcdctl_connects_over_a_unix_socket(server: Server) {
    let site = CertificateDir::new();
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let path = site.path("q.sock");
    let url = format!("unix://{}", path.display());
    let urls = format!("--listen-client-urls={},{url}", member.client_url());
    member.flags_mut().extra.push(urls);
    member.start();
    member.ready().await;
    let endpoint = format!("--endpoints={url}");
    assert_eq!(succeeds(&[&endpoint, "put", "k", "v"]).await, "OK\n");
    assert_eq!(succeeds(&[&endpoint, "get", "k"]).await, "k\nv\n");
    // A killed process leaves its socket file; the next process replaces it.
    member.kill();
    assert!(path.exists());
    member.start();
    member.ready().await;
    assert_eq!(succeeds(&[&endpoint, "get", "k"]).await, "k\nv\n");

    let mut second = Cluster::prepare(&server, ClusterConfig::of(1));
    let urls = format!("--listen-client-urls={url}");
    second.members[0].flags_mut().extra.push(urls);
    second.members[0].start();
    assert!(!second.members[0].exits_within(Duration::from_secs(15)).await.success());
    let log = second.members[0].log();
    assert!(log.contains("another process listens there: stop it or choose another"), "{log}");

    member.terminate();
    assert!(member.exits_within(Duration::from_secs(15)).await.success());
    assert!(!path.exists(), "the socket file is removed on exit");
}

async fn auto_tls_encrypts_both_ports(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let told = cluster.members[0].flags_mut().initial_cluster.replace("http://", "https://");
    for member in &mut cluster.members {
        let flags = crate::tls::secure::ways(member, crate::tls::secure::ListenMode::Tls);
        member.flags_mut().initial_cluster.clone_from(&told);
        member.flags_mut().extra.extend(flags);
        member.flags_mut().extra.extend(["--auto-tls".to_owned(), "--peer-auto-tls".to_owned()]);
        member.start();
    }
    let made = |member: &quorate_tests::Member| member.data_dir().join("fixtures/client/cert.pem");
    for member in &cluster.members {
        let endpoint = format!("--endpoints=https://{}", member.client_address());
        let words = [
            &endpoint,
            "--insecure-transport=false",
            "--insecure-skip-tls-verify",
            "put",
            "k",
            "v",
        ];
        eventually("a write over TLS", async || run(&words).await.status.success().then_some(()))
            .await;
        assert!(made(member).exists());
    }
    let first = std::fs::read(made(&cluster.members[0])).unwrap();
    let member = &mut cluster.members[0];
    member.kill();
    member.start();
    let endpoint = format!("--endpoints=https://{}", member.client_address());
    let words = [&endpoint, "--insecure-transport=false", "--insecure-skip-tls-verify", "get", "k"];
    eventually("a read after a restart", async || run(&words).await.status.success().then_some(()))
        .await;
    assert_eq!(
        std::fs::read(made(&cluster.members[0])).unwrap(),
        first,
        "the generated certificate is reused"
    );
}
