//! Responses that could be sent before the request body has arrived.

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases};

use crate::tls::frames::{
    ACK, DATA, END_HEADERS, END_STREAM, HEADERS, RST_STREAM, RawHttp2, SETTINGS, post,
};

/// Paths that are rejected regardless of the body.
const REFUSED: [&str; 3] = ["/v3/nothing", "/nothing", "/health"];

/// Requests per path.
const ROUNDS: usize = 7;

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), response_waits_for_the_request_body);
}

/// Regression: `curl -d '{...}' https://member/v3/nothing` sometimes printed a framing error instead of the 404,
/// because the response was sent before the body arrived and the stream was then reset.
async fn response_waits_for_the_request_body(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let mut wire = RawHttp2::open(&cluster).await;
    for round in 0..ROUNDS * REFUSED.len() {
        let stream = 1 + 2 * round as u8;
        let head = post(REFUSED[round % REFUSED.len()], "application/json");
        assert!(wire.send(HEADERS, END_HEADERS, stream, &head).await);
        // After this, the member has seen the headers and could have responded to them.
        settle(&mut wire).await;
        assert!(wire.send(DATA, END_STREAM, stream, b"{}").await);
        loop {
            let frame = wire.read().await.expect("an answer");
            assert_ne!(frame.kind, RST_STREAM, "in round {round}");
            if frame.stream == stream && frame.ends_stream() {
                break;
            }
        }
        settle(&mut wire).await;
    }
}

/// Waits until the member has read everything that was sent; nothing may be reset meanwhile.
async fn settle(wire: &mut RawHttp2) {
    assert!(wire.send(SETTINGS, 0, 0, &[]).await);
    loop {
        let frame = wire.read().await.expect("settings are acknowledged");
        assert_ne!(frame.kind, RST_STREAM, "a stream was reset");
        if (frame.kind, frame.flags) == (SETTINGS, ACK) {
            return;
        }
    }
}
