//! Idle and slow clients that hold connections open. These tests run in real time against Quorate's own timeouts, so
//! their deadlines are longer than those timeouts.

use std::time::{Duration, Instant};

use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually_within, extended, pb};
use rand::Rng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Connections of each kind; thousands in an extended run.
fn connections() -> usize {
    if extended().is_none() { 1500 } else { 150 }
}

/// Deadline for the member to close a slow connection. The port's longest timeout is the one for a request body.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(45);

/// Deadline for a well-behaved client's request meanwhile. It must not wait for the idle connections' 10 s timeout.
const ANSWER_MAX: Duration = Duration::from_secs(9);

async fn still_serves(client: &Client) {
    let started = Instant::now();
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    client.put(put).await.unwrap();
    let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
    assert_eq!(client.range(read).await.unwrap().count, 1);
    assert!(started.elapsed() < ANSWER_MAX, "{:?}", started.elapsed());
}

async fn open(address: &str, opening: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(opening).await.unwrap();
    stream
}

/// Sends one more byte. Returns false if the member has closed the connection.
async fn dribble(stream: &mut TcpStream, byte: u8) -> bool {
    let mut answer = [0; 1024];
    match tokio::time::timeout(Duration::from_millis(1), stream.read(&mut answer)).await {
        Ok(Ok(0) | Err(_)) => false,
        _ => stream.write_all(&[byte]).await.is_ok(),
    }
}

pub async fn silent_and_slow_clients_block_no_other_client(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    let client = cluster.client();
    let count = connections();
    let mut silent = Vec::new();
    for _ in 0..count {
        silent.push(open(&address, b"").await);
        silent.push(open(&address, b"PRI").await);
        silent.push(open(&address, b"POST /v3/kv/put HTTP/1.1\r\nhost: a\r\n").await);
    }
    let mut slow = Vec::new();
    let body = b"POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: 1000\r\n\r\n{\"key\":";
    for _ in 0..count / 10 {
        slow.push((open(&address, b"GET /version HTTP/1.1\r\nhost: a\r\nx: ").await, b'a'));
        slow.push((open(&address, body).await, b' '));
        slow.push((open(&address, b"GET /vers").await, b'i'));
    }
    still_serves(&client).await;
    // All slow senders are disconnected although they keep sending, and they delay no other client.
    eventually_within(DISCONNECT_TIMEOUT, "slow clients are cut off", async || {
        let mut open = Vec::new();
        for (mut stream, byte) in slow.drain(..) {
            if dribble(&mut stream, byte).await {
                open.push((stream, byte));
            }
        }
        slow = open;
        still_serves(&client).await;
        slow.is_empty().then_some(())
    })
    .await;
    for mut stream in silent {
        let mut rest = Vec::new();
        let ended = tokio::time::timeout(DISCONNECT_TIMEOUT, stream.read_to_end(&mut rest)).await;
        assert!(ended.is_ok(), "a silent client is kept for ever");
    }
    still_serves(&client).await;
}

pub async fn port_scan_does_not_disturb_the_member(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    let probes: [&[u8]; 12] = [
        b"\r\n\r\n",
        b"HELP\r\n",
        b"GET / HTTP/1.0\r\n\r\n",
        b"OPTIONS / RTSP/1.0\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        b"\x80\x2e\x01\x00\x02\x00\x15\x00\x00\x00\x10",
        b"SSH-2.0-scan\r\n",
        b"*1\r\n$4\r\nPING\r\n",
        b"\x00\x00\x00\x71\x6a\x81\x6e\x30",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\xff\xff\xff\xff\xff\xff\xff",
        b"POST /v3/watch HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\nffffffffffffffffff\r\n",
        b"GET /v3/watch HTTP/1.1\r\nhost: a\r\nupgrade: websocket\r\nconnection: upgrade\r\n\r\n",
    ];
    let mut held = Vec::new();
    for round in 0..connections() / 5 {
        for probe in probes {
            let mut stream = TcpStream::connect(&address).await.unwrap();
            // The member may close the connection before the write completes.
            let _ = stream.write_all(probe).await;
            let mut noise = vec![0; 1 + round % 97];
            rand::rng().fill_bytes(&mut noise);
            let _ = stream.write_all(&noise).await;
            if round % 4 == 0 {
                held.push(stream);
            }
        }
    }
    still_serves(&cluster.client()).await;
    assert!(cluster.members[0].exited().is_none());
    drop(held);
}
