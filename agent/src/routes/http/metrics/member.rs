//! Metrics that are read from the member at every scrape.

use std::fmt;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::logging;
use crate::member::Member;
use crate::member::status::database_size::DatabaseSize;
use crate::metrics::{counter, gauge};

pub(super) const WAITS: &str = "quorate_operator_waits";
pub(super) const WAITS_HELP: &str =
    "Conditions that last until an operator acts; status and log have the remedy";

/// Also on the page of a process that does not serve clients.
pub(super) const HAS_LEADER: &str = "etcd_server_has_leader";
pub(super) const HAS_LEADER_HELP: &str = "Whether a leader exists";

/// Reads a member.
pub struct MemberCollector(pub Arc<Member>);

impl fmt::Debug for MemberCollector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MemberCollector")
    }
}

impl Collector for MemberCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (member, encoder) = (&*self.0, &mut encoder);
        consensus(member, encoder)?;
        database(member, encoder)?;
        process(member, encoder)
    }
}

fn flag(value: bool) -> f64 {
    f64::from(u8::from(value))
}

fn consensus(member: &Member, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let status = member.node.status();
    let metrics = &member.metrics;
    let e = encoder;
    gauge(e, HAS_LEADER, HAS_LEADER_HELP, flag(status.leader.is_some()))?;
    gauge(e, "etcd_server_is_leader", "Whether this member is the leader", flag(status.is_leader))?;
    gauge(
        e,
        "etcd_server_is_learner",
        "Whether this member is a learner",
        flag(status.is_learner()),
    )?;
    let changes = metrics.leader_changes() as f64;
    counter(e, "etcd_server_leader_changes_seen", "Leader changes seen", changes)?;
    // Gauges in spite of their names, as in etcd.
    let committed = status.committed_index as f64;
    gauge(e, "etcd_server_proposals_committed_total", "Last index committed", committed)?;
    let applied = status.applied_index as f64;
    gauge(e, "etcd_server_proposals_applied_total", "Last index applied", applied)?;
    let pending = member.node.proposals_pending() as f64;
    gauge(e, "etcd_server_proposals_pending", "Proposals waiting for their outcome", pending)?;
    let stalls = member.node.disk_stalls() as f64;
    let help = "Leadership transfers caused by a stalled WAL disk";
    counter(e, "quorate_disk_stalls", help, stalls)?;
    let help = "Whether this member sends its clients to the other members";
    gauge(e, "quorate_shedding_clients", help, flag(member.node.is_shedding()))?;
    let help = "Times that this member began to send its clients to the other members";
    counter(e, "quorate_shedding", help, member.node.times_shed() as f64)?;
    gauge(e, WAITS, WAITS_HELP, member.node.waits().list().len() as f64)?;
    let receiving: u64 =
        member.node.peer_stats().iter().map(|stats| stats.snapshots_received.under_way).sum();
    let help = "Whether a snapshot is being received or installed";
    let receiving = flag(receiving > 0);
    gauge(e, "etcd_server_snapshot_apply_in_progress_total", help, receiving)
}

fn database(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let size = DatabaseSize::of(member);
    let help = "Size in use plus what a defragmentation would release, in bytes; comparable with the quota";
    // The second name is the one before 3.4.
    for name in ["etcd_mvcc_db_total_size_in_bytes", "etcd_debugging_mvcc_db_total_size_in_bytes"] {
        gauge(e, name, help, size.total_bytes as f64)?;
    }
    let help = "Size of all key versions that have not been compacted, in bytes";
    gauge(e, "etcd_mvcc_db_total_size_in_use_in_bytes", help, size.in_use_bytes as f64)?;
    let help = "Size of the database file on disk, in bytes";
    gauge(e, "quorate_database_file_bytes", help, size.file_bytes as f64)?;
    let quota = member.space.quota.gauge();
    gauge(e, "etcd_server_quota_backend_bytes", "Database quota in bytes, -1 for none", quota)?;
    let is_low = flag(member.space.quota.is_low(member.applied.bytes_in_use()));
    gauge(e, "quorate_quota_low", "Whether the database is close to its quota", is_low)?;
    let help = "Compactions that this member has made to stay below its quota";
    counter(e, "quorate_quota_compactions", help, member.space.compaction.compactions() as f64)?;
    let reads = member.long_reads_under_way() as f64;
    let help = "Large or disk-backed reads in progress";
    gauge(e, "etcd_mvcc_db_open_read_transactions", help, reads)?;
    let rows = member.node.backend().pending_rows() as f64;
    gauge(e, "quorate_database_pending_rows", "Applied rows not yet written to the database", rows)
}

fn process(member: &Member, e: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let limit = host::memory::limit_bytes().map_or(-1.0, |bytes| bytes as f64);
    let help = "Memory of the machine, or the lower limit of the container, in bytes";
    gauge(e, "quorate_memory_limit_bytes", help, limit)?;
    let index = member.store.read(store::Store::index_bytes) as f64;
    let help = "Estimated memory of the key index and the v2 keys, in bytes";
    gauge(e, "quorate_key_index_bytes", help, index)?;
    let slow = member.metrics.slow_requests() as f64;
    let help = "Requests that took longer than --warning-unary-request-duration";
    counter(e, "quorate_slow_requests", help, slow)?;
    let audit = member.recorder.audit.as_ref();
    counter(
        e,
        "quorate_audit_lines_dropped",
        "Audit log lines dropped because the output was too slow or failed",
        audit.map_or(0, |audit| audit.dropped_total()) as f64,
    )?;
    let dropped = logging::dropped_total() as f64;
    counter(
        e,
        "quorate_log_lines_dropped",
        "Log lines dropped because the log output was too slow",
        dropped,
    )
}
