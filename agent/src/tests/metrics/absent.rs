//! etcd metrics that a member does not export, because the value would not mean what the name says.

const PHASES: &str = "the storage engine's commits have no such phases";
const FILES: &str = "snapshots for followers are streamed and not saved to a file";
const NO_PROXY: &str = "a member is not a proxy; see [proxy.md](proxy.md)";
const SEND_LOOP: &str = "each connection sends its own events; there is no shared send loop";

const LOG_WRITES: &str =
    "`etcd_disk_wal_fsync_duration_seconds` measures the WAL write and its fsync together";

/// Name and reason.
pub(super) const ABSENT: [(&str, &str); 29] = [
    ("etcd_debugging_disk_backend_commit_rebalance_duration_seconds", PHASES),
    ("etcd_debugging_disk_backend_commit_spill_duration_seconds", PHASES),
    ("etcd_debugging_disk_backend_commit_write_duration_seconds", PHASES),
    (
        "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
        "index and rows are compacted in one step, which \
         `etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds` measures",
    ),
    ("etcd_debugging_server_watch_send_loop_control_stream_duration_seconds", SEND_LOOP),
    ("etcd_debugging_server_watch_send_loop_progress_duration_seconds", SEND_LOOP),
    ("etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds", SEND_LOOP),
    ("etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds", SEND_LOOP),
    ("etcd_debugging_snap_save_marshalling_duration_seconds", FILES),
    ("etcd_debugging_snap_save_total_duration_seconds", FILES),
    ("etcd_disk_wal_write_bytes_total", LOG_WRITES),
    ("etcd_disk_wal_write_duration_seconds", LOG_WRITES),
    ("etcd_grpc_proxy_cache_hits_total", NO_PROXY),
    ("etcd_grpc_proxy_cache_keys_total", NO_PROXY),
    ("etcd_grpc_proxy_cache_misses_total", NO_PROXY),
    ("etcd_grpc_proxy_events_coalescing_total", NO_PROXY),
    ("etcd_grpc_proxy_watchers_coalescing_total", NO_PROXY),
    (
        "etcd_network_server_stream_failures_total",
        "`grpc_server_handled_total` reports how streams ended",
    ),
    ("etcd_proxy_dropped_total", NO_PROXY),
    ("etcd_proxy_handled_total", NO_PROXY),
    ("etcd_proxy_handling_duration_seconds", NO_PROXY),
    ("etcd_proxy_requests_total", NO_PROXY),
    ("etcd_server_go_version", "there is no Go runtime"),
    (
        "etcd_server_heartbeat_send_failures_total",
        "etcd counts late leader ticks, and Quorate has no ticks; unsent messages are counted in \
         `etcd_network_peer_sent_failures_total`",
    ),
    ("etcd_snap_db_fsync_duration_seconds", FILES),
    ("etcd_snap_db_save_total_duration_seconds", FILES),
    ("etcd_snap_fsync_duration_seconds", FILES),
    (
        "promhttp_metric_handler_requests_in_flight",
        "it describes a Go library that Quorate does not use",
    ),
    (
        "promhttp_metric_handler_requests_total",
        "it describes a Go library that Quorate does not use",
    ),
];
