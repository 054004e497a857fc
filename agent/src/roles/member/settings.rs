//! Converts the configuration into each component's settings.

use std::sync::Arc;
use std::time::Duration;

use host::memory::Buffer;
use raft::PeerListener;

use super::join_guard::PasswordGuard;
use super::seeds;
use crate::config::limits::{Limits, lease_ttl_min_s};
use crate::config::{ClusterState, Config, Quota, Url};
use crate::member::execute::watch;
use crate::member::identify::http_rules;
use crate::member::model::index_memory;

/// Maximum bytes of raft log kept for lagging members, regardless of the number of entries.
const LOG_BYTES_MAX: u64 = 512 << 20;

/// The services' limits.
pub fn limits(config: &Config) -> Limits {
    Limits {
        request_bytes_max: config.limits.request_bytes_max,
        txn_ops_max: config.limits.txn_ops_max,
        quota_bytes: match config.limits.quota {
            Quota::Unlimited => None,
            Quota::Bytes(bytes) => Some(bytes),
        },
        slow_request: config.slow.unary,
        lease_ttl_min_s: lease_ttl_min_s(config.timing.election_ms),
        election_ms: config.timing.election_ms,
    }
}

/// HTTP settings of the client port.
pub fn web(config: &Config) -> http_rules::HttpRules {
    let web = &config.web;
    let access = http_rules::Access::new(&web.origins, &web.hosts);
    http_rules::HttpRules::new(access, web.gateway, web.v2, web.discovery)
}

/// The watch hub's options.
pub fn watching(config: &Config) -> watch::Options {
    let limits = limits(config);
    let usual = store::watch::Limits {
        total_bytes_max: Buffer::WatchOutboxes.bytes(),
        stream_bytes_max: Buffer::WatchBatch.bytes(),
        recent_bytes_max: Buffer::WatchBatch.bytes(),
        catch_up_bytes_max: Buffer::WatchBatch.bytes(),
        revision_bytes_max: Buffer::WatchOutboxes.bytes(),
        ..Default::default()
    };
    watch::Options {
        limits: store::watch::Limits {
            fragment_bytes_max: host::limit(
                "watch fragment bytes",
                limits.message_bytes_max(),
                128..=2048,
            ),
            stream_bytes_max: host::limit(
                "watch outbox bytes",
                usual.stream_bytes_max,
                512..=16_384,
            ),
            recent_bytes_max: host::limit("watch cache bytes", usual.recent_bytes_max, 64..=16_384),
            response_bytes_max: host::limit(
                "watch response bytes",
                usual.response_bytes_max,
                16..=4096,
            ),
            catch_up_revisions_max: host::limit(
                "watch catch-up revisions",
                usual.catch_up_revisions_max,
                1..=8,
            ),
            catch_up_bytes_max: host::limit(
                "watch catch-up bytes",
                usual.catch_up_bytes_max,
                16..=16_384,
            ),
            revision_bytes_max: host::limit(
                "watch revision bytes",
                usual.revision_bytes_max,
                600..=4096,
            ),
            ..usual
        },
        progress_interval: config.watch_progress_interval,
        request_bytes_max: limits.message_bytes_max(),
    }
}

/// The consensus layer's configuration.
pub fn raft(
    config: &Config,
    peer_listeners: Vec<PeerListener>,
    peer_tls: Option<tls::Client>,
    observers: raft::Observers,
) -> raft::Config {
    let initial_members = config.initial_members.iter();
    let platform = raft::Platform { desired_size: config.boot.cluster_size, ..Default::default() }
        .limited_to(config.placement.voters_max);
    raft::Config {
        name: config.name.clone(),
        data_dir: config.data_dir.clone(),
        peer_listeners,
        peer_tls,
        peer_local_address: config.urls.peer_local_address,
        advertise_peer_urls: texts(&config.urls.advertise_peer),
        initial_cluster: initial_members.map(|m| (m.name.clone(), texts(&m.peer_urls))).collect(),
        initial_cluster_token: config.cluster_token.clone(),
        bootstrap_fault: config.check_bootstrap().err().map(|fault| fault.to_string()),
        bootstrap_policy: config.bootstrap_policy,
        force_new_cluster: config.force_new_cluster,
        join_existing: config.cluster_state == ClusterState::Existing,
        join: config.join.as_ref().map(|seeds| raft::JoinSettings {
            name: config.name.clone(),
            client_urls: texts(&config.urls.advertise_client),
            seeds: seeds::source(seeds),
            finding: super::restart::finding(),
            boot: raft::BootSettings::of_seeds(seeds::source(seeds)),
        }),
        heartbeat_interval: Duration::from_millis(config.timing.heartbeat_ms),
        election_timeout: Duration::from_millis(config.timing.election_ms),
        pre_vote: config.timing.pre_vote,
        snapshot_count: config.tuning.snapshot_count,
        snapshot_catchup_entries: config.tuning.snapshot_catchup_entries,
        log_bytes_max: LOG_BYTES_MAX,
        strict_reconfig_check: config.strict_reconfig_check,
        sheds_clients: config.sheds_clients,
        placement: config.placement.clone(),
        disk: raft::DiskSettings {
            log_dir: config.wal_dir.clone(),
            batching: storage::Batching {
                delay: config.tuning.batch_interval,
                rows: config.tuning.batch_rows_max,
            },
        },
        max_learners: config.limits.learners_max,
        controller_config: raft::ControllerConfig {
            timers: timers(config),
            platform: tokio::sync::watch::channel(platform).1,
            removed_names: config.join.as_ref().and_then(seeds::removed_names),
            join_guard: Some(Arc::new(PasswordGuard::new(config))),
            is_paused: config.boot.is_paused,
            waits: raft::OperatorWaits::default(),
            surroundings: raft::Surroundings::default(),
        },
        store: store::Options {
            value_bytes_max: host::limit(
                "value cache bytes",
                config.tuning.value_cache_bytes(config.tuning.memory_bytes),
                64..=65_536,
            ),
            unpacked_deletion_bytes_max: host::limit(
                "unpacked deletion bytes",
                Buffer::DatabaseQueue.bytes(),
                256..=2048,
            ),
            max_txn_ops: config.limits.txn_ops_max,
            response_bytes_max: Buffer::RowLists.bytes(),
            single_response_bytes_max: Buffer::SingleResponse.bytes(),
            large_index_bytes: Buffer::KeyIndex.bytes() as u64,
            report_large_index: index_memory::warn,
        },
        observers,
    }
}

/// The timers of the membership controller.
pub fn timers(config: &Config) -> raft::Timers {
    raft::Timers::new(config.boot.dead_after, config.boot.scaled_second.as_secs_f64())
}

/// URLs as strings, in their configured spelling.
pub fn texts(urls: &[Url]) -> Vec<String> {
    urls.iter().map(|url| url.as_str().to_owned()).collect()
}
