//! Keepalive ping enforcement, tested frame by frame against Quorate and etcd.

use std::time::Duration;

use bytes::Bytes;
use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, pb};

use crate::tls::frames::{
    ACK, DATA, END_HEADERS, END_STREAM, Frame, GOAWAY, HEADERS, PING, RawHttp2, WINDOW_BYTES,
    WINDOW_UPDATE, post,
};

/// The minimum ping interval allowed during a call.
const MIN_PING_INTERVAL_FLAG: &str = "--grpc-keepalive-min-time=200ms";

/// A ping interval that respects the minimum.
const PING_INTERVAL: Duration = Duration::from_millis(300);

/// Pings to send before concluding that the member tolerates them.
const PINGS_MAX: usize = 10;

/// Pings sent while flow control blocks a response: more than a member normally tolerates.
const PINGS_WHILE_STALLED: usize = 6;

/// Keys of 1 MiB that make a large answer.
const LARGE_KEYS: usize = 4;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_each(),
        fourth_idle_ping_gets_goaway,
        paced_pings_during_a_watch_are_allowed,
        pings_during_a_large_slow_response_are_allowed
    );
}

/// Sends pings one at a time. Returns how many were acknowledged, and the final frame if there was one.
async fn ping(wire: &mut RawHttp2, pause: Duration, count: usize) -> (usize, Option<Vec<u8>>) {
    for answered in 0..count {
        if !wire.send(PING, 0, 0, &[7; 8]).await {
            return (answered, None);
        }
        loop {
            match wire.read().await {
                Some(Frame { kind: PING, flags: ACK, .. }) => break,
                Some(Frame { kind: GOAWAY, payload, .. }) => return (answered, Some(payload)),
                Some(_) => {}
                None => return (answered, None),
            }
        }
        tokio::time::sleep(pause).await;
    }
    (count, None)
}

async fn fourth_idle_ping_gets_goaway(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let mut wire = RawHttp2::open(&cluster).await;
    let (answered, last) = ping(&mut wire, Duration::ZERO, PINGS_MAX).await;
    // The fourth ping may or may not be acknowledged before the GOAWAY.
    assert!((3..=4).contains(&answered), "{answered}");
    if let Some(last) = last {
        assert_eq!(last[4..8], [0, 0, 0, 11], "ENHANCE_YOUR_CALM");
        assert_eq!(&last[8..], b"too_many_pings");
    } else {
        panic!("no GOAWAY");
    }
}

async fn paced_pings_during_a_watch_are_allowed(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1).flag(MIN_PING_INTERVAL_FLAG)).await;
    let mut wire = RawHttp2::open(&cluster).await;
    call(&mut wire, "/etcdserverpb.Watch/Watch").await;
    assert_eq!(ping(&mut wire, PING_INTERVAL, PINGS_MAX).await, (PINGS_MAX, None));
    // Faster pings are rejected even during a watch.
    is_cut_off(&mut wire).await;
}

/// A slow reader sends keepalive pings, and a bandwidth-estimation ping for each piece it reads, as grpc-go does. These
/// pings count as too many only once the response is complete and the connection is idle.
async fn pings_during_a_large_slow_response_are_allowed(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1).flag(MIN_PING_INTERVAL_FLAG)).await;
    for key in 0..LARGE_KEYS {
        let value = Bytes::from(vec![b'v'; 1 << 20]);
        let put = pb::PutRequest { key: format!("k{key}").into(), value, ..Default::default() };
        cluster.client().put(put).await.unwrap();
    }
    let mut wire = RawHttp2::open(&cluster).await;
    call(&mut wire, "/etcdserverpb.KV/Range").await;
    // From `k` to `l`, with gRPC's prefix.
    assert!(wire.send(DATA, END_STREAM, 1, b"\0\0\0\0\x06\x0a\x01k\x12\x01l").await);
    let (mut taken, mut has_ended) = take_window(&mut wire).await;
    assert!(!has_ended && taken == WINDOW_BYTES, "{taken}");
    let answered = ping(&mut wire, PING_INTERVAL, PINGS_WHILE_STALLED).await;
    assert_eq!(answered, (PINGS_WHILE_STALLED, None), "the client has not read yet");
    while !has_ended {
        for stream in [0, 1] {
            let more = (WINDOW_BYTES as u32).to_be_bytes();
            assert!(wire.send(WINDOW_UPDATE, 0, stream, &more).await);
        }
        let (more, ended) = take_window(&mut wire).await;
        (taken, has_ended) = (taken + more, ended);
        assert_eq!(ping(&mut wire, Duration::ZERO, 1).await, (1, None), "{taken} bytes were read");
    }
    assert!(taken > LARGE_KEYS << 20, "{taken}");
    is_cut_off(&mut wire).await;
}

/// Begins a call on the first stream.
async fn call(wire: &mut RawHttp2, path: &str) {
    assert!(wire.send(HEADERS, END_HEADERS, 1, &post(path, "application/grpc")).await);
}

/// Reads until the window is used up, or to the end of the answer.
async fn take_window(wire: &mut RawHttp2) -> (usize, bool) {
    let mut taken = 0;
    while taken < WINDOW_BYTES {
        let frame = wire.read().await.expect("the answer goes on");
        assert_ne!(frame.kind, GOAWAY, "{}", String::from_utf8_lossy(&frame.payload));
        if frame.kind == DATA {
            taken += frame.payload.len();
        }
        if frame.ends_stream() {
            return (taken, true);
        }
    }
    (taken, false)
}

/// Pings as fast as possible and expects a GOAWAY.
async fn is_cut_off(wire: &mut RawHttp2) {
    let (answered, last) = ping(wire, Duration::ZERO, PINGS_MAX).await;
    // Two to four, plus one for each stall of the machine that spaced two pings far enough apart.
    assert!((2..PINGS_MAX).contains(&answered), "{answered}");
    assert!(last.is_some_and(|last| last.ends_with(b"too_many_pings")));
}
