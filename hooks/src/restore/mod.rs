//! Restoring the whole application from a backup.
//!
//! One unit makes a new cluster of one member out of the backup ([`attempt`]) and announces it in its bag
//! of the peer relation. Every other unit that reads the announcement puts its data aside, repeats it in
//! its own bag, and joins those that have done so. The Juju leader records it in the application's bag.
//!
//! Juju's commit of the announcement is the commit of the restore. An attempt that was killed before is
//! undone by the unit's next hook: finishing it instead would let a machine that returns after a week
//! take the application back by a week.

mod attempt;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use juju::Level;
use serde::{Deserialize, Serialize};

use crate::data_dir::{self, DataDir};
use crate::decide::Run;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};
use crate::files;
use crate::run::Unit;
use crate::stored_state::{StateFile, StoredState};

pub use attempt::{Attempt, restore};

/// The key of the announcement, in the bags of units and application.
pub const KEY: &str = "restore";

/// The announcement of a restore. Of two the greater one counts: fields compare in their order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Restore {
    /// One more than that of the restore before it.
    pub serial: u64,
    /// When it began, seconds since 1970.
    pub at_s: u64,
    /// The cluster it made, as 16 hex digits.
    pub cluster_id: String,
    /// The revision that cluster began with.
    pub revision: u64,
}

impl Restore {
    /// The one in a bag.
    pub fn of(bag: &BTreeMap<String, String>) -> Option<Self> {
        serde_json::from_str(bag.get(KEY)?).ok()
    }

    /// The one that counts.
    pub fn newest(peer: &PeerRelation) -> Option<Self> {
        peer.units.values().chain([&peer.app, &peer.own]).filter_map(Self::of).max()
    }

    /// The one that counts, unless `bag` has it: then the rest of that bag is about a replaced cluster.
    pub fn missing_in(peer: &PeerRelation, bag: &BTreeMap<String, String>) -> Option<Self> {
        Self::newest(peer).filter(|newest| Self::of(bag).as_ref() != Some(newest))
    }

    /// As a bag has it.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a restore is always JSON")
    }
}

/// Brings the data directory in line with the restore that counts. True when the member was stopped
/// for that: the facts are outdated then.
///
/// # Errors
///
/// When the service cannot be stopped or a directory cannot be renamed.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    run: &Run,
    stored: &mut StoredState,
) -> Result<bool, Error> {
    let Some(peer) = &facts.peer else { return Ok(false) };
    let data_dir = &run.claim.data.path;
    let is_undone = attempt::conclude(unit, peer, data_dir, stored)?;
    let Some(restore) = Restore::missing_in(peer, &peer.own) else { return Ok(is_undone) };
    let data = DataDir::read(data_dir.clone())?;
    if data.cluster_id == peer.current_cluster_id() {
        return Ok(is_undone);
    }
    stop_member(unit)?;
    stored.seeds.clear();
    stored.is_proven = false;
    StateFile::new(&unit.paths.charm_state()).write(stored)?;
    // Those of another application are put aside with their mark, when the directory is claimed.
    if data.has_contents && !run.claim.is_foreign {
        let archive = unused_archive(&data, facts.now_s);
        log_put_aside(
            unit,
            &format!("restored as cluster {}", restore.cluster_id),
            &data,
            &archive,
        );
        files::rename(data_dir, &archive)?;
    }
    Ok(true)
}

/// A boot must not start it either, while its directory is exchanged.
fn stop_member(unit: &Unit) -> Result<(), Error> {
    if unit.paths.unit_file().exists() {
        unit.service.disable()?;
        unit.service.stop()?;
    }
    Ok(())
}

fn unused_archive(data: &DataDir, now_s: u64) -> PathBuf {
    let mut archives = (now_s..u64::MAX).map(|time_s| data.archive(time_s));
    archives.find(|archive| !archive.exists()).expect("a folder has fewer entries")
}

fn log_put_aside(unit: &Unit, why: &str, data: &DataDir, archive: &Path) {
    let line = format!(
        "{why}: the data of this unit ({}) are put aside in {}; delete that folder to have the room back",
        data_dir::disk_usage(&data.path),
        archive.display()
    );
    drop(unit.tools.juju_log(Level::Warning, &line));
}
