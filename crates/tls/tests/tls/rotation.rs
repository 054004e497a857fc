//! Replacing files at run time: open connections stay open, and new connections use the new files.

use std::fs;
use std::time::{Duration, Instant, SystemTime};

use tls::make::Usage;
use tls::{
    Client, ClientAuth, ClientFiles, ExpiryStage, HandshakeError, Policy, RELOAD_INTERVAL,
    Reloaded, Reloader, Server, ServerFiles, Side,
};

use crate::refusals::revocations;
use crate::site::{Site, authority, joined, now, pair, refusal, shake, talk};

/// The timeout for every awaited condition.
const DEADLINE: Duration = Duration::from_secs(30);

#[tokio::test]
async fn a_replaced_leaf_serves_the_next_handshakes_and_open_connections_stay() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    let (mut accepted, mut connected) = joined(&server, &client).await;
    assert_eq!(server.reload(), Ok(Reloaded::Unchanged));
    let next = pair(&site.authority, "next", Usage::Client);
    site.install("client", &next);
    assert_eq!(client.reload(), Ok(Reloaded::Changed));
    assert_eq!(client.clone().reload(), Ok(Reloaded::Unchanged), "clones share what is loaded");
    let peer = joined(&server, &client).await.0.peer.unwrap();
    assert_eq!(peer.common_name.as_deref(), Some("next"));
    talk(&mut accepted, &mut connected).await;
}

/// A reload must not report success while loading only the old CA.
#[tokio::test]
async fn appended_ca_is_trusted_and_a_damaged_one_changes_nothing() {
    let site = Site::new();
    let (server, new) = (site.server(), authority("second"));
    let old = site.authority.cert_pem().trim_end().to_owned();
    let files = site.client_files();
    site.write("trust.pem", &old);
    let files = ClientFiles { ca: Some(site.path("trust.pem")), ..files };
    let client = Client::open(files, Policy::default()).unwrap();
    site.write("ca.pem", format!("{old}{}", new.cert_pem()));
    assert_eq!(server.reload(), Ok(Reloaded::Changed));
    joined(&server, &client).await;
    site.install("client", &pair(&new, "client", Usage::Client));
    client.reload().unwrap();
    joined(&server, &client).await;
    site.write("ca.pem", format!("{old}\n{}", &new.cert_pem()[1..]));
    let why = server.reload().unwrap_err().to_string();
    let line = old.lines().count() + 1;
    assert!(why.contains(&format!("ca.pem: line {line}: damaged PEM")), "{why}");
    joined(&server, &client).await;
}

/// Trusts the old CA, then both, then only the new one, on both sides.
#[tokio::test]
async fn ca_is_rotated_without_a_failed_handshake() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    let (mut accepted, mut connected) = joined(&server, &client).await;
    let old_leaf = client.expiry();
    let new = authority("second");
    let reload = || async {
        server.reload().unwrap();
        client.reload().unwrap();
        joined(&server, &client).await
    };
    site.write("ca.pem", format!("{}{}", site.authority.cert_pem(), new.cert_pem()));
    reload().await;
    site.install("server", &pair(&new, "server", Usage::Server));
    reload().await;
    site.install("client", &pair(&new, "client", Usage::Client));
    reload().await;
    site.write("ca.pem", new.cert_pem());
    reload().await;
    talk(&mut accepted, &mut connected).await;
    assert!(client.expiry().ca >= old_leaf.ca);
    site.install("client", &pair(&site.authority, "late", Usage::Client));
    client.reload().unwrap();
    let why = refusal(&server, &client).await;
    assert!(why.contains("not signed by a trusted CA"), "{why}");
}

#[tokio::test]
async fn a_revocation_holds_from_the_next_handshake_on() {
    let site = Site::new();
    let crl = Some(site.write("gone.crl", revocations(&site, "server").pem().unwrap()));
    let files = ServerFiles { crl, ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let client = site.client();
    let (mut accepted, mut connected) = joined(&server, &client).await;
    site.write("gone.crl", revocations(&site, "client").pem().unwrap());
    assert_eq!(server.reload(), Ok(Reloaded::Changed));
    assert!(refusal(&server, &client).await.contains("revoked"));
    talk(&mut accepted, &mut connected).await;
}

#[tokio::test]
async fn invalid_file_keeps_the_loaded_certificates() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    let whole = fs::read(site.path("server.pem")).unwrap();
    let other = pair(&site.authority, "server", Usage::Server);
    for content in [&whole[..whole.len() / 2], b"", b"hello", other.cert_pem.as_bytes()] {
        site.write("server.pem", content);
        server.reload().unwrap_err();
        joined(&server, &client).await;
    }
    site.write("server.key", &other.key_pem);
    assert_eq!(server.reload(), Ok(Reloaded::Changed), "the other half of the pair has come");
    fs::remove_file(site.path("ca.pem")).unwrap();
    server.reload().unwrap_err();
    client.reload().unwrap_err();
    joined(&server, &client).await;
    site.install("client", &pair(&authority("other"), "client", Usage::Client));
    let stranger = ClientFiles { ca: None, skip_verify: true, ..site.client_files() };
    let stranger = Client::open(stranger, Policy::default()).unwrap();
    let why = shake(&server, &stranger).await.0.unwrap_err();
    assert!(
        matches!(why, HandshakeError::Certificate { .. }),
        "new connections are still rejected: {why}"
    );
}

