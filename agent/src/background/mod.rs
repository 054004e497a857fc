//! A member's background tasks. Each runs until the node stops.

pub mod backup_record;
pub mod cluster_version;
pub mod compaction;
pub mod corruption;
pub mod disk_full;
pub mod fork_alarm;
pub mod latency_samples;
pub mod leader_log;
pub mod lease_expiry;
pub mod quota_alarm;
pub mod root_password;
pub mod stale_alarms;
pub mod v2_expiry;
