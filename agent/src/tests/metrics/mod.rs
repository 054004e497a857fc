//! Checks docs/reference/metrics.md against a member's `/metrics`, and both against etcd's metric names.

mod absent;
mod counters;
mod dashboard;
mod reference;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use api::etcdserverpb::{AlarmRequest, AlarmResponse, AlarmType};
use http::Method;
use prometheus_client::registry::Registry;
use raft::{DurationCounts, DurationHistogram, PeerStats, TransferStats};
use store::MemberId;
use tokio::sync::OnceCell;

use self::absent::ABSENT;
use super::client::{TestMember, eventually};
use crate::routes::http::metrics::PeerCollector;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");

/// The prefix of each table row.
const ROW: &str = "| `";

/// With `QUORATE_DOCS=write` in the environment this writes the table: `cargo xtask docs`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_doc_matches_the_exported_metrics() {
    let expected = table(page().await);
    let document = std::fs::read_to_string(PATH).expect("the document");
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        std::fs::write(PATH, with_table(&document, &expected)).expect("written");
        return;
    }
    let documented = rows(&document).fold(String::new(), |text, row| text + row + "\n");
    assert_eq!(
        documented, expected,
        "docs/reference/metrics.md is out of date: run cargo xtask docs"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_etcd_metric_is_exported_with_its_type_or_listed_as_absent() {
    let exported: BTreeMap<_, _> = page().await.lines().filter_map(declared).collect();
    let absent: BTreeSet<_> = ABSENT.iter().map(|(name, _)| *name).collect();
    assert_eq!(absent.len(), ABSENT.len(), "a name is in the list twice");
    for (name, kind) in reference::all() {
        match exported.get(name) {
            Some(here) => {
                assert_eq!(*here, kind, "{name}");
                assert!(!absent.contains(name), "{name} is exported but listed as absent");
            }
            None => assert!(absent.contains(name), "{name} is neither exported nor explained"),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_exported_metric_is_etcds_or_has_our_prefix() {
    let etcds: BTreeSet<_> = reference::all().map(|(name, _)| name).collect();
    for (name, _) in page().await.lines().filter_map(declared) {
        assert!(etcds.contains(name) || name.starts_with("quorate_"), "{name}");
    }
    for (name, _) in ABSENT {
        assert!(etcds.contains(name), "{name} is not an etcd metric");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_metrics_of_etcds_mixin_are_exported() {
    let exported: BTreeSet<_> =
        page().await.lines().filter_map(declared).map(|(name, _)| name).collect();
    for name in reference::MIXIN.split_whitespace() {
        assert!(exported.contains(name), "{name} is missing");
    }
}

/// The mixin's alerts select `job=~".*etcd.*"`.
#[test]
fn etcds_mixin_selects_the_job_in_the_guide() {
    let guide = include_str!("../../../../docs/guide/monitor.md");
    let jobs: Vec<_> = guide.lines().filter_map(|line| line.strip_prefix("- job_name: ")).collect();
    assert!(!jobs.is_empty() && jobs.iter().all(|job| job.contains("etcd")), "{jobs:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn alerts_and_dashboard_use_only_exported_metrics() {
    const ALERTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/alerts.yml");
    let exported: BTreeMap<_, _> = page().await.lines().filter_map(declared).collect();
    let alerts = std::fs::read_to_string(ALERTS).expect("the document");
    let expressions = alerts.lines().filter_map(|line| line.trim().strip_prefix("expr: "));
    let expressions: Vec<_> = expressions.map(str::to_owned).collect();
    for (expressions, names_min) in [(expressions, 9), (dashboard::queries(), 20)] {
        let names: BTreeSet<_> = expressions.iter().flat_map(|it| metrics_in(it)).collect();
        for name in &names {
            let base = ["_bucket", "_count", "_sum"].iter().find_map(|end| name.strip_suffix(end));
            let is_part = base.is_some_and(|base| exported.get(base) == Some(&"histogram"));
            assert!(exported.contains_key(name) || is_part, "{name} is not exported");
        }
        assert!(names.len() >= names_min, "only {} names were found", names.len());
    }
}

/// The whole-number value of the series with exactly this name and these labels.
pub(super) fn sample(page: &str, series: &str) -> Option<u64> {
    page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
}

/// Names of metrics in a query.
fn metrics_in(query: &str) -> impl Iterator<Item = &str> {
    let words = query.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let beginnings = ["etcd_", "quorate_", "grpc_server_", "process_", "os_"];
    words.filter(move |word| beginnings.iter().any(|beginning| word.starts_with(beginning)))
}

/// The `/metrics` output of a member that has served each kind of request; computed once per process.
async fn page() -> &'static str {
    static PAGE: OnceCell<String> = OnceCell::const_new();
    PAGE.get_or_init(async || {
        let flags =
            ["--metrics=extensive", "--auto-tls", "--listen-metrics-urls=https://127.0.0.1:0"];
        let member = TestMember::start(&flags).await;
        member.http(Method::PUT, "/v2/keys/a?value=1").await;
        member.http(Method::GET, "/v2/keys/missing").await;
        let raise = AlarmRequest { action: 1, member_id: 7, alarm: AlarmType::Nospace.into() };
        let _: AlarmResponse = member.unary("Maintenance/Alarm", &raise).await.expect("raised");
        for path in ["/readyz", "/livez"] {
            member.http(Method::GET, path).await;
        }
        let page = eventually("the cluster version", async || {
            let (_, _, page) = member.http(Method::GET, "/metrics").await;
            page.contains("etcd_cluster_version{").then_some(page)
        })
        .await;
        member.running.stop().await;
        // A single member has no peer metrics, so add synthetic ones to show their labels.
        page + &samples_of_a_peer()
    })
    .await
}

fn rows(document: &str) -> impl Iterator<Item = &str> {
    document.lines().filter(|line| line.starts_with(ROW))
}

fn with_table(document: &str, table: &str) -> String {
    let (head, _) = document.split_once(ROW).expect("a table with rows");
    let last = rows(document).last().expect("a table with rows");
    let (_, tail) = document.rsplit_once(last).expect("found above");
    format!("{head}{}{tail}", table.trim_end())
}

/// Builds the table: a row for each metric in `page`, in order, then a row for each absent metric.
fn table(page: &str) -> String {
    let etcds: BTreeSet<_> = reference::all().map(|(name, _)| name).collect();
    let mut rows = String::new();
    for (name, kind) in page.lines().filter_map(declared) {
        let help = page
            .lines()
            .find_map(|line| line.strip_prefix("# HELP ")?.strip_prefix(name)?.strip_prefix(' '));
        let help = help.unwrap_or_else(|| panic!("{name} has no help"));
        let labels: BTreeSet<_> = page.lines().flat_map(|line| labels(line, name, kind)).collect();
        let labels = labels.into_iter().collect::<Vec<_>>().join(", ");
        let source = if etcds.contains(name) { "etcd" } else { "own" };
        writeln!(rows, "{ROW}{name}` | {labels} | {kind} | {source} | {help} |")
            .expect("writing to a String cannot fail");
    }
    for (name, reason) in ABSENT {
        writeln!(rows, "{ROW}{name}` |  |  | etcd | no meaning here: {reason} |")
            .expect("writing to a String cannot fail");
    }
    rows
}

/// Parses a `# TYPE` line into name and type.
fn declared(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix("# TYPE ")?.split_once(' ')
}

/// The label names of a sample line, if it belongs to metric `name`.
fn labels<'a>(line: &'a str, name: &str, kind: &str) -> Vec<&'a str> {
    let sample = line.split_once('{').filter(|(found, _)| match found.strip_prefix(name) {
        Some("") => true,
        Some("_bucket" | "_sum" | "_count") => kind == "histogram",
        _ => false,
    });
    let Some((_, rest)) = sample else { return Vec::new() };
    let (labels, _) = rest.rsplit_once('}').expect("labels end");
    let names = labels.split("\",").filter_map(|label| Some(label.split_once("=\"")?.0));
    names.filter(|name| *name != "le").collect()
}

fn counts() -> DurationCounts {
    DurationHistogram::new(std::time::Duration::from_millis(1), 2).counts()
}

fn samples_of_a_peer() -> String {
    let stats = PeerStats {
        peer: MemberId(0xab),
        sent_bytes: 1,
        received_bytes: 2,
        send_failures: 3,
        receive_failures: 4,
        round_trips: counts(),
        connections: 2,
        disconnections: 5,
        snapshots_sent: TransferStats {
            succeeded: 6,
            failed: 7,
            under_way: 8,
            took: counts(),
            newest: None,
        },
        snapshots_received: TransferStats {
            newest: None,
            succeeded: 9,
            failed: 10,
            under_way: 11,
            took: counts(),
        },
    };
    let mut registry = Registry::default();
    let known = vec![(MemberId(0xcd), true), (MemberId(0xef), false)];
    let collector = PeerCollector { own: MemberId(0xcd), known, peers: vec![stats] };
    registry.register_collector(Box::new(collector));
    let mut page = String::new();
    prometheus_client::encoding::text::encode(&mut page, &registry)
        .expect("writing to a String cannot fail");
    for sample in [
        "etcd_network_peer_sent_bytes_total{To=\"ab\"} 1",
        "etcd_network_peer_received_bytes_total{From=\"ab\"} 2",
        "etcd_network_peer_sent_failures_total{To=\"ab\"} 3",
        "etcd_network_peer_received_failures_total{From=\"ab\"} 4",
        "etcd_network_peer_round_trip_time_seconds_bucket{le=\"+Inf\",To=\"ab\"} 0",
        "etcd_network_known_peers{Local=\"cd\",Remote=\"cd\"} 1",
        "etcd_network_known_peers{Local=\"cd\",Remote=\"ef\"} 0",
        "etcd_network_active_peers{Local=\"cd\",Remote=\"ab\"} 1",
        "etcd_network_disconnected_peers_total{Local=\"cd\",Remote=\"ab\"} 5",
        "etcd_network_snapshot_send_success{To=\"ab\"} 6",
        "etcd_network_snapshot_send_failures{To=\"ab\"} 7",
        "etcd_network_snapshot_send_inflights_total{To=\"ab\"} 8",
        "etcd_network_snapshot_receive_success{From=\"ab\"} 9",
        "etcd_network_snapshot_receive_failures{From=\"ab\"} 10",
        "etcd_network_snapshot_receive_inflights_total{From=\"ab\"} 11",
    ] {
        assert!(page.lines().any(|found| found == sample), "{sample}\nin\n{page}");
    }
    page.lines()
        .filter(|line| !line.starts_with('#'))
        .fold(String::new(), |samples, sample| samples + sample + "\n")
}
