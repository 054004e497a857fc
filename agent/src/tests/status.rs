//! The status page as it is served.

use bytes::Bytes;
use http::{Method, Request};
use http_body_util::{BodyExt, Empty};
use hyper::client::conn::http2::handshake;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;

use super::client::{TestMember, eventually};
use crate::metrics::SAMPLE_EVERY;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_page_has_the_same_ports_and_access_as_metrics() {
    let mut member = TestMember::start(&["--listen-metrics-urls=http://127.0.0.1:0"]).await;
    let (status, headers, page) = member.http(Method::GET, "/status/").await;
    assert_eq!(status, 200);
    assert_eq!(headers["content-type"], "text/html; charset=utf-8");
    assert_eq!(headers["cache-control"], "no-store");
    assert!(
        headers["content-security-policy"].to_str().expect("text").contains("default-src 'none'")
    );
    assert!(page.contains("<h2>Healthy, with warnings</h2>"), "{page}");

    for (asked, location) in
        [("/status", "/status/"), ("/status?live", "/status/?live"), ("//status/", "/status/")]
    {
        let (status, headers, _) = member.http(Method::GET, asked).await;
        assert_eq!((status, &headers["location"]), (301, &location.parse().expect("a value")));
    }
    let (_, headers, _) = member.http(Method::GET, "/status/?live").await;
    assert_eq!(headers["refresh"], "10");

    // Both endpoints accept any HTTP method.
    for method in [Method::HEAD, Method::POST, Method::DELETE, Method::OPTIONS] {
        let (expected, _, metrics) = member.http(method.clone(), "/metrics").await;
        let (status, _, page) = member.http(method.clone(), "/status/").await;
        assert_eq!((status, page.is_empty()), (expected, metrics.is_empty()), "{method}");
    }
    assert_eq!(member.http(Method::GET, "/status/x").await.0, 404);

    member.address = member.running.addresses()[1];
    let (status, _, page) = member.http(Method::GET, "/status/").await;
    assert!(status == 200 && page.contains("<h2>Healthy, with warnings</h2>"), "{page}");
    member.running.stop().await;
}

/// Regression: HEAD responses included a body, which broke the HTTP/2 stream.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn head_is_answered_without_a_body_over_http_2() {
    let member = TestMember::start(&[]).await;
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let connected = handshake(TokioExecutor::new(), TokioIo::new(stream)).await;
    let (mut sender, connection) = connected.expect("HTTP/2");
    host::task::spawn(connection);
    for (path, expected) in [("status/", 200), ("metrics", 200), ("health", 405), ("status", 301)] {
        let request = Request::head(format!("http://{}/{path}", member.address));
        let request = request.body(Empty::<Bytes>::new()).expect("a request");
        let response = sender.send_request(request).await.expect("an answer");
        assert_eq!(response.status(), expected, "{path}");
        let has_length = response.headers().get("content-length").is_some_and(|it| it != "0");
        assert_eq!(has_length, expected != 301, "{path}");
        let body = response.into_body().collect().await.expect("the stream ends cleanly");
        assert!(body.to_bytes().is_empty(), "{path}");
    }
    drop(sender);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn latencies_are_shown_from_the_first_request_on() {
    let member = TestMember::start(&[]).await;
    member.put("k", b"v").await.expect("accepted");
    // The write is recorded only as its response is sent, so poll for it.
    eventually("the write", async || {
        let (_, _, page) = member.http(Method::GET, "/status/").await;
        page.contains("aria-label=\"Writes of the last hour").then_some(())
    })
    .await;
    let held = member.lifecycle.member().expect("the member is serving");
    held.metrics.sample_latencies();
    let samples = held.metrics.latency_samples();
    assert!(samples.len() == 2 && samples[0].writes.count == 1, "{samples:?}");
    assert!(u128::from(samples[0].lasted_ms) < SAMPLE_EVERY.as_millis(), "{samples:?}");
    drop(held);
    member.running.stop().await;
}
