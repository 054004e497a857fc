//! The health findings as a metric.

use std::fmt;

use health::{Finding, FindingKind};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::member::status::health::NamedMember;

/// The findings at one scrape.
#[derive(Debug)]
pub struct FindingCollector(pub Vec<Finding<NamedMember>>);

impl Collector for FindingCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Health findings that this member knows of, one for each affected member; see quoratectl status";
        let mut family =
            encoder.encode_descriptor("quorate_findings", help, None, MetricType::Gauge)?;
        for kind in FindingKind::ALL {
            let found = self.0.iter().filter(|finding| finding.kind() == *kind);
            let count: usize = found.map(|finding| finding.members().len().max(1)).sum();
            ConstGauge::new(count as f64)
                .encode(family.encode_family(&[("kind", kind.as_str())])?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use health::{Facts, Verdict};
    use store::MemberId;

    use super::*;

    #[test]
    fn metric_shows_every_kind_of_finding() {
        for kind in FindingKind::ALL.iter().copied() {
            let member = NamedMember { id: MemberId(2), name: "b".to_owned() };
            let collector = FindingCollector(health::findings(Facts::example(kind, member)));
            let page = super::super::encode(vec![Box::new(collector)], false);
            let raised: Vec<_> = page.lines().filter(|line| line.ends_with("} 1")).collect();
            assert_eq!(raised, [format!("quorate_findings{{kind=\"{}\"}} 1", kind.as_str())]);
            assert_eq!(page.matches("} 0\n").count(), FindingKind::ALL.len() - 1);
        }
    }

    #[test]
    fn every_kind_of_finding_is_in_the_alert_for_its_verdict() {
        let alerts = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/alerts.yml"));
        for (verdict, alert) in [
            (Verdict::Down, "ClusterDown"),
            (Verdict::Degraded, "ClusterDegraded"),
            (Verdict::Healthy, "ClusterHasWarnings"),
        ] {
            let kinds = FindingKind::ALL.iter().filter(|kind| kind.verdict() == verdict);
            let names: Vec<_> = kinds.map(|kind| kind.as_str()).collect();
            let rule = format!(
                "- alert: {alert}\n        expr: max by (job, kind) (quorate_findings{{kind=~\"{}\"}}) > 0\n",
                names.join("|")
            );
            assert!(alerts.contains(&rule), "docs/alerts.yml lacks\n{rule}");
        }
    }
}
