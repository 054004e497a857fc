//! Compares `/metrics` with etcd's.

use std::collections::{BTreeMap, BTreeSet};

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, WebRequest, cases, eventually, fetch};

use crate::observing::put;

/// Prefixes of the Go runtime's and the Go Prometheus client's metrics.
const GO_PREFIXES: [&str; 2] = ["go_", "promhttp_"];

const DOCUMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_references(|_| None),
        metric_types_labels_and_buckets_match_etcd,
        every_metric_is_documented
    );
    cases!(suite.on_ours(None), three_members_export_peer_metrics);
}

/// A metric of a page.
#[derive(Debug, Default)]
struct Metric {
    kind: String,
    labels: BTreeSet<String>,
    bounds: BTreeSet<String>,
}

async fn page(cluster: &Cluster, member: usize) -> String {
    let address = cluster.members[member].client_address();
    fetch(WebRequest::get(&address, "/metrics")).await.unwrap().body
}

async fn metrics_of(server: &Server) -> BTreeMap<String, Metric> {
    let shape = ClusterConfig::of(1).flag("--metrics=extensive");
    let cluster = Cluster::start(server, shape).await;
    put(&cluster, "a", "1").await;
    parse(&page(&cluster, 0).await)
}

fn parse(page: &str) -> BTreeMap<String, Metric> {
    let mut metrics = BTreeMap::<String, Metric>::new();
    let mut current = String::new();
    for line in page.lines() {
        if let Some((name, kind)) =
            line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' '))
        {
            current = name.to_owned();
            metrics.entry(current.clone()).or_default().kind = kind.to_owned();
        }
        let Some(metric) = metrics.get_mut(&current) else { continue };
        let Some((_, rest)) = line.split_once('{').filter(|_| !line.starts_with('#')) else {
            continue;
        };
        let (labels, _) = rest.rsplit_once('}').unwrap();
        for label in labels.split("\",").filter(|label| !label.is_empty()) {
            let (name, value) = label.split_once("=\"").unwrap();
            match name.trim() {
                "le" => drop(metric.bounds.insert(value.trim_end_matches('"').to_owned())),
                name => drop(metric.labels.insert(name.to_owned())),
            }
        }
    }
    metrics
}

async fn metric_types_labels_and_buckets_match_etcd(etcd: Server) {
    let theirs = metrics_of(&etcd).await;
    let ours = metrics_of(&Server::ours().unwrap()).await;
    let mut compared = 0;
    for (name, their) in &theirs {
        let Some(our) = ours.get(name) else { continue };
        compared += 1;
        assert_eq!(our.kind, their.kind, "{name}");
        // A metric without any series shows no labels.
        if !our.labels.is_empty() && !their.labels.is_empty() {
            assert_eq!(our.labels, their.labels, "{name}");
        }
        if !our.bounds.is_empty() && !their.bounds.is_empty() {
            assert_eq!(our.bounds, their.bounds, "{name}");
        }
    }
    assert!(compared >= 50, "only {compared} names in common");
}

async fn every_metric_is_documented(etcd: Server) {
    let document = std::fs::read_to_string(DOCUMENT).unwrap();
    for name in metrics_of(&etcd).await.into_keys() {
        if GO_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            continue;
        }
        assert!(
            document.contains(&format!("| `{name}` |")),
            "{name} is not in docs/reference/metrics.md"
        );
    }
}

async fn three_members_export_peer_metrics(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    put(&cluster, "a", "1").await;
    let leader = cluster.leader().await;
    let text = eventually("both followers are connected to the leader", async || {
        let text = page(&cluster, leader).await;
        let active = text
            .lines()
            .filter(|line| line.starts_with("etcd_network_active_peers{") && line.ends_with(" 1"));
        (active.count() == 2).then_some(text)
    })
    .await;
    let round_trips = "etcd_network_peer_round_trip_time_seconds_count{To=";
    let answered = text.lines().filter(|line| line.starts_with(round_trips));
    assert_eq!(answered.count(), 2, "{text}");
}
