//! The rules of cluster health, shared by `quorate admin status`, the status page, `quoratectl status` and the charm.
//!
//! A front end collects [`Facts`], calls [`findings`], and words each [`Finding`] with the remedies that its user has.
//! [`Verdict::of`] sums the findings up. [`QuotaUsage`] and [`Validity`] hold the thresholds for quotas and certificates.
//! [`may_stop`] is the rule by which a member says whether it may stop, and [`VoterSet`] decides what a quorum is, also for `raft`.
//! [`is_outdated`] tells the deployers which members they must leave alone, and [`has_history_files`] which ones they
//! cannot roll back in place.
//!
//! The crate does no I/O, reads no clock and depends only on serde, because every hook of the charm links it
//! (docs/design/decisions/0022-one-list-of-health-findings.md).

mod backup_shortage;
mod example;
mod facts;
mod findings;
mod impairment;
mod kind;
mod large_index;
mod limit_counts;
mod open_ports;
mod stop;
#[cfg(test)]
mod tests;
mod voter_set;
mod window;
mod zone;

pub use backup_shortage::{BackupShortage, MissingBackup};
pub use facts::{ClusterSize, Expiry, Facts, Progress, Quorum, QuotaUsage, Validity};
pub use findings::{Finding, Verdict, findings};
pub use impairment::Impairment;
pub use kind::FindingKind;
pub use large_index::LargeIndex;
pub use limit_counts::LimitCounts;
pub use open_ports::{OpenPorts, join_proof_advice};
pub use stop::{StopVerdict, VoterState, may_stop};
pub use voter_set::{REPLICAS_MAX, VoterSet, quorum_size};
pub use window::{PREVIOUS_RELEASE, has_history_files, is_outdated, predates_history_files};
pub use zone::{CriticalZone, ZONE_RULE, is_zone_name};
