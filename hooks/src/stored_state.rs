//! The stored state: what the charm remembers about its unit from one hook to the next.
//!
//! Only what cannot be seen: everything else is gathered anew in each hook. The file is written
//! whole, before the step that relies on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::backup::BackupState;
use crate::files::{self, FileError};
use crate::options::Options;
use crate::restore::Attempt;

/// Mode of the file: root's own.
const MODE: u32 = 0o600;

/// What is stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredState {
    /// The unit leaves or has left: nothing may start its service again.
    pub leaving: Option<Leaving>,
    /// Where the member's data are. Chosen once: data do not move by themselves.
    pub data_dir: Option<PathBuf>,
    /// True when that directory has been marked as the application's own.
    pub is_marked: bool,
    /// What the service was last started with and got on with.
    pub running: Option<Generation>,
    /// The options that `running` was made from: what a bad one falls back to.
    pub options: Option<Options>,
    /// True once the member was ready with `running`: it is worth going back to.
    pub is_proven: bool,
    /// What did not work; not tried again until something in it changes.
    pub refused: Option<RefusedGeneration>,
    /// A source whose release was not taken; tried again when the options change, or much later.
    pub refused_source: Option<FailedSource>,
    /// A source that did not answer; tried again a while later.
    pub unreachable: Option<FailedSource>,
    /// What Juju said about the resource `release`.
    pub resource: Option<ResourceAnswer>,
    /// The release that was fetched for a source.
    pub fetched: Option<Fetched>,
    /// Release that a person rolled back from; not taken again until another is wanted.
    pub held_back: Option<String>,
    /// The carried agent and its release id, so that it is not read in every hook.
    pub carried: Option<Carried>,
    /// Peer URLs that were seen: somebody to ask when the databag is empty.
    pub seeds: BTreeSet<String>,
    /// Since when a member has had no unit, seconds since 1970, by member name.
    pub gone_since_s: BTreeMap<String, u64>,
    /// Scheduled backups.
    pub backups: BackupState,
    /// A restore that this unit began, until a hook has seen whether Juju committed it.
    pub restore_attempt: Option<Attempt>,
}

/// Why the unit left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Leaving {
    /// The unit is being removed.
    Removed,
    /// Its storage goes or went; it may come back.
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
    /// Which.
    pub generation: Generation,
    /// Name of the change that it was, for the other units; see [`crate::trial`].
    #[serde(default)]
    pub change: Option<String>,
    /// The line for the status.
    pub message: String,
    /// True when another program had its ports: it is tried again when they are free.
    #[serde(default)]
    pub is_for_ports: bool,
}

/// A source that no release came from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedSource {
    /// Address and sum, or the resource's.
    pub source: String,
    /// The line for the status.
    pub message: String,
    /// When it was tried, seconds since 1970.
    #[serde(default)]
    pub at_s: u64,
}

/// The resource `release`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resource {
    /// Nobody attached one.
    None,
    /// A file.
    File {
        /// Where Juju put it.
        path: PathBuf,
        /// Tells files apart.
        stamp: String,
    },
    /// Juju could not tell: the line it said.
    Unknown(String),
}

/// What Juju said about the resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceAnswer {
    /// The resource.
    pub resource: Resource,
    /// Option `source-sum` when it was asked.
    pub sum: Option<String>,
    /// When it was asked, seconds since 1970.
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

/// The carried agent's file, as it was read last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Carried {
    /// Size, time of change and inode: equal means not touched.
    pub stamp: (u64, i64, i64, u64),
    /// The id of its content.
    pub id: String,
}

/// The file that it is in.
#[derive(Debug, Clone)]
pub struct StateFile(PathBuf);

impl StateFile {
    /// The one in `folder`.
    pub fn new(folder: &Path) -> Self {
        Self(folder.join("state.json"))
    }

    /// What is stored; nothing when there is no file, or one of a release that wrote it otherwise: it can
    /// be done without.
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub fn read(&self) -> Result<StoredState, FileError> {
        let text = files::read(&self.0)?.unwrap_or_default();
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }

    /// Writes it.
    ///
    /// # Errors
    ///
    /// When that cannot be done.
    pub fn write(&self, stored: &StoredState) -> Result<(), FileError> {
        let text = serde_json::to_string_pretty(stored).expect("the state is always JSON");
        files::write(&self.0, &text, MODE).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_is_read_as_it_was_written() {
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
