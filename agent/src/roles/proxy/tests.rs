//! Forwarding on dead connections, and to members that shed their clients.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::http1;
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body_util::BodyExt;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tls::ClientFiles;
use tokio::time::{interval, timeout};
use transport::rpc::request_body::RequestBody;
use transport::shedding::declare_alternative;

use super::forward;
use super::members::Members;
use super::upstream::{CallAnswer, KeepAlive, Security, Upstream};
use crate::tests::fake_member::{Behaviour, EMPTY_MESSAGE, FakeMember};
use crate::tests::forwarder::Forwarder;

/// The time limit of a request that must succeed.
const LONG: Duration = Duration::from_secs(20);
/// The time limit of a request that cannot succeed.
const SHORT: Duration = Duration::from_millis(200);
const RETRY_DELAY: Duration = Duration::from_millis(10);

const PUT: &str = "/etcdserverpb.KV/Put";
const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// Without keepalive pings, which would find a dead connection by themselves.
fn members(addresses: &[&str]) -> Arc<Members<Upstream>> {
    let security = Security::new(ClientFiles::default()).unwrap();
    let keepalive = KeepAlive { interval: None, timeout: SHORT, while_idle: false };
    let upstream =
        |address: &&str| Upstream::new(address, &security, false).unwrap().pinged(keepalive);
    Members::new(addresses.iter().map(upstream), RETRY_DELAY)
}

async fn call(
    members: &Arc<Members<Upstream>>,
    path: &'static str,
) -> Result<Response<CallAnswer>, forward::ForwardError> {
    let request = forward::request(path, HeaderMap::new(), RequestBody::Whole(EMPTY_MESSAGE));
    timeout(LONG, forward::open(members, request)).await.unwrap()
}

/// Sends an HTTP/1 request through the proxy. Dropping the future drops the proxy's handler, as a disconnect does.
async fn fetch(members: &Arc<Members<Upstream>>, method: Method) -> StatusCode {
    let (near, far) = tokio::io::duplex(4 << 10);
    let service = service_fn(|request| async {
        let response = forward::fetch(members, request).await;
        Ok::<_, Infallible>(response.map(|_| String::new()))
    });
    let serving = Builder::new().serve_connection(TokioIo::new(far), service);
    let request = Request::builder().method(method).uri("/v2/keys/a").body(Bytes::new()).unwrap();
    let (_, status) = tokio::join!(serving, async {
        timeout(LONG, http1::send(near, request)).await.unwrap().unwrap().status()
    });
    status
}

async fn eventually(mut condition: impl AsyncFnMut() -> bool) {
    let mut ticks = interval(RETRY_DELAY);
    let waiting = async {
        while !condition().await {
            ticks.tick().await;
        }
    };
    timeout(LONG, waiting).await.unwrap();
}

#[tokio::test]
async fn an_idle_connection_is_replaced_after_a_call_has_timed_out() {
    let forwarder = Forwarder::to(&FakeMember::start(Behaviour::Serve).await.address).await;
    let members = members(&[&forwarder.address]);
    call(&members, PUT).await.unwrap();
    forwarder.forget_connections();
    assert!(timeout(SHORT, call(&members, PUT)).await.is_err());
    call(&members, PUT).await.unwrap();
    assert_eq!(forwarder.connections(), 2);
}

#[tokio::test]
async fn a_connection_with_a_watch_is_checked_after_a_call_has_timed_out() {
    let forwarder = Forwarder::to(&FakeMember::start(Behaviour::Serve).await.address).await;
    let members = members(&[&forwarder.address]);
    let watch = call(&members, WATCH).await.unwrap().into_body();
    forwarder.forget_connections();
    assert!(timeout(SHORT, call(&members, PUT)).await.is_err());
    assert!(timeout(LONG, watch.collect()).await.unwrap().is_err(), "the watch fails");
    call(&members, PUT).await.unwrap();
    assert_eq!(forwarder.connections(), 2);
}

#[tokio::test]
async fn a_live_connection_with_a_watch_is_kept_after_a_call_has_timed_out() {
    let member = FakeMember::start(Behaviour::Serve).await;
    let forwarder = Forwarder::to(&member.address).await;
    let upstream =
        Upstream::new(&forwarder.address, &Security::new(ClientFiles::default()).unwrap(), false);
    let members = Members::new([upstream.unwrap()], RETRY_DELAY);
    let _watch = call(&members, WATCH).await.unwrap();
    member.set(Behaviour::Hang);
    assert!(timeout(SHORT, call(&members, PUT)).await.is_err());
    member.set(Behaviour::Serve);
    call(&members, PUT).await.unwrap();
    assert_eq!(forwarder.connections(), 1);
}

