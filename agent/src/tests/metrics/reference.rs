//! etcd's metric names: the output of 3.4.23 and 3.5.1 with every option enabled, the labelled metrics that a single
//! member does not show, and additions of 3.6 and 3.7. Go runtime metrics are omitted.

/// In alphabetical order.
pub(super) const COUNTERS: &str = "\
    etcd_debugging_lease_granted_total \
    etcd_debugging_lease_renewed_total \
    etcd_debugging_lease_revoked_total \
    etcd_debugging_mvcc_db_compaction_keys_total \
    etcd_debugging_mvcc_delete_total \
    etcd_debugging_mvcc_events_total \
    etcd_debugging_mvcc_put_total \
    etcd_debugging_mvcc_range_total \
    etcd_debugging_mvcc_txn_total \
    etcd_debugging_server_lease_expired_total \
    etcd_debugging_store_expires_total \
    etcd_debugging_store_reads_total \
    etcd_debugging_store_watch_requests_total \
    etcd_debugging_store_writes_total \
    etcd_grpc_proxy_events_coalescing_total \
    etcd_http_failed_total \
    etcd_http_received_total \
    etcd_mvcc_delete_total \
    etcd_mvcc_put_total \
    etcd_mvcc_range_total \
    etcd_mvcc_txn_total \
    etcd_network_client_grpc_received_bytes_total \
    etcd_network_client_grpc_sent_bytes_total \
    etcd_network_disconnected_peers_total \
    etcd_network_peer_received_bytes_total \
    etcd_network_peer_received_failures_total \
    etcd_network_peer_sent_bytes_total \
    etcd_network_peer_sent_failures_total \
    etcd_network_server_stream_failures_total \
    etcd_network_snapshot_receive_failures \
    etcd_network_snapshot_receive_success \
    etcd_network_snapshot_send_failures \
    etcd_network_snapshot_send_success \
    etcd_proxy_dropped_total \
    etcd_proxy_handled_total \
    etcd_proxy_requests_total \
    etcd_server_client_requests_total \
    etcd_server_health_failures \
    etcd_server_health_success \
    etcd_server_healthchecks_total \
    etcd_server_heartbeat_send_failures_total \
    etcd_server_leader_changes_seen_total \
    etcd_server_learner_promote_failures \
    etcd_server_learner_promote_successes \
    etcd_server_proposals_failed_total \
    etcd_server_read_indexes_failed_total \
    etcd_server_slow_apply_total \
    etcd_server_slow_read_indexes_total \
    grpc_server_handled_total \
    grpc_server_msg_received_total \
    grpc_server_msg_sent_total \
    grpc_server_started_total \
    process_cpu_seconds_total \
    promhttp_metric_handler_requests_total";

/// In alphabetical order.
pub(super) const GAUGES: &str = "\
    etcd_cluster_version \
    etcd_debugging_auth_revision \
    etcd_debugging_mvcc_compact_revision \
    etcd_debugging_mvcc_current_revision \
    etcd_debugging_mvcc_db_compaction_last \
    etcd_debugging_mvcc_db_total_size_in_bytes \
    etcd_debugging_mvcc_keys_total \
    etcd_debugging_mvcc_pending_events_total \
    etcd_debugging_mvcc_slow_watcher_total \
    etcd_debugging_mvcc_total_put_size_in_bytes \
    etcd_debugging_mvcc_watch_stream_total \
    etcd_debugging_mvcc_watcher_total \
    etcd_debugging_server_alarms \
    etcd_debugging_store_watchers \
    etcd_disk_defrag_inflight \
    etcd_disk_wal_write_bytes_total \
    etcd_grpc_proxy_cache_hits_total \
    etcd_grpc_proxy_cache_keys_total \
    etcd_grpc_proxy_cache_misses_total \
    etcd_grpc_proxy_watchers_coalescing_total \
    etcd_mvcc_db_open_read_transactions \
    etcd_mvcc_db_total_size_in_bytes \
    etcd_mvcc_db_total_size_in_use_in_bytes \
    etcd_network_active_peers \
    etcd_network_known_peers \
    etcd_network_snapshot_receive_inflights_total \
    etcd_network_snapshot_send_inflights_total \
    etcd_server_feature_enabled \
    etcd_server_go_version \
    etcd_server_has_leader \
    etcd_server_healthcheck \
    etcd_server_id \
    etcd_server_is_leader \
    etcd_server_is_learner \
    etcd_server_proposals_applied_total \
    etcd_server_proposals_committed_total \
    etcd_server_proposals_pending \
    etcd_server_quota_backend_bytes \
    etcd_server_snapshot_apply_in_progress_total \
    etcd_server_version \
    os_fd_limit \
    os_fd_used \
    process_max_fds \
    process_open_fds \
    process_resident_memory_bytes \
    process_start_time_seconds \
    process_virtual_memory_bytes \
    process_virtual_memory_max_bytes \
    promhttp_metric_handler_requests_in_flight";

