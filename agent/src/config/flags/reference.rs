//! Checks the flag tables against the flags of each etcd release series.
//!
//! From `etcd --help` of 3.4.23 and 3.5.1 and the flag sets in the sources of 2.3, 3.5, 3.6 and the
//! main branch (3.7).

use std::collections::BTreeSet;

use super::{GROUPS, Group, find};

/// Flags that exist in every etcd release from 2.3 to 3.7.
const ALWAYS: &str = "\
    name data-dir wal-dir snapshot-count heartbeat-interval election-timeout listen-peer-urls \
    listen-client-urls max-wals initial-advertise-peer-urls initial-cluster \
    initial-cluster-state initial-cluster-token advertise-client-urls discovery \
    discovery-fallback discovery-proxy discovery-srv strict-reconfig-check cert-file key-file \
    client-cert-auth trusted-ca-file peer-cert-file peer-key-file peer-client-cert-auth \
    peer-trusted-ca-file cors enable-pprof force-new-cluster version help";

/// Flags that exist only in etcd 2.3.
const V2_3: &str =
    "ca-file peer-ca-file experimental-v3demo experimental-auto-compaction-retention";

/// Flags that exist in etcd 2.3 to 3.4.
const TO_V3_4: &str = "debug log-package-levels";

/// Flags that exist in etcd 2.3 to 3.5.
const TO_V3_5: &str = "\
    proxy proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout \
    proxy-read-timeout";

/// Flags that exist in etcd 2.3 to 3.6.
const TO_V3_6: &str = "max-snapshots";

/// New in 3.4 and still there.
const SINCE_V3_4: &str = "\
    config-file initial-election-tick-advance quota-backend-bytes backend-batch-interval \
    backend-batch-limit max-txn-ops max-request-bytes max-concurrent-streams \
    grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout enable-grpc-gateway \
    discovery-srv-name pre-vote auto-compaction-retention auto-compaction-mode client-crl-file \
    client-cert-allowed-hostname auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname \
    peer-auto-tls peer-crl-file cipher-suites host-whitelist auth-token bcrypt-cost \
    auth-token-ttl metrics listen-metrics-urls logger log-outputs log-level";

/// Flags that exist in etcd 3.4 and 3.5.
const V3_4_AND_V3_5: &str = "enable-v2 experimental-enable-v2v3";

/// Flags that exist in etcd 3.4 to 3.6.
const V3_4_TO_V3_6: &str = "\
    experimental-initial-corrupt-check experimental-corrupt-check-time \
    experimental-backend-bbolt-freelist-type experimental-enable-lease-checkpoint \
    experimental-enable-lease-checkpoint-persist \
    experimental-compaction-batch-limit experimental-peer-skip-client-san-verification \
    experimental-warning-apply-duration experimental-watch-progress-notify-interval";

/// New in 3.5 and still there.
const SINCE_V3_5: &str = "\
    backend-bbolt-freelist-type socket-reuse-port socket-reuse-address listen-client-http-urls \
    raft-read-timeout raft-write-timeout client-cert-file client-key-file peer-client-cert-file \
    peer-client-key-file self-signed-cert-validity tls-min-version tls-max-version log-format \
    enable-log-rotation log-rotation-config-json unsafe-no-fsync";

/// Flags that exist in etcd 3.5 and 3.6.
const V3_5_AND_V3_6: &str = "\
    v2-deprecation experimental-compact-hash-check-enabled experimental-compact-hash-check-time \
    experimental-bootstrap-defrag-threshold-megabytes experimental-compaction-sleep-interval \
    experimental-enable-distributed-tracing experimental-distributed-tracing-address \
    experimental-distributed-tracing-service-name experimental-distributed-tracing-instance-id \
    experimental-distributed-tracing-sampling-rate experimental-downgrade-check-time \
    experimental-max-learners experimental-memory-mlock \
    experimental-snapshot-catchup-entries experimental-stop-grpc-service-on-defrag \
    experimental-txn-mode-write-with-shared-buffer experimental-set-member-localaddr \
    experimental-warning-unary-request-duration";

/// New in 3.6 and still there in 3.7.
const SINCE_V3_6: &str = "\
    feature-gates memory-mlock discovery-token discovery-endpoints discovery-dial-timeout \
    discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout \
    discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert \
    discovery-key discovery-cacert discovery-user discovery-password \
    warning-unary-request-duration enable-distributed-tracing distributed-tracing-address \
    distributed-tracing-service-name distributed-tracing-instance-id \
    distributed-tracing-sampling-rate corrupt-check-time compact-hash-check-time \
    compaction-batch-limit compaction-sleep-interval peer-skip-client-san-verification \
    watch-progress-notify-interval warning-apply-duration bootstrap-defrag-threshold-megabytes \
    max-learners downgrade-check-time snapshot-catchup-entries disable-log-sampling";

const LINES: [(&str, &[&str]); 5] = [
    ("2.3", &[ALWAYS, V2_3, TO_V3_4, TO_V3_5, TO_V3_6]),
    ("3.4", &[ALWAYS, TO_V3_4, TO_V3_5, TO_V3_6, SINCE_V3_4, V3_4_AND_V3_5, V3_4_TO_V3_6]),
    (
        "3.5",
        &[
            ALWAYS,
            TO_V3_5,
            TO_V3_6,
            SINCE_V3_4,
            V3_4_AND_V3_5,
            V3_4_TO_V3_6,
            SINCE_V3_5,
            V3_5_AND_V3_6,
        ],
    ),
    ("3.6", &[ALWAYS, TO_V3_6, SINCE_V3_4, V3_4_TO_V3_6, SINCE_V3_5, V3_5_AND_V3_6, SINCE_V3_6]),
    ("3.7", &[ALWAYS, SINCE_V3_4, SINCE_V3_5, SINCE_V3_6]),
];

/// Flags that are not member settings, and so are not in the flag tables.
const GENERAL: [&str; 3] = ["config-file", "version", "help"];

fn names<'a>(parts: &[&'a str]) -> BTreeSet<&'a str> {
    parts.iter().flat_map(|part| part.split_whitespace()).collect()
}

#[test]
fn every_flag_of_every_etcd_release_is_in_the_tables() {
    for (line, parts) in LINES {
        let unknown: Vec<_> = names(parts)
            .into_iter()
            .filter(|name| find(name).is_none() && !GENERAL.contains(name))
            .collect();
        assert!(unknown.is_empty(), "flags of etcd {line} that are not in the tables: {unknown:?}");
    }
}

/// A flag that is neither etcd's nor marked as ours is a typo, here or in the tables.
#[test]
fn every_flag_is_from_etcd_or_listed_as_an_extension() {
    let parts: Vec<&str> = LINES.iter().flat_map(|(_, parts)| *parts).copied().collect();
    let etcds = names(&parts);
    for (group, flags) in GROUPS {
        for flag in flags {
            let is_etcds = etcds.contains(flag.name);
            assert_eq!(is_etcds, group != Group::Quorate, "--{} is in {group:?}", flag.name);
        }
    }
}
