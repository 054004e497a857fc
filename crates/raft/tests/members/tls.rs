//! Peer TLS: which certificates and addresses are accepted, and which are rejected.

use std::path::PathBuf;

use crate::common::{
    Member, Plan, answered, config, get, leader, listeners, publish, put, settled, start_with,
    until,
};
use quorate_raft::{Config, PeerListener};
use tempfile::TempDir;
use tls::make::{Authority, Request, Usage, Validity};
use tls::{AcceptPolicy, Client, ClientAuth, ClientFiles, Policy, Server, ServerFiles};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A directory with certificates from one CA.
struct Issued {
    directory: TempDir,
    authority: Authority,
}

impl Issued {
    /// Issues certificates with `names` as SANs.
    fn new(names: &[&str]) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let now = 1_790_000_000.max(now());
        let authority = Authority::new("test", Validity::days(now, 30)).expect("a CA");
        let issued = Self { directory, authority };
        issued.issue(names, Validity::days(now, 30));
        issued
    }

    /// Writes the files, with a new certificate.
    fn issue(&self, names: &[&str], validity: Validity) {
        let sans = names.iter().map(|name| (*name).to_owned()).collect();
        let request = Request { common_name: "m".to_owned(), sans, usage: Usage::Both, validity };
        let pair = self.authority.issue(&request).expect("a certificate");
        for (name, text) in [
            ("ca.pem", self.authority.cert_pem()),
            ("cert.pem", &pair.cert_pem),
            ("key.pem", &pair.key_pem),
        ] {
            std::fs::write(self.file(name), text).expect("writable");
        }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn server(&self) -> Server {
        let files = ServerFiles {
            cert: self.file("cert.pem"),
            key: self.file("key.pem"),
            client_ca: Some(self.file("ca.pem")),
            crl: None,
            client_auth: ClientAuth::Required,
        };
        Server::open(files, Policy::default()).expect("good files")
    }

    fn client(&self) -> Client {
        let files = ClientFiles {
            ca: Some(self.file("ca.pem")),
            cert_and_key: Some((self.file("cert.pem"), self.file("key.pem"))),
            ..ClientFiles::default()
        };
        Client::open(files, Policy::default()).expect("good files")
    }

    /// The same member with TLS.
    fn secure(&self, config: Config, takes_plain: bool) -> Config {
        let door = |listener: PeerListener| PeerListener {
            door: AcceptPolicy::tls(self.server(), takes_plain),
            origin_check: Some(|_| Box::pin(async { Vec::new() })),
            ..listener
        };
        let peer_listeners = config.peer_listeners.into_iter().map(door).collect();
        Config { peer_listeners, peer_tls: Some(self.client()), ..config }
    }
}

fn now() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    i64::try_from(since.expect("after 1970").as_secs()).expect("the time fits")
}

fn secure_url(url: &str) -> String {
    url.replacen("http://", "https://", 1)
}

/// The plan and sockets for `count` initial members with https URLs.
async fn secure_plan(count: usize) -> (Plan, Vec<(TcpListener, String)>) {
    let sockets: Vec<_> = listeners(count)
        .await
        .into_iter()
        .map(|(listener, url)| (listener, secure_url(&url)))
        .collect();
    let initial_members = sockets.iter().enumerate();
    let initial_members =
        initial_members.map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]));
    let (snapshot_count, catchup) = (100_000, 100_000);
    (
        Plan { initial_members: initial_members.collect(), join: false, snapshot_count, catchup },
        sockets,
    )
}

