//! How long unary requests take, from the request to the answer, by what they ask for.

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType;

use super::histogram::Histogram;
use super::latencies::{self, LatencyCounts};
use super::operations::happened;
use transport::rpc::method::{ALL, Method};

/// etcd's word for a transaction that does not enter the log.
const READONLY_TXN: &str = "ReadonlyTxn";

/// Calls that change keys.
const WRITES: [Method; 3] = [Method::Put, Method::DeleteRange, Method::Txn];

/// Histograms for failed and for successful requests, in that order.
type Outcomes = [Histogram; 2];

/// etcd's buckets.
fn outcomes() -> Outcomes {
    [(); 2].map(|()| Histogram::seconds(Duration::from_millis(1), 14))
}

/// As [`outcomes`], with fine buckets for successful requests.
fn fine_outcomes() -> Outcomes {
    let [bad, _] = outcomes();
    [bad, latencies::histogram()]
}

fn outcomes_of(method: Method) -> Outcomes {
    let is_fine = WRITES.contains(&method) || method == Method::Range;
    if is_fine { fine_outcomes() } else { outcomes() }
}

/// Unary requests.
pub struct RequestMetrics {
    by_method: Vec<Outcomes>,
    readonly_txns: Outcomes,
}

impl RequestMetrics {
    /// Creates the metrics with all counts at zero.
    pub fn new() -> Self {
        let by_method = ALL.iter().map(|method| outcomes_of(*method)).collect();
        Self { by_method, readonly_txns: fine_outcomes() }
    }

    /// The latencies of successful writes.
    pub fn writes(&self) -> LatencyCounts {
        LatencyCounts::of(WRITES.map(|method| &self.by_method[method as usize][1]))
    }

    /// The latencies of successful key reads.
    pub fn reads(&self) -> LatencyCounts {
        LatencyCounts::of([&self.by_method[Method::Range as usize][1], &self.readonly_txns[1]])
    }

    /// A request was answered; `only_reads` says that it was a transaction without writes.
    pub fn took(&self, method: Method, only_reads: bool, is_good: bool, took: Duration) {
        let outcomes =
            if only_reads { &self.readonly_txns } else { &self.by_method[method as usize] };
        outcomes[usize::from(is_good)].took(took);
    }

    /// Encodes the histograms, omitting empty ones.
    pub fn encode(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let name = "etcd_server_request_duration_seconds";
        let help = "Latency of unary requests by outcome, in seconds";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        let methods = ALL.iter().map(|method| type_label(*method)).zip(&self.by_method);
        for (type_label, outcomes) in methods.chain([(READONLY_TXN.into(), &self.readonly_txns)]) {
            for (success, histogram) in happened(outcomes) {
                let labels = [("success", success), ("type", &*type_label)];
                histogram.encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}

/// etcd's name for the proposal that a method makes. Methods without a proposal keep their own name.
fn type_label(method: Method) -> Cow<'static, str> {
    match method {
        Method::Compact => "Compaction".into(),
        _ if method.service() == "etcdserverpb.Auth" && !method.name().starts_with("Auth") => {
            format!("Auth{}", method.name()).into()
        }
        _ => method.name().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use transport::rpc::method::Kind;

    #[test]
    fn request_type_labels_match_etcd() {
        for (method, expected) in [
            (Method::Range, "Range"),
            (Method::Compact, "Compaction"),
            (Method::LeaseGrant, "LeaseGrant"),
            (Method::AuthEnable, "AuthEnable"),
            (Method::Authenticate, "Authenticate"),
            (Method::UserAdd, "AuthUserAdd"),
            (Method::RoleGrantPermission, "AuthRoleGrantPermission"),
            (Method::Status, "Status"),
        ] {
            assert_eq!(type_label(method), expected);
        }
    }

    #[test]
    fn transaction_is_counted_as_read_or_write_by_its_operations() {
        let (metrics, took) = (RequestMetrics::new(), Duration::from_millis(3));
        metrics.took(Method::Txn, false, true, took);
        metrics.took(Method::Put, false, true, took);
        metrics.took(Method::Put, false, false, took);
        metrics.took(Method::Txn, true, true, took);
        assert_eq!((metrics.writes().total(), metrics.reads().total()), (2, 1));
    }

    #[test]
    fn request_type_labels_are_unique() {
        let unary = || ALL.iter().filter(|method| method.kind() == Kind::Unary);
        let words: std::collections::BTreeSet<_> =
            unary().map(|method| type_label(*method)).collect();
        assert_eq!(words.len(), unary().count());
    }
}