#[tokio::test]
async fn reloader_picks_up_replaced_files() {
    let site = Site::new();
    let server = site.server();
    let client = site.client();
    let sides = vec![Side::Server(server.clone()), Side::Client(client.clone())];
    let reloader = Reloader::start(sides, Duration::from_millis(10)).unwrap();
    let until = async |is_so: &dyn Fn() -> bool| {
        let start = Instant::now();
        while !is_so() {
            assert!(start.elapsed() < DEADLINE, "{:?}", reloader.problems());
            tokio::task::yield_now().await;
        }
    };
    let before = server.expiry();
    site.write("server.key", "");
    until(&|| reloader.problems().len() == 1).await;
    let why = reloader.problems()[0].to_string();
    assert!(why.contains("server.key: the file is empty"), "{why}");
    assert_eq!(server.expiry(), before);
    let longer = tls::make::Validity::days(now(), 20);
    let longer = crate::site::pair_valid(&site.authority, "server", Usage::Server, longer);
    site.install("server", &longer);
    until(&|| server.expiry() != before).await;
    until(&|| reloader.problems().is_empty()).await;
    joined(&server, &client).await;
}

#[tokio::test]
async fn reloader_polls_on_request() {
    let site = Site::new();
    let server = site.server();
    let before = server.expiry();
    let hour = Duration::from_secs(3600);
    site.write("server.key", "");
    let reloader = Reloader::start(vec![Side::Server(server.clone())], hour).unwrap();
    let start = Instant::now();
    let wait = || {
        assert!(start.elapsed() < DEADLINE, "{:?}", reloader.problems());
        tokio::task::yield_now()
    };
    // Wait for the initial poll to finish; the next one is an hour away.
    while reloader.problems().is_empty() {
        wait().await;
    }
    let longer = tls::make::Validity::days(now(), 20);
    let longer = crate::site::pair_valid(&site.authority, "server", Usage::Server, longer);
    site.install("server", &longer);
    reloader.poll_now();
    while !reloader.problems().is_empty() {
        wait().await;
    }
    assert_ne!(server.expiry(), before);
    assert_eq!(RELOAD_INTERVAL.as_secs(), 5);
}

#[test]
fn expiry_reports_the_leaf_and_the_earliest_ca() {
    let site = Site::new();
    let soon = tls::make::Validity::days(now(), 3);
    let soon = tls::make::Authority::new("soon", soon).unwrap();
    let day = tls::make::Validity::days(now(), 1);
    let leaf = crate::site::pair_valid(&soon, "leaf", tls::make::Usage::Client, day).cert_pem;
    site.write("ca.pem", format!("{}{}{leaf}", site.authority.cert_pem(), soon.cert_pem()));
    let ends = tls::make::inspect(soon.cert_pem()).unwrap().not_after;
    let expiry = site.server().expiry();
    assert_eq!(expiry.ca, Some(ends));
    assert_eq!(expiry.soonest(), Some(ends));
    assert_eq!(expiry.standing(now()), ExpiryStage::Week);
    assert_eq!(expiry.standing(ends + 1), ExpiryStage::Expired);
    assert_eq!(expiry.standing(ends - 8 * 24 * 3600), ExpiryStage::Month);
    assert_eq!(expiry.standing(ends - 31 * 24 * 3600), ExpiryStage::Fine);
    let files = ServerFiles { client_auth: ClientAuth::None, ..site.server_files() };
    assert_eq!(Server::open(files, Policy::default()).unwrap().expiry().ca, None);
    let nothing = ClientFiles { skip_verify: true, ..ClientFiles::default() };
    let nothing = Client::open(nothing, Policy::default()).unwrap().expiry();
    assert_eq!(nothing.standing(i64::MAX), ExpiryStage::Fine);
}

/// After replacing a file, a caller can use the time of the last poll to confirm that the file is loaded.
#[tokio::test]
async fn files_written_before_the_last_poll_are_in_use() {
    let site = Site::new();
    let server = site.server();
    let before = server.expiry();
    let reloader = Reloader::start(vec![Side::Server(server.clone())], RELOAD_INTERVAL).unwrap();
    let longer = tls::make::Validity::days(now(), 20);
    let longer = crate::site::pair_valid(&site.authority, "server", Usage::Server, longer);
    site.install("server", &longer);
    let written = SystemTime::now();
    reloader.poll_now();
    let start = Instant::now();
    while reloader.polled_at() <= Some(written) {
        assert!(start.elapsed() < DEADLINE, "{:?}", reloader.problems());
        tokio::task::yield_now().await;
    }
    assert_ne!(server.expiry(), before);
}
