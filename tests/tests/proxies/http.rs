//! `--proxy on` and `--proxy readonly`: the v2 API, the JSON gateway and gRPC with the flags of a member.

use std::time::Duration;

use http::{Method, StatusCode};
use quorate_tests::{
    Cluster, ClusterConfig, Page, Server, Suite, WebRequest, cases, eventually, fetch, pb,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        http_proxy_forwards_every_api,
        a_readonly_proxy_refuses_writes,
        more_long_polls_than_kept_connections_are_all_answered
    );
}

/// A cluster, and a proxy that is started with a member's flags.
pub async fn proxied(server: &Server, mode: &str) -> (Cluster, usize) {
    let mut cluster = Cluster::start_steady(server, ClusterConfig::of(3)).await;
    let proxy = cluster.joining_member("proxy");
    cluster.set_initial_cluster(proxy, &[0, 1, 2]);
    let flags = [format!("--proxy={mode}"), "--proxy-refresh-interval=200".to_owned()];
    cluster.members[proxy].flags_mut().extra.extend(flags);
    cluster.members[proxy].flags_mut().state = "new";
    cluster.members[proxy].start();
    let address = cluster.members[proxy].client_address();
    eventually("the proxy knows the members", async || {
        let page = fetch(WebRequest::get(&address, "/v2/config/local/proxy")).await.ok()?;
        (page.body.matches("http://").count() == 3).then_some(())
    })
    .await;
    (cluster, proxy)
}

pub async fn ask(cluster: &Cluster, member: usize, method: Method, path: &str) -> Page {
    let address = cluster.members[member].client_address();
    fetch(WebRequest::get(&address, path).method(method)).await.unwrap()
}

async fn http_proxy_forwards_every_api(server: Server) {
    let (mut cluster, proxy) = proxied(&server, "on").await;
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    cluster.members[proxy].client().put(put).await.unwrap();
    let created = ask(&cluster, proxy, Method::PUT, "/v2/keys/a?value=1").await;
    assert_eq!(created.status, StatusCode::CREATED, "{}", created.body);
    // A v2 watch outlasts the request timeout, and returns a write made through another member.
    let address = cluster.members[proxy].client_address();
    let waits = WebRequest::get(&address, "/v2/keys/a?wait=true&waitIndex=3");
    let (waited, _) =
        tokio::join!(fetch(waits), ask(&cluster, 0, Method::PUT, "/v2/keys/a?value=2"));
    assert!(waited.unwrap().body.contains(r#""value":"2""#));

    for away in 1..3 {
        cluster.members[away].kill();
        for _ in 0..6 {
            let page = ask(&cluster, proxy, Method::GET, "/v2/keys/a").await;
            assert!(page.body.contains(r#""value":"2""#), "{}", page.body);
        }
        cluster.members[away].start();
        cluster.members[away].ready().await;
    }
    let addresses: Vec<String> =
        (0..3).map(|member| cluster.members[member].client_address()).collect();
    cluster.members[..3].iter_mut().for_each(quorate_tests::Member::kill);
    eventually("the proxy names the unreachable members", async || {
        let page = ask(&cluster, proxy, Method::GET, "/v2/keys/a").await;
        let is_said = page.status == StatusCode::SERVICE_UNAVAILABLE
            && addresses.iter().all(|address| page.body.contains(address));
        is_said.then_some(())
    })
    .await;
    let page = ask(&cluster, proxy, Method::GET, "/metrics").await.body;
    for series in [
        r#"etcd_proxy_requests_total{method="PUT"} 1"#,
        r#"etcd_proxy_handled_total{code="201",method="PUT"} 1"#,
        r#"etcd_proxy_dropped_total{method="GET",proxying_error="failed_getting_response"}"#,
    ] {
        assert!(page.contains(series), "{series}\nin\n{page}");
    }
}

async fn a_readonly_proxy_refuses_writes(server: Server) {
    let (cluster, proxy) = proxied(&server, "readonly").await;
    ask(&cluster, 0, Method::PUT, "/v2/keys/a?value=1").await;
    let refused = ask(&cluster, proxy, Method::PUT, "/v2/keys/a?value=2").await;
    assert_eq!(refused.status, StatusCode::NOT_IMPLEMENTED);
    let read = ask(&cluster, proxy, Method::GET, "/v2/keys/a?quorum=true").await;
    assert!(read.body.contains(r#""value":"1""#), "{}", read.body);
    let client = cluster.members[proxy].client();
    let put = pb::PutRequest { key: "a".into(), ..Default::default() };
    assert!(client.put(put).await.is_err());
    client.range(pb::RangeRequest { key: "a".into(), ..Default::default() }).await.unwrap();
}

async fn more_long_polls_than_kept_connections_are_all_answered(server: Server) {
    /// The proxy keeps 128 connections to each of the three members.
    const POLLS: usize = 3 * 135;
    const LIMIT: Duration = Duration::from_secs(30);
    let (cluster, proxy) = proxied(&server, "on").await;
    let address = cluster.members[proxy].client_address();
    let request = format!(
        "GET /v2/keys/a?wait=true HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n"
    );
    let mut polls = Vec::new();
    for _ in 0..POLLS {
        let mut poll = TcpStream::connect(&address).await.unwrap();
        poll.write_all(request.as_bytes()).await.unwrap();
        // The response headers arrive once the member has registered the watch.
        let mut status = [0; 12];
        timeout(LIMIT, poll.read_exact(&mut status)).await.unwrap().unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
        polls.push(poll);
    }
    for key in ["b", "c", "d", "a"] {
        let page = ask(&cluster, proxy, Method::PUT, &format!("/v2/keys/{key}?value={key}")).await;
        assert_eq!(page.status, StatusCode::CREATED, "{}", page.body);
    }
    for mut poll in polls {
        let mut answer = String::new();
        timeout(LIMIT, poll.read_to_string(&mut answer)).await.unwrap().unwrap();
        assert!(answer.contains(r#""value":"a""#), "{answer}");
    }
}