async fn start_secure(plan: &Plan, issued: &Issued, at: (TcpListener, String)) -> Member {
    let (listener, url) = at;
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = issued.secure(config(plan, directory.path(), listener, &url), false);
    start_with(config, directory, url).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tls_cluster_bootstraps_and_admits_a_new_member() {
    let issued = Issued::new(&["127.0.0.1"]);
    let (plan, sockets) = secure_plan(3).await;
    let mut members = Vec::new();
    for at in sockets {
        members.push(start_secure(&plan, &issued, at).await);
    }
    for (number, member) in members.iter().enumerate() {
        put(&member.node, &format!("k{number}"), "v").await;
        publish(&member.node, &format!("m{number}")).await;
    }
    assert_eq!(get(&members[0].node, "k2").await.as_deref(), Some("v"));

    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let url = secure_url(&url);
    let directory = tempfile::tempdir().expect("a temporary directory");
    let seeds: Vec<String> = members.iter().map(|member| member.url.clone()).collect();
    let config = crate::common::joining(directory.path(), listener, &url, "late", &seeds);
    let config = issued.secure(config, false);
    let late = crate::common::join_and_start(config, "late", directory, url).await;
    publish(&late.node, "late").await;
    settled(&members[0].node, 4).await;
    assert_eq!(get(&late.node, "k0").await.as_deref(), Some("v"));
    for member in members.iter().chain([&late]) {
        member.node.shutdown().await;
    }
}

/// Regression: a new leader needed new connections, so the first election after the expiry ended all writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_connections_carry_a_change_of_leader_after_certificates_expire() {
    for expired_count in [3, 1] {
        let issued = Issued::new(&["127.0.0.1"]);
        let (members, ends) = connected_cluster(&issued).await;
        let reload = |validity| {
            issued.issue(&["127.0.0.1"], validity);
            for (server, client) in &ends[..expired_count] {
                server.reload().expect("good files");
                client.reload().expect("good files");
            }
        };
        reload(Validity { not_before: now() - 20, not_after: now() - 10 });
        let address = members[0].url.trim_start_matches("https://");
        let stream = TcpStream::connect(address).await.expect("listening");
        let handshake = issued.client().connect("127.0.0.1", stream).await;
        assert!(handshake.is_err_and(|error| error.is_expired()));
        for next in [1, 2, 0] {
            let target = members[next].node.member_id();
            let transfer = async || members[leader(&members).await].node.move_leader(target).await;
            answered(transfer).await.expect("the target is up to date");
            write_through_each(&members).await;
        }

        let opened = || -> u64 {
            let peers = members[0].node.peer_stats();
            peers.iter().map(|peer| peer.connections + peer.disconnections).sum()
        };
        let opened_before = opened();
        reload(Validity::days(now(), 30));
        until("the shared connections are replaced", || opened() > opened_before).await;
        write_through_each(&members).await;
        for member in &members {
            member.node.shutdown().await;
        }
    }
}

/// Three members that have all exchanged echoes, and the TLS server and client of each.
async fn connected_cluster(issued: &Issued) -> (Vec<Member>, Vec<(Server, Client)>) {
    let (plan, sockets) = secure_plan(3).await;
    let (mut members, mut ends) = (Vec::new(), Vec::new());
    for (listener, url) in sockets {
        let (server, client) = (issued.server(), issued.client());
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut config = config(&plan, directory.path(), listener, &url);
        config.peer_listeners[0].door = AcceptPolicy::tls(server.clone(), false);
        config.peer_tls = Some(client.clone());
        members.push(start_with(config, directory, url).await);
        ends.push((server, client));
    }
    write_through_each(&members).await;
    for member in &members {
        let ids = members.iter().map(|peer| peer.node.member_id());
        for peer in ids.filter(|id| *id != member.node.member_id()) {
            until("an echo", || member.node.peer_condition(peer).is_some()).await;
        }
    }
    (members, ends)
}

