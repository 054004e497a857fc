//! The state that the charm keeps about its unit between hooks.
//!
//! Only what cannot be observed is stored; everything else is gathered in each hook. The file is written atomically,
//! before the step that relies on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::backup::BackupState;
use crate::files::{self, FileError};
use crate::options::Options;
use crate::restore::RestoreAttempt;

/// Mode of the file: root only.
const MODE: u32 = 0o600;

/// The contents of the state file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredState {
    /// The unit leaves or has left: nothing may start its service again.
    pub leaving: Option<Leaving>,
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
    /// Cached release ID of the bundled agent, so that the file is not hashed in every hook.
    pub carried: Option<Carried>,
    /// Peer URLs seen earlier, used as seeds when the databag is empty.
    pub seeds: BTreeSet<String>,
    /// When each member was first seen without a unit, in Unix seconds, by member name.
    pub gone_since_s: BTreeMap<String, u64>,
    /// Scheduled backups.
    pub backups: BackupState,
    /// A restore that this unit began, until a hook has seen whether Juju committed it.
    pub restore_attempt: Option<RestoreAttempt>,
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

/// A generation that did not become ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedGeneration {
    /// The generation that failed.
    pub generation: Generation,
    /// Name of the failed change, published to the other units; see [`crate::trial`].
    #[serde(default)]
    pub change: Option<String>,
    /// The status message.
    pub message: String,
    /// True if the generation failed because its ports were in use. It is retried when they are free.
    #[serde(default)]
    pub is_for_ports: bool,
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

/// The file that holds the stored state.
#[derive(Debug, Clone)]
pub struct StateFile(PathBuf);

impl StateFile {
    /// The state file in `folder`.
    pub fn new(folder: &Path) -> Self {
        Self(folder.join("state.json"))
    }

    /// Reads the state. Returns the default if the file is missing or in an unknown format, because the charm can work
    /// without it.
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub fn read(&self) -> Result<StoredState, FileError> {
        let text = files::read(&self.0)?.unwrap_or_default();
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }

    /// Writes the state atomically.
    ///
    /// # Errors
    ///
    /// When the file cannot be written.
    pub fn write(&self, stored: &StoredState) -> Result<(), FileError> {
        let text =
            serde_json::to_string_pretty(stored).expect("the state always serializes to JSON");
        files::write(&self.0, &text, MODE).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_state_round_trips() {
        let dir = tempfile::tempdir().unwrap();
        let state_file = StateFile::new(dir.path());
        assert_eq!(state_file.read().unwrap(), StoredState::default());
        let stored = StoredState {
            leaving: Some(Leaving::Storage),
            seeds: ["http://10.0.0.1:2380".to_owned()].into(),
            gone_since_s: [("etcd-1".to_owned(), 7)].into(),
            ..StoredState::default()
        };
        state_file.write(&stored).unwrap();
        assert_eq!(state_file.read().unwrap(), stored);
    }
}
