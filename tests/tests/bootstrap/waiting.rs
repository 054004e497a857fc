//! `/metrics` of a process that is not a member yet.

use http::StatusCode;
use quorate_tests::{
    Cluster, ClusterConfig, Member, Port, Server, Suite, WebRequest, cases, eventually, fetch,
};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        standby_serves_metrics_that_raise_no_alert,
        member_waiting_to_bootstrap_serves_metrics
    );
}

async fn standby_serves_metrics_that_raise_no_alert(server: Server) {
    let shape = ClusterConfig::of(1).flag("--self-healing").flag("--cluster-size=1");
    let mut cluster = Cluster::start(&server, shape).await;
    let seeds = format!("--join-seeds={}", cluster.members[0].peer_url());
    let standby = cluster.joining_member("spare");
    cluster.set_initial_cluster(standby, &[0, standby]);
    cluster.members[standby].flags_mut().extra.push(seeds);
    let page = scrape_after(&mut cluster.members[standby], "standby: ").await;
    assert!(page.contains("\nquorate_operator_waits 0\n"), "{page}");
    assert!(!page.contains("etcd_server_has_leader"), "{page}");
}

async fn member_waiting_to_bootstrap_serves_metrics(server: Server) {
    let mut cluster =
        Cluster::prepare(&server, ClusterConfig::of(3).flag("--agent-time-scale=0.01"));
    let page = scrape_after(&mut cluster.members[0], "operator needed").await;
    assert!(page.contains("\nquorate_operator_waits 1\n"), "{page}");
    assert!(page.contains("\netcd_server_has_leader 0\n"), "{page}");
}

/// Starts the member, and returns its metrics once it has logged `text`.
async fn scrape_after(member: &mut Member, text: &str) -> String {
    let port = Port::claim();
    member.flags_mut().extra.push(format!("--listen-metrics-urls={}", port.url()));
    member.start();
    let what = format!("the process logs {text:?}");
    eventually(&what, async || member.log().contains(text).then_some(())).await;
    let page = fetch(WebRequest::get(&port.address(), "/metrics")).await.unwrap();
    assert_eq!(page.status, StatusCode::OK, "{}", page.body);
    assert!(page.body.contains("\nprocess_open_fds "), "{}", page.body);
    page.body
}
