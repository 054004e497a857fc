//! v2 watches: many waiting clients, and one streaming client.

use std::fs;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::v2::ask::answer;

const WAITERS: usize = 1000;

/// Memory limit for all waiters in a debug build, including their connections. Idle connections use as much.
const WAITERS_KB_MAX: u64 = 40 * 1024;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        a_thousand_waiters_fit_in_40_mb,
        a_stream_has_a_line_for_each_event
    );
}

/// Opens a watch and waits for its response headers.
async fn watch(address: &str, query: &str) -> (TcpStream, Vec<u8>) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = format!("GET /v2/keys/w?wait=true&{query} HTTP/1.1\r\nHost: {address}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut received = Vec::new();
    read_until(&mut stream, &mut received, "\r\n\r\n").await;
    assert!(received.starts_with(b"HTTP/1.1 200 OK\r\n"));
    (stream, received)
}

async fn read_until(stream: &mut TcpStream, received: &mut Vec<u8>, end: &str) {
    while !String::from_utf8_lossy(received).contains(end) {
        assert_ne!(
            stream.read_buf(received).await.unwrap(),
            0,
            "the connection closed before {end:?}"
        );
    }
}

async fn a_thousand_waiters_fit_in_40_mb(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    answer(&address, "PUT /other value=1").await;
    // Exclude the one-time allocations of the first connection from the measurement.
    drop(watch(&address, "").await);
    let status = format!("/proc/{}/status", cluster.members[0].pid().unwrap());
    let resident_kb = || {
        let status = fs::read_to_string(&status).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse::<u64>().unwrap()
    };
    let before = resident_kb();
    let mut waiters = Vec::new();
    for _ in 0..WAITERS {
        waiters.push(watch(&address, "").await);
    }
    let taken = resident_kb().saturating_sub(before);
    eprintln!("{WAITERS} waiters take {taken} kB");
    assert!(taken <= WAITERS_KB_MAX, "{taken} kB");
    answer(&address, "PUT /w value=1").await;
    for (mut stream, mut received) in waiters {
        read_until(&mut stream, &mut received, r#""key":"/w""#).await;
    }
}

async fn a_stream_has_a_line_for_each_event(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    let (mut stream, mut received) = watch(&address, "stream=true&recursive=true").await;
    for number in 1..=20 {
        answer(&address, &format!("PUT /w/{number} value={number}")).await;
    }
    for number in 1..=20 {
        read_until(&mut stream, &mut received, &format!(r#""key":"/w/{number}""#)).await;
    }
    // The member closes the stream when it shuts down.
    cluster.members[0].terminate();
    eventually("the stream ends", async || {
        (stream.read_buf(&mut received).await.unwrap_or_default() == 0).then_some(())
    })
    .await;
    assert!(received.ends_with(b"\r\n0\r\n\r\n"), "the stream ends with a final chunk");
}
