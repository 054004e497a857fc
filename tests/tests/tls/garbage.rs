//! Connections that stay silent or send something other than TLS.

use std::time::{Duration, Instant};

use quorate_tests::{Server, Suite, cases, eventually, eventually_within};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::tls::secure::{client, cluster, is_accepted, issue_all, page, serves};
use crate::tls::site::{CertificateDir, authority};

/// More than a member's limit of pending handshakes.
const SILENT_CONNECTIONS: usize = 1_500;

/// A real client must connect before the silent connections' 10 s timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(9);

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        non_tls_connections_are_logged_and_counted,
        silent_connections_do_not_block_new_clients
    );
}

async fn non_tls_connections_are_logged_and_counted(server: Server) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let cluster = cluster(&server, &site, 1, &[]).await;
    let address = cluster.members[0].client_address();
    let tls = site.client(Some("client"), "trust.pem");
    let told = said(&address, b"GET /health HTTP/1.1\r\nhost: x\r\n\r\n").await;
    assert!(told.starts_with("HTTP/1.0 400 "), "{told}");
    for garbage in [&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..], b"\x16\x03\x01\x00\x05hello", b"\0"] {
        let told = said(&address, garbage).await;
        assert!(!told.starts_with("HTTP"), "{told}");
    }
    let page = page(&address, &tls, "/metrics").await.unwrap();
    let count = page
        .lines()
        .find_map(|line| line.strip_prefix("quorate_connections_refused_total{port=\"clients\"} "));
    assert_eq!(count, Some("4"), "{page}");
    // Four connections fail for two reasons. A repeated reason from the same address is counted but not logged.
    eventually("each reason is in the log", async || {
        let log = cluster.members[0].log();
        let lines: Vec<_> =
            log.lines().filter(|line| line.contains("rejected a connection")).collect();
        assert!(lines.len() <= 2, "{lines:?}");
        (lines.len() == 2 && lines[0].contains("not TLS")).then_some(())
    })
    .await;
}

/// Sends these bytes and returns the member's response, up to the end of the connection.
async fn said(address: &str, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(bytes).await.unwrap();
    let mut told = Vec::new();
    let reading = tokio::time::timeout(Duration::from_secs(15), stream.read_to_end(&mut told));
    // A reset also counts as closing.
    let _ = reading.await.expect("the member closes the connection");
    String::from_utf8_lossy(&told).into_owned()
}

async fn silent_connections_do_not_block_new_clients(server: Server) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let cluster = cluster(&server, &site, 1, &[]).await;
    let address = cluster.members[0].client_address();
    let tls = site.client(Some("client"), "trust.pem");
    let steady = client(&address, &tls);
    serves(&steady).await;
    let mut crowd = Vec::new();
    for _ in 0..SILENT_CONNECTIONS {
        crowd.push(TcpStream::connect(&address).await.unwrap());
    }
    let started = Instant::now();
    assert!(is_accepted(&address, &tls).await, "a new client can connect");
    serves(&steady).await;
    assert!(started.elapsed() < CONNECT_TIMEOUT, "{:?}", started.elapsed());
    // The oldest connections were evicted; the newest ones time out.
    eventually_within(Duration::from_secs(40), "every silent client is cut off", async || {
        crowd.iter().all(|stream| !would_block(stream)).then_some(())
    })
    .await;
}

fn would_block(stream: &TcpStream) -> bool {
    let read = stream.try_read(&mut [0; 8]);
    matches!(read, Err(error) if error.kind() == std::io::ErrorKind::WouldBlock)
}
