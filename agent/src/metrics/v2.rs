//! Counters of v2 key requests, under etcd's names: `/v2/stats/store`, `etcd_http_*` and `etcd_debugging_store_*`.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use http::{Method, StatusCode};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use serde::Serialize;
use store::v2::Write;
use store::{Op, Outcome, Reply};

use super::encode::counter;
use super::http_requests::{HttpMetrics, MethodLabel};

const HTTP_NAMES: [(&str, &str); 3] = [
    ("etcd_http_received", "Valid and authorized v2 key requests, without watches"),
    ("etcd_http_failed", "Valid and authorized v2 key requests that failed, by HTTP status"),
    (
        "etcd_http_successful_duration_seconds",
        "Latency of successful v2 key requests in seconds, without watches",
    ),
];

/// Success and failure counters.
#[derive(Debug, Default)]
struct Outcomes {
    success: AtomicU64,
    fail: AtomicU64,
}

impl Outcomes {
    fn count(&self, is_good: bool) {
        if is_good { &self.success } else { &self.fail }.fetch_add(1, Relaxed);
    }

    fn total(&self) -> u64 {
        self.success.load(Relaxed) + self.fail.load(Relaxed)
    }
}

/// Reads are counted where they are answered, everything else where it is applied: on every member.
#[derive(Debug, Default)]
pub struct V2Metrics {
    gets: Outcomes,
    sets: Outcomes,
    deletes: Outcomes,
    updates: Outcomes,
    creates: Outcomes,
    swaps: Outcomes,
    compared_deletes: Outcomes,
    expired: AtomicU64,
    plain_reads: AtomicU64,
    recursive_reads: AtomicU64,
    watch_requests: AtomicU64,
    http: HttpMetrics,
}

/// A valid and authorized key request whose outcome is still to be counted.
#[derive(Debug)]
pub struct CountedV2Request {
    metrics: Arc<V2Metrics>,
    method: MethodLabel,
    is_watch: bool,
}

impl CountedV2Request {
    /// Counts the outcome. As in etcd, a watch counts only if it fails.
    pub fn finish(self, status: StatusCode, took: Duration) {
        if !status.is_success() {
            self.metrics.http.responded(self.method, status);
        } else if !self.is_watch {
            self.metrics.http.took(self.method, took);
        }
    }
}

/// The numbers so far, in etcd's order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct V2Counts {
    gets_success: u64,
    gets_fail: u64,
    sets_success: u64,
    sets_fail: u64,
    delete_success: u64,
    delete_fail: u64,
    update_success: u64,
    update_fail: u64,
    create_success: u64,
    create_fail: u64,
    compare_and_swap_success: u64,
    compare_and_swap_fail: u64,
    compare_and_delete_success: u64,
    compare_and_delete_fail: u64,
    expire_count: u64,
    watchers: u64,
}

impl V2Metrics {
    /// Counts a GET or HEAD that is not a watch.
    pub fn read_received(
        self: &Arc<Self>,
        method: &Method,
        is_quorum_read: bool,
        is_recursive: bool,
    ) -> CountedV2Request {
        let reads = if is_recursive { &self.recursive_reads } else { &self.plain_reads };
        reads.fetch_add(1, Relaxed);
        self.received(if is_quorum_read {
            MethodLabel::QUORUM_GET
        } else {
            MethodLabel::of(method)
        })
    }

    /// Counts a PUT, POST or DELETE.
    pub fn write_received(self: &Arc<Self>, method: &Method) -> CountedV2Request {
        self.received(MethodLabel::of(method))
    }

    /// Counts a GET with `wait=true`.
    pub fn watch_received(self: &Arc<Self>) -> CountedV2Request {
        self.watch_requests.fetch_add(1, Relaxed);
        CountedV2Request {
            metrics: self.clone(),
            method: MethodLabel::of(&Method::GET),
            is_watch: true,
        }
    }

    fn received(self: &Arc<Self>, method: MethodLabel) -> CountedV2Request {
        self.http.received(method);
        CountedV2Request { metrics: self.clone(), method, is_watch: false }
    }

    /// A read was answered.
    pub fn read(&self, is_good: bool) {
        self.gets.count(is_good);
    }

    /// Counts an expired key.
    pub fn expired(&self) {
        self.expired.fetch_add(1, Relaxed);
    }

    /// A command was applied.
    pub fn applied(&self, op: &Op, outcome: &Outcome) {
        let Op::V2(request) = op else { return };
        let outcomes = match request.write {
            Write::Set(..) => &self.sets,
            Write::Create(..) | Write::CreateInOrder(..) => &self.creates,
            Write::Update(..) => &self.updates,
            Write::CompareAndSwap(..) => &self.swaps,
            Write::Delete(..) => &self.deletes,
            Write::CompareAndDelete(..) => &self.compared_deletes,
            Write::Expire(_) => return,
        };
        outcomes.count(matches!(outcome, Ok(Reply::V2(Ok(_)))));
    }

    /// The current counters; `watchers` is the number of active v2 watches.
    pub fn counts(&self, watchers: usize) -> V2Counts {
        let both =
            |outcomes: &Outcomes| (outcomes.success.load(Relaxed), outcomes.fail.load(Relaxed));
        let (gets_success, gets_fail) = both(&self.gets);
        let (sets_success, sets_fail) = both(&self.sets);
        let (delete_success, delete_fail) = both(&self.deletes);
        let (update_success, update_fail) = both(&self.updates);
        let (create_success, create_fail) = both(&self.creates);
        let (compare_and_swap_success, compare_and_swap_fail) = both(&self.swaps);
        let (compare_and_delete_success, compare_and_delete_fail) = both(&self.compared_deletes);
        V2Counts {
            gets_success,
            gets_fail,
            sets_success,
            sets_fail,
            delete_success,
            delete_fail,
            update_success,
            update_fail,
            create_success,
            create_fail,
            compare_and_swap_success,
            compare_and_swap_fail,
            compare_and_delete_success,
            compare_and_delete_fail,
            expire_count: self.expired.load(Relaxed),
            watchers: watchers as u64,
        }
    }
}

impl Collector for V2Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        self.http.encode(e, HTTP_NAMES)?;
        let reads = [
            ("get", self.plain_reads.load(Relaxed)),
            ("getRecursive", self.recursive_reads.load(Relaxed)),
        ];
        let help = "v2 reads on this member, including failed ones";
        by_action(e, "etcd_debugging_store_reads", help, &reads)?;
        let writes = [
            ("compareAndDelete", self.compared_deletes.total()),
            ("compareAndSwap", self.swaps.total()),
            ("create", self.creates.total()),
            ("delete", self.deletes.total()),
            ("set", self.sets.total()),
            ("update", self.updates.total()),
        ];
        let help = "v2 writes applied, including failed ones";
        by_action(e, "etcd_debugging_store_writes", help, &writes)?;
        let expired = self.expired.load(Relaxed) as f64;
        counter(e, "etcd_debugging_store_expires", "v2 keys that expired", expired)?;
        let watches = self.watch_requests.load(Relaxed) as f64;
        counter(e, "etcd_debugging_store_watch_requests", "v2 watch requests", watches)
    }
}

fn by_action(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    counts: &[(&str, u64)],
) -> fmt::Result {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for &(action, count) in counts {
        ConstCounter::new(count).encode(family.encode_family(&[("action", action)])?)?;
    }
    Ok(())
}
