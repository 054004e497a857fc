//! Keys, leases and watchers.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::member::Member;
use crate::metrics::{counter, gauge};

/// Reads a member.
pub struct KeyCollector(pub Arc<Member>);

impl fmt::Debug for KeyCollector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyCollector")
    }
}

impl Collector for KeyCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (member, encoder) = (&*self.0, &mut encoder);
        operations(member, encoder)?;
        revisions(member, encoder)?;
        leases(member, encoder)?;
        watching(member, encoder)
    }
}

/// Exported under both the names since etcd 3.4 and the older ones, which dashboards still use.
fn operations(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let store = &member.metrics.store;
    for (name, help, value) in [
        ("put", "Puts applied, also inside transactions", &store.puts),
        (
            "delete",
            "Deletions applied: one per range, and one per key of a revoked lease",
            &store.deletes,
        ),
        ("range", "Ranges read, also inside transactions and for comparisons", &store.ranges),
        ("txn", "Storage transactions with more than one operation", &store.txns),
    ] {
        for family in ["etcd_mvcc", "etcd_debugging_mvcc"] {
            counter(e, &format!("{family}_{name}"), help, value.load(Relaxed) as f64)?;
        }
    }
    Ok(())
}

fn revisions(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let store = &member.metrics.store;
    let put_bytes = store.put_bytes.load(Relaxed) as f64;
    let help = "Bytes of the keys and values written";
    gauge(e, "etcd_debugging_mvcc_total_put_size_in_bytes", help, put_bytes)?;
    let keys = member.store.read(|store| store.keys_total()) as f64;
    gauge(e, "etcd_debugging_mvcc_keys_total", "Live keys", keys)?;
    let current = member.store.current_revision() as f64;
    gauge(e, "etcd_debugging_mvcc_current_revision", "Current revision", current)?;
    let compacted = member.store.compact_revision() as f64;
    let help = "Revision of the last compaction";
    gauge(e, "etcd_debugging_mvcc_compact_revision", help, compacted)?;
    let auth = member.store.auth_revision() as f64;
    gauge(e, "etcd_debugging_auth_revision", "Revision of users and roles", auth)
}

fn leases(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let counts = member.lessor.counts();
    for (name, help, value) in [
        ("etcd_debugging_lease_granted", "Leases granted", counts.granted),
        ("etcd_debugging_lease_revoked", "Leases revoked", counts.revoked),
        ("etcd_debugging_lease_renewed", "Lease renewals served by this leader", counts.renewed),
        ("etcd_debugging_server_lease_expired", "Leases expired", counts.expired),
    ] {
        counter(e, name, help, value as f64)?;
    }
    let help = "TTL of granted leases in seconds";
    member.metrics.store.lease_ttls.describe(e, "etcd_debugging_lease_ttl_total", help)
}

fn watching(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let counters = member.watchers.counters();
    let watchers = counters.watchers() as f64;
    gauge(e, "etcd_debugging_mvcc_watcher_total", "Watchers", watchers)?;
    let slow = counters.slow_watchers() as f64;
    gauge(e, "etcd_debugging_mvcc_slow_watcher_total", "Watchers catching up", slow)?;
    let streams = counters.streams() as f64;
    gauge(e, "etcd_debugging_mvcc_watch_stream_total", "Watch streams", streams)?;
    let pending = counters.pending_events() as f64;
    gauge(e, "etcd_debugging_mvcc_pending_events_total", "Events not sent yet", pending)?;
    counter(e, "etcd_debugging_mvcc_events", "Events sent", counters.events() as f64)?;
    gauge(e, "etcd_debugging_store_watchers", "v2 watchers", member.v2.waiters.waiting() as f64)
}
