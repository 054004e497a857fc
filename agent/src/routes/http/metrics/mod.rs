//! `/metrics`: counters, and values read from the member at scrape time.

mod backup;
mod certificates;
mod findings;
mod identity;
mod limits;
mod member;
mod peers;
mod process;
mod store;
mod text;
mod waiting;

use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::registry::Registry;

pub use self::peers::PeerCollector;
pub use self::waiting::waiting_page;
use crate::member::Member;
use crate::member::status::health::Survey;

/// Renders the page as OpenMetrics or in the older Prometheus text format.
pub fn render(member: &Arc<Member>, openmetrics: bool) -> String {
    encode(collectors(member), openmetrics)
}

/// The text page of a process that is no member: its own metrics and the `process_*` ones.
pub fn render_with_process(own: Box<dyn Collector>) -> String {
    encode(vec![own, Box::new(process::ProcessCollector)], false)
}

fn encode(collectors: Vec<Box<dyn Collector>>, openmetrics: bool) -> String {
    let mut registry = Registry::default();
    for collector in collectors {
        registry.register_collector(collector);
    }
    let mut page = String::new();
    prometheus_client::encoding::text::encode(&mut page, &registry)
        .expect("writing to a String cannot fail");
    if openmetrics { page } else { text::prometheus(&page) }
}

fn collectors(member: &Arc<Member>) -> Vec<Box<dyn Collector>> {
    let (node, metrics) = (&member.node, &member.metrics);
    let known = node.members().into_iter().map(|member| (member.id, true));
    let removed = node.tombstones().into_iter().map(|member| (member.id, false));
    let peers = PeerCollector {
        own: node.member_id(),
        known: known.chain(removed).collect(),
        peers: node.peer_stats(),
    };
    vec![
        Box::new(metrics.grpc.clone()),
        Box::new(metrics.client_versions.clone()),
        Box::new(metrics.disk.clone()),
        Box::new(metrics.apply.clone()),
        Box::new(metrics.operations.clone()),
        Box::new(member::MemberCollector(member.clone())),
        Box::new(findings::FindingCollector(Survey::passive(member).findings())),
        Box::new(metrics.consensus.clone()),
        Box::new(metrics.health.clone()),
        Box::new(store::KeyCollector(member.clone())),
        Box::new(metrics.v2.clone()),
        Box::new(metrics.compaction.clone()),
        Box::new(metrics.maintenance.clone()),
        Box::new(identity::IdentityCollector(member.clone())),
        Box::new(backup::BackupCollector::of(member)),
        Box::new(limits::LimitCollector::of(member)),
        Box::new(peers),
        Box::new(process::ProcessCollector),
        Box::new(certificates::CertificateCollector(member.certificates.clone())),
    ]
}
