//! The state that the charm keeps about its unit between hooks.
//!
//! Only what cannot be observed is stored; everything else is gathered in each hook. The file is written atomically,
//! before the step that relies on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::options::Options;
use super::status::ObservedFault;

/// The contents of the state file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredState {
    /// The unit leaves or has left: nothing may start its service again.
    pub leaving: Option<Leaving>,
    /// Why the unit began to leave, although its member may still run. If that hook fails, the watcher's hooks and actions
    /// can run before its retry, and must not bring the member back.
    pub departure: Option<Leaving>,
    /// The member's data directory. Chosen once, because data is never moved automatically.
    pub data_dir: Option<PathBuf>,
    /// True once that directory has this application's owner marker.
    pub is_marked: bool,
    /// The generation that the service was last started with successfully.
    pub running: Option<Generation>,
    /// The options behind `running`, used as the fallback for invalid options.
    pub options: Option<Options>,
    /// True once the member was ready with `running`, which makes it a valid rollback target.
    pub is_proven: bool,
    /// The generation that failed. It is not retried until some part of it changes.
    pub refused: Option<RefusedGeneration>,
    /// What has kept the pending rolling restart from starting.
    pub restart_wait: RestartWait,
    /// Locks that a killed hook may have left, to release once the member is ready.
    pub leftover_locks: Option<LeftoverLocks>,
    /// A source whose release was rejected. Retried when the options change, or much later.
    pub refused_source: Option<FailedSource>,
    /// A source that was unreachable. Retried after a short delay.
    pub unreachable: Option<FailedSource>,
    /// Cached result of fetching the resource `release`.
    pub resource: Option<CachedResource>,
    /// The release that was fetched for a source.
    pub fetched: Option<Fetched>,
    /// The release that the operator rolled back. Not used again until another release is configured.
    pub held_back: Option<String>,
    /// The release that the operator or the charm rolled back last, until it runs again. No rollback returns to it.
    pub rejected: Option<String>,
    /// Cached release ID of the bundled agent, so that the file is not hashed in every hook.
    pub carried: Option<Carried>,
    /// Since when a live unit has run another revision of the charm, in Unix seconds.
    pub other_charm_since_s: Option<u64>,
    /// Peer URLs seen earlier, used as seeds when the databag is empty.
    pub seeds: BTreeSet<String>,
    /// When each member was first seen without a unit, in Unix seconds, by member name. Without `goal-state`, this is
    /// the record of the departed hooks.
    pub gone_since_s: BTreeMap<String, u64>,
    /// The fault in the unit's status, if its remedy applies only once it has lasted.
    pub observed_fault: Option<ObservedFault>,
    /// Scheduled backups.
    pub backups: BackupState,
}

/// Why the unit left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Leaving {
    /// The unit is being removed.
    Removed,
    /// The unit's storage is detaching or detached, and may be reattached.
    Storage,
}

/// Everything a start of the service depends on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Generation {
    /// Id of the release.
    pub release: String,
    /// Text of `member.env`.
    pub member_env: String,
    /// Text of the service's unit file.
    pub unit_file: String,
}

/// The obstacles that a rolling restart has met so far. Times are Unix seconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestartWait {
    /// When the lock was last refused although there was a quorum. Another member may have restarted since.
    pub refused_at_s: Option<u64>,
    /// Since when the alarm NOSPACE has rejected the lock.
    pub no_space_since_s: Option<u64>,
    /// The current series of requests that found no quorum.
    pub no_quorum: Option<FailedRequests>,
    /// Since when a fault of another voter has postponed the restart.
    pub postponed_since_s: Option<u64>,
}

/// When the first and the last of a series of requests failed, in Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRequests {
    /// The start of the first request.
    pub first_s: u64,
    /// The end of the last request.
    pub last_s: u64,
}

/// The restart lock, and the lock of a trial.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftoverLocks {
    /// Name of the change that was on trial, if any; see [`super::trial`].
    pub change: Option<String>,
}

/// A generation that did not become ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedGeneration {
    /// The generation that failed.
    pub generation: Generation,
    /// Name of the failed change, published to the other units; see [`super::trial`].
    #[serde(default)]
    pub change: Option<String>,
    /// The status message.
    pub message: String,
    /// True if the generation failed because its ports were in use. It is retried when they are free.
    #[serde(default)]
    pub is_for_ports: bool,
    /// True if the previous generation did not become ready either, for example because another member failed at the
    /// same time. The generation is retried once, when the member is ready again.
    #[serde(default)]
    pub is_inconclusive: bool,
}

/// A source from which no release could be installed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedSource {
    /// The URL and checksum, or the resource's stamp and checksum.
    pub source: String,
    /// The status message.
    pub message: String,
    /// Time of the attempt, in Unix seconds.
    #[serde(default)]
    pub at_s: u64,
}

/// The resource `release`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resource {
    /// No resource is attached.
    None,
    /// A file is attached.
    File {
        /// The path that Juju downloaded the file to.
        path: PathBuf,
        /// Changes when the file is replaced.
        stamp: String,
    },
    /// Fetching the resource failed with this error.
    Unknown(String),
}

/// A cached result of fetching the resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedResource {
    /// The resource.
    pub resource: Resource,
    /// Option `source-sum` at the time of the fetch.
    pub sum: Option<String>,
    /// Time of the fetch, in Unix seconds.
    pub at_s: u64,
}

/// A source and the release that came from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fetched {
    /// As in [`FailedSource::source`].
    pub source: String,
    /// Id of the release.
    pub id: String,
}

/// The bundled agent's file when it was last hashed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Carried {
    /// Size, change time and inode. Equal values mean that the file is unchanged.
    pub stamp: (u64, i64, i64, u64),
    /// The release ID derived from the file's content.
    pub id: String,
}

/// Stored state of scheduled backups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupState {
    /// Fingerprint of the configuration that the service was started with.
    pub(crate) started_with: String,
    /// No store is configured, so the unit keeps its own backups.
    pub(crate) is_local: bool,
    /// True once the backup store and the member have been probed with that configuration.
    pub(crate) is_checked: bool,
    /// The problem found by the last check.
    pub(crate) problem: Option<String>,
    /// Since when `problem` is that the member does not serve the check, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unavailable_since_s: Option<u64>,
    /// The revision that a later check expects in the backup store.
    pub(crate) awaited: Option<AwaitedRevision>,
}

/// A revision seen on the member that the backup store must eventually contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AwaitedRevision {
    pub(crate) revision: u64,
    /// When the revision was seen, in Unix seconds.
    pub(crate) since_s: u64,
}