/// In alphabetical order.
pub(super) const HISTOGRAMS: &str = "\
    etcd_debugging_disk_backend_commit_rebalance_duration_seconds \
    etcd_debugging_disk_backend_commit_spill_duration_seconds \
    etcd_debugging_disk_backend_commit_write_duration_seconds \
    etcd_debugging_lease_ttl_total \
    etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds \
    etcd_debugging_mvcc_db_compaction_total_duration_milliseconds \
    etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds \
    etcd_debugging_server_watch_send_loop_control_stream_duration_seconds \
    etcd_debugging_server_watch_send_loop_progress_duration_seconds \
    etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds \
    etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds \
    etcd_debugging_snap_save_marshalling_duration_seconds \
    etcd_debugging_snap_save_total_duration_seconds \
    etcd_disk_backend_commit_duration_seconds \
    etcd_disk_backend_defrag_duration_seconds \
    etcd_disk_backend_snapshot_duration_seconds \
    etcd_disk_wal_fsync_duration_seconds \
    etcd_disk_wal_write_duration_seconds \
    etcd_http_successful_duration_seconds \
    etcd_mvcc_hash_duration_seconds \
    etcd_mvcc_hash_rev_duration_seconds \
    etcd_network_peer_round_trip_time_seconds \
    etcd_network_snapshot_receive_total_duration_seconds \
    etcd_network_snapshot_send_total_duration_seconds \
    etcd_proxy_handling_duration_seconds \
    etcd_server_apply_duration_seconds \
    etcd_server_range_duration_seconds \
    etcd_server_request_duration_seconds \
    etcd_snap_db_fsync_duration_seconds \
    etcd_snap_db_save_total_duration_seconds \
    etcd_snap_fsync_duration_seconds \
    grpc_server_handling_seconds";

/// Metrics used by etcd's stock alerts and dashboards (the mixin).
pub(super) const MIXIN: &str = "\
    etcd_server_has_leader etcd_server_leader_changes_seen_total \
    etcd_server_proposals_committed_total etcd_server_proposals_applied_total \
    etcd_server_proposals_pending etcd_server_proposals_failed_total \
    etcd_server_quota_backend_bytes etcd_mvcc_db_total_size_in_bytes \
    etcd_mvcc_db_total_size_in_use_in_bytes etcd_disk_wal_fsync_duration_seconds \
    etcd_disk_backend_commit_duration_seconds etcd_network_peer_round_trip_time_seconds \
    etcd_network_peer_sent_bytes_total etcd_network_peer_received_bytes_total \
    etcd_network_peer_sent_failures_total etcd_network_client_grpc_sent_bytes_total \
    etcd_network_client_grpc_received_bytes_total etcd_debugging_mvcc_watcher_total \
    etcd_debugging_mvcc_db_total_size_in_bytes grpc_server_started_total \
    grpc_server_handled_total grpc_server_handling_seconds grpc_server_msg_received_total \
    grpc_server_msg_sent_total process_resident_memory_bytes process_open_fds process_max_fds \
    process_cpu_seconds_total process_start_time_seconds";

/// Every metric name with its type.
pub(super) fn all() -> impl Iterator<Item = (&'static str, &'static str)> {
    [(COUNTERS, "counter"), (GAUGES, "gauge"), (HISTOGRAMS, "histogram")]
        .into_iter()
        .flat_map(|(names, kind)| names.split_whitespace().map(move |name| (name, kind)))
}
