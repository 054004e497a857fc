//! Traffic with the other members, one series per peer.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use raft::{PeerStats, TransferStats};
use store::MemberId;

use crate::metrics::histogram;

/// Traffic sent to and received from each peer.
#[derive(Debug)]
pub struct PeerCollector {
    /// This member.
    pub own: MemberId,
    /// Members, this one included, and with `false` those that were removed.
    pub known: Vec<(MemberId, bool)>,
    /// The others.
    pub peers: Vec<PeerStats>,
}

impl Collector for PeerCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.connections(&mut encoder)?;
        for (name, help, label, value) in COUNTERS {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            for stats in &self.peers {
                let (peer, count) = (stats.peer.to_string(), ConstCounter::new(value(stats)));
                count.encode(family.encode_family(&[(*label, peer.as_str())])?)?;
            }
        }
        let mut family = encoder.encode_descriptor(
            "etcd_network_peer_round_trip_time_seconds",
            "Round-trip time to a peer in seconds",
            None,
            MetricType::Histogram,
        )?;
        for stats in &self.peers {
            let peer = stats.peer.to_string();
            let label = [("To", peer.as_str())];
            histogram::encode(family.encode_family(&label)?, &stats.round_trips)?;
        }
        self.snapshots(&mut encoder, "send", "To", |stats| &stats.snapshots_sent)?;
        self.snapshots(&mut encoder, "receive", "From", |stats| &stats.snapshots_received)
    }
}

impl PeerCollector {
    fn connections(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let connected = self.peers.iter().map(|stats| (stats.peer, stats.connections > 0));
        self.flags(encoder, "etcd_network_known_peers", KNOWN, self.known.iter().copied())?;
        self.flags(
            encoder,
            "etcd_network_active_peers",
            "Members with an open connection",
            connected,
        )?;
        let own = self.own.to_string();
        let mut family = encoder.encode_descriptor(
            "etcd_network_disconnected_peers",
            "Peer connections that were closed",
            None,
            MetricType::Counter,
        )?;
        for stats in &self.peers {
            let peer = stats.peer.to_string();
            let labels = [("Local", own.as_str()), ("Remote", peer.as_str())];
            ConstCounter::new(stats.disconnections).encode(family.encode_family(&labels)?)?;
        }
        Ok(())
    }

    /// One or zero for each member.
    fn flags(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        name: &str,
        help: &str,
        members: impl Iterator<Item = (MemberId, bool)>,
    ) -> fmt::Result {
        let own = self.own.to_string();
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (member, is_set) in members {
            let member = member.to_string();
            let labels = [("Local", own.as_str()), ("Remote", member.as_str())];
            ConstGauge::new(u64::from(is_set)).encode(family.encode_family(&labels)?)?;
        }
        Ok(())
    }

    /// etcd's counters lack the `_total` suffix that OpenMetrics requires, so they are declared as gauges
    /// here.
    fn snapshots(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        direction: &str,
        label: &str,
        of: fn(&PeerStats) -> &TransferStats,
    ) -> fmt::Result {
        for (what, help, value) in TRANSFERS {
            let name = format!("etcd_network_snapshot_{direction}_{what}");
            let mut family = encoder.encode_descriptor(&name, help, None, MetricType::Gauge)?;
            for stats in &self.peers {
                let (peer, count) = (stats.peer.to_string(), ConstGauge::new(value(of(stats))));
                count.encode(family.encode_family(&[(label, peer.as_str())])?)?;
            }
        }
        let name = format!("etcd_network_snapshot_{direction}_total_duration_seconds");
        let help = "Duration of successful snapshot transfers in seconds, including installation";
        let mut family = encoder.encode_descriptor(&name, help, None, MetricType::Histogram)?;
        for stats in &self.peers {
            let peer = stats.peer.to_string();
            let label = [(label, peer.as_str())];
            histogram::encode(family.encode_family(&label)?, &of(stats).took)?;
        }
        Ok(())
    }
}

const KNOWN: &str = "Members of the cluster, this one included; 0 for those that were removed";

type Value = fn(&PeerStats) -> u64;

/// Name without `_total`, help, label and value of each counter.
const COUNTERS: &[(&str, &str, &str, Value)] = &[
    ("etcd_network_peer_sent_bytes", "Bytes sent to a peer", "To", |stats| stats.sent_bytes),
    ("etcd_network_peer_received_bytes", "Bytes received from a peer", "From", |stats| {
        stats.received_bytes
    }),
    (
        "etcd_network_peer_sent_failures",
        "Messages dropped for lack of a peer connection, and connections that failed while writing",
        "To",
        |stats| stats.send_failures,
    ),
    (
        "etcd_network_peer_received_failures",
        "Peer connections that failed while reading",
        "From",
        |stats| stats.receive_failures,
    ),
];

type TransferValue = fn(&TransferStats) -> u64;

/// End of the name, help and value.
const TRANSFERS: [(&str, &str, TransferValue); 3] = [
    ("success", "Snapshots transferred and installed", |stats| stats.succeeded),
    ("failures", "Snapshot transfers that failed", |stats| stats.failed),
    ("inflights_total", "Snapshot transfers in progress", |stats| stats.under_way),
];