async fn write_through_each(members: &[Member]) {
    for member in members {
        put(&member.node, "k", &member.url).await;
        assert_eq!(get(&member.node, "k").await.as_ref(), Some(&member.url));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_another_ca_is_rejected() {
    let (issued, foreign) = (Issued::new(&["127.0.0.1"]), Issued::new(&["127.0.0.1"]));
    let (plan, mut sockets) = secure_plan(3).await;
    let stranger = start_secure(&plan, &foreign, sockets.pop().expect("three")).await;
    let mut members = Vec::new();
    for at in sockets {
        members.push(start_secure(&plan, &issued, at).await);
    }
    put(&members[0].node, "k", "v").await;
    assert_eq!(get(&members[1].node, "k").await.as_deref(), Some("v"));
    assert_eq!(stranger.node.status().leader, None);
    for member in members.iter().chain([&stranger]) {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_for_another_address_is_rejected() {
    let (issued, moved) = (Issued::new(&["127.0.0.1"]), Issued::new(&["10.9.8.7"]));
    // Both use the same CA, so only the address is wrong.
    let lone = Issued::new(&[]);
    for (name, from) in [("cert.pem", &issued), ("key.pem", &issued), ("ca.pem", &moved)] {
        std::fs::copy(from.file(name), lone.file(name)).expect("copied");
    }
    let (plan, mut sockets) = secure_plan(1).await;
    let (listener, url) = sockets.pop().expect("one socket");
    let address = listener.local_addr().expect("bound");
    let member = start_secure(&plan, &lone, (listener, url)).await;
    put(&member.node, "k", "v").await;

    let files = ClientFiles {
        ca: Some(issued.file("ca.pem")),
        cert_and_key: Some((moved.file("cert.pem"), moved.file("key.pem"))),
        ..ClientFiles::default()
    };
    let client = Client::open(files, Policy::default()).expect("good files");
    let stream = TcpStream::connect(address).await.expect("listening");
    let mut stream = client.connect("127.0.0.1", stream).await.expect("a good chain");
    let _ = stream.write_all(b"GET /members HTTP/1.1\r\n\r\n").await;
    let mut page = Vec::new();
    // Whether the connection closes cleanly or is reset, it returns no data.
    let _ = stream.read_to_end(&mut page).await;
    assert_eq!(String::from_utf8_lossy(&page), "");
    member.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plaintext_is_rejected_unless_both_modes_are_accepted() {
    let issued = Issued::new(&["127.0.0.1"]);
    for (takes_plain, answer) in [(false, "HTTP/1.0 400 "), (true, "HTTP/1.1 200 ")] {
        let (plan, mut sockets) = secure_plan(1).await;
        let (listener, url) = sockets.pop().expect("one socket");
        let address = listener.local_addr().expect("bound");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = config(&plan, directory.path(), listener, &url);
        let config = issued.secure(config, takes_plain);
        let door = config.peer_listeners[0].door.clone();
        let member = start_with(config, directory, url).await;
        let mut stream = TcpStream::connect(address).await.expect("listening");
        stream.write_all(b"GET /members HTTP/1.1\r\n\r\n").await.expect("sent");
        let mut page = String::new();
        stream.read_to_string(&mut page).await.expect("an answer");
        assert!(page.starts_with(answer), "{page}");
        // The member counts a rejection only after it has sent its response.
        until("every refusal is counted", || door.refused() == u64::from(!takes_plain)).await;
        member.node.shutdown().await;
    }
}

/// Migrates from plaintext to TLS one member at a time by changing only the URLs. Every member accepts both.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plaintext_cluster_migrates_to_tls_by_changing_urls() {
    let issued = Issued::new(&["127.0.0.1"]);
    let sockets = listeners(3).await;
    let initial_members = sockets.iter().enumerate();
    let initial_members =
        initial_members.map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]));
    let (snapshot_count, catchup) = (100_000, 100_000);
    let plan =
        Plan { initial_members: initial_members.collect(), join: false, snapshot_count, catchup };
    let mut members = Vec::new();
    for (listener, url) in sockets {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = issued.secure(config(&plan, directory.path(), listener, &url), true);
        members.push(start_with(config, directory, url).await);
    }
    for (number, member) in members.iter().enumerate() {
        publish(&member.node, &format!("m{number}")).await;
    }
    for member in &members {
        let url = secure_url(&member.url);
        let id = member.node.member_id();
        let update = async || members[0].node.member_update(id, vec![url.clone()]).await;
        answered(update).await.expect("a quorum");
        put(&member.node, &url, "v").await;
    }
    for member in &members {
        until("every address is https", || {
            let urls = member.node.members().into_iter().flat_map(|info| info.peer_urls);
            urls.into_iter().all(|url| url.starts_with("https://"))
        })
        .await;
    }
    for member in &members {
        member.node.shutdown().await;
    }
}
