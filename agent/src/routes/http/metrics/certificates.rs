//! Metrics for certificate expiry and for connections rejected by TLS.

use std::fmt;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::member::identify::certificates::Certificates;

/// Reads the certificates in use.
#[derive(Debug)]
pub struct CertificateCollector(pub Arc<Certificates>);

impl Collector for CertificateCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let name = "quorate_certificate_expiry_seconds";
        let help =
            "Certificate expiry as a Unix time in seconds; for a bundle, the earliest expiry";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for expiry in self.0.expiries() {
            let labels = [("used_by", expiry.used.by), ("used_as", expiry.used.as_what)];
            ConstGauge::new(expiry.not_after_s).encode(family.encode_family(&labels)?)?;
        }
        let name = "quorate_connections_refused";
        let help = "Connections rejected for plaintext on a TLS port or a failed TLS handshake";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (port, count) in self.0.refused() {
            ConstCounter::new(count).encode(family.encode_family(&[("port", port)])?)?;
        }
        Ok(())
    }
}
