//! Info metrics for this member's identity and version: the value is 1 and the labels carry the data.

use std::fmt;
use std::sync::Arc;

use api::ETCD_VERSION;
use api::etcdserverpb::AlarmType;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::member::Member;

/// Reads a member.
pub struct IdentityCollector(pub Arc<Member>);

impl fmt::Debug for IdentityCollector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("IdentityCollector")
    }
}

impl Collector for IdentityCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (member, encoder) = (&*self.0, &mut encoder);
        identity(member, encoder)?;
        feature_gates(member, encoder)?;
        alarms(member, encoder)
    }
}

/// A gauge that is 1 and says everything in its label.
fn label(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    label: (&str, &str),
) -> fmt::Result {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    ConstGauge::new(1u64).encode(family.encode_family(&[label])?)
}

fn identity(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let id = format!("{:x}", member.id());
    label(e, "etcd_server_id", "ID of this member", ("server_id", &id))?;
    let help = "etcd version that this member is compatible with";
    label(e, "etcd_server_version", help, ("server_version", ETCD_VERSION))?;
    let own = env!("CARGO_PKG_VERSION");
    label(e, "quorate_build", "Quorate version of this member", ("version", own))?;
    match member.store.read(|store| store.cluster_version().map(str::to_owned)) {
        None => Ok(()),
        Some(version) => {
            let version = version.rsplit_once('.').map_or(version.as_str(), |(minor, _)| minor);
            let help = "Version the cluster has agreed on";
            label(e, "etcd_cluster_version", help, ("cluster_version", version))
        }
    }
}

fn feature_gates(member: &Member, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let help = "Whether an etcd feature gate is enabled";
    let name = "etcd_server_feature_enabled";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for gate in &member.metrics.feature_gates {
        let labels = [("name", gate.name), ("stage", gate.stage)];
        let is_on = ConstGauge::new(u64::from(gate.is_on));
        is_on.encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn alarms(member: &Member, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let help = "Active alarms, by the member that raised them";
    let name = "etcd_debugging_server_alarms";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for alarm in member.store.read(|store| store.alarms()) {
        let kind = AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name());
        let id = format!("{:x}", alarm.member_id);
        let labels = [("alarm_type", kind), ("server_id", id.as_str())];
        ConstGauge::new(1u64).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}