#[tokio::test]
async fn the_http_pool_is_emptied_after_a_request_has_timed_out() {
    let forwarder = Forwarder::to(&FakeMember::start(Behaviour::Serve).await.address).await;
    let members = members(&[&forwarder.address]);
    tokio::join!(fetch(&members, Method::PUT), fetch(&members, Method::PUT));
    assert_eq!(forwarder.connections(), 2);
    forwarder.forget_connections();
    assert!(timeout(SHORT, fetch(&members, Method::PUT)).await.is_err());
    assert_eq!(fetch(&members, Method::PUT).await, StatusCode::OK);
    assert_eq!(forwarder.connections(), 3);
}

#[tokio::test]
async fn calls_avoid_a_shedding_member_until_it_is_ready() {
    let shedding = FakeMember::start(Behaviour::Shed).await;
    let other = FakeMember::start(Behaviour::Serve).await;
    let members = members(&[&shedding.address, &other.address]);
    call(&members, PUT).await.unwrap();
    eventually(async || shedding.readiness_probes() >= 2).await;
    for _ in 0..3 {
        call(&members, PUT).await.unwrap();
    }
    assert_eq!((shedding.requests(), other.requests()), (1, 4));

    shedding.set(Behaviour::Serve);
    eventually(async || call(&members, PUT).await.is_ok() && shedding.requests() > 1).await;
}

#[tokio::test]
async fn a_shedding_member_still_gets_calls_when_it_is_the_only_one() {
    let member = FakeMember::start(Behaviour::Shed).await;
    let members = members(&[&member.address]);
    for count in 1..=2 {
        let Err(reason) = call(&members, PUT).await else { panic!("the call is served") };
        assert!(reason.to_string().contains(client::REFUSED), "{reason}");
        assert_eq!(member.requests(), count);
    }
}

#[tokio::test]
async fn a_client_cannot_make_the_only_member_refuse_its_call() {
    let member = FakeMember::start(Behaviour::Steer).await;
    let mut headers = HeaderMap::new();
    declare_alternative(&mut headers, true);
    let request = forward::request(PUT, headers, RequestBody::Whole(EMPTY_MESSAGE));
    forward::open(&members(&[&member.address]), request).await.unwrap();
    assert_eq!(member.requests(), 1);
}

#[tokio::test]
async fn a_member_that_has_refused_a_request_serves_it_if_no_other_does() {
    let first = FakeMember::start(Behaviour::Steer).await;
    let refusing = FakeMember::start(Behaviour::Shed).await;
    call(&members(&[&first.address, &refusing.address]), PUT).await.unwrap();
    let status = fetch(&members(&[&first.address, &refusing.address]), Method::GET).await;
    assert_eq!((status, first.requests(), refusing.requests()), (StatusCode::OK, 4, 2));
}

#[tokio::test]
async fn an_http_write_that_a_member_refuses_goes_to_the_next() {
    let shedding = FakeMember::start(Behaviour::Steer).await;
    let other = FakeMember::start(Behaviour::Serve).await;
    let members = members(&[&shedding.address, &other.address]);
    for _ in 0..3 {
        assert_eq!(fetch(&members, Method::PUT).await, StatusCode::OK);
    }
    assert_eq!((shedding.requests(), other.requests()), (1, 3));
}

#[tokio::test]
async fn a_call_that_a_goaway_includes_is_not_repeated() {
    let first = FakeMember::start(Behaviour::LoseAfterGoAway).await;
    let other = FakeMember::start(Behaviour::Serve).await;
    assert!(call(&members(&[&first.address, &other.address]), PUT).await.is_err());
    assert_eq!((first.requests(), other.requests()), (1, 0));
}

#[tokio::test]
async fn http_requests_avoid_a_member_that_has_closed_a_connection_without_a_response() {
    for (method, status) in [(Method::GET, StatusCode::OK), (Method::PUT, StatusCode::BAD_GATEWAY)]
    {
        let shedding = FakeMember::start(Behaviour::Shed).await;
        let other = FakeMember::start(Behaviour::Serve).await;
        let members = members(&[&shedding.address, &other.address]);
        assert_eq!(fetch(&members, method).await, status);
        eventually(async || shedding.readiness_probes() >= 2).await;
        for _ in 0..3 {
            assert_eq!(fetch(&members, Method::PUT).await, StatusCode::OK);
        }
        assert_eq!(shedding.requests(), 1);
    }
}
