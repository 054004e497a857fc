//! Replaces the application's cluster: from a backup, from a [snapshot] file, or by a [rebuild] after quorum loss.
//!
//! One unit restores the backup as a new single-member cluster ([`attempt`]) and announces it in its peer databag. Each
//! other unit that reads the announcement archives its data, copies the announcement to its own databag, and joins the
//! units that have done the same. The Juju leader records the announcement in the application databag.
//!
//! The restore commits when Juju commits the announcement. An attempt that was killed earlier is undone by the unit's
//! next hook. Finishing it instead would let a machine that returns after a week roll the application back by a week.

mod attempt;
mod error;
mod rebuild;
mod snapshot;

use std::path::{Path, PathBuf};
use std::time::Duration;

use juju::{Changes, Level, Scope};

use crate::machine::disks::disk_usage;
use crate::machine::files;
use crate::machine::unit::Unit;
use crate::model::data::DataDir;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::plan::Run;
use crate::model::restore::{RESTORE_KEY, Restore};
use crate::model::stored_state::StoredState;

pub use attempt::{Target, restore};
pub use error::RestoreError;
pub use rebuild::announce_rebuild;
pub use snapshot::restore_snapshot;

/// How long the member of the new cluster may take to load its database.
const READY_MAX: Duration = Duration::from_secs(900);

/// Reconciles the data directory with the winning restore. Returns true if the facts are stale, for example because
/// the member was stopped.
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
    let Some(restore) = Restore::missing_in(peer, &peer.own) else {
        return Ok(rebuild::withdraw_rebuild(unit, facts, peer)? || is_undone);
    };
    let cluster_id = DataDir::read(data_dir.clone())?.cluster_id;
    let is_left_to_member =
        restore.rebuild.is_some_and(|it| Some(it.replaced_cluster_id) == cluster_id);
    if is_left_to_member || cluster_id == peer.current_cluster_id() {
        return Ok(is_undone);
    }
    stop_member(unit)?;
    // A running member may find the new cluster by itself, and may have joined it just now.
    let data = DataDir::read(data_dir.clone())?;
    if data.cluster_id == peer.current_cluster_id() {
        return Ok(true);
    }
    stored.seeds.clear();
    stored.is_proven = false;
    unit.save(stored)?;
    // Another application's data is archived with its marker when the directory is claimed.
    if data.has_contents && !run.claim.is_foreign {
        let archive = unused_archive(&data, facts.now_s);
        log_archived(unit, &format!("replaced by cluster {}", restore.cluster_id), &data, &archive);
        files::rename(data_dir, &archive)?;
    }
    Ok(true)
}

/// Also disables the service, so that a reboot cannot start the member during the swap.
fn stop_member(unit: &Unit) -> Result<(), Error> {
    if unit.paths.unit_file().exists() {
        unit.service().disable()?;
        unit.service().stop()?;
    }
    Ok(())
}

fn unused_archive(data: &DataDir, now_s: u64) -> PathBuf {
    let mut archives = (now_s..u64::MAX).map(|time_s| data.archive(time_s));
    archives.find(|archive| !archive.exists()).expect("some archive name is unused")
}

fn log_archived(unit: &Unit, why: &str, data: &DataDir, archive: &Path) {
    let line = format!(
        "{why}: this unit's data ({}) is archived in {}; it may be the only copy of some writes, so save those before you delete it",
        disk_usage(&data.path),
        archive.display()
    );
    unit.log(Level::Warning, &line);
}

impl Restore {
    /// Writes the announcement to this unit's databag.
    fn announce(&self, unit: &Unit, peer: &PeerRelation) -> Result<(), juju::Error> {
        let changes = Changes::from([(RESTORE_KEY.to_owned(), Some(self.to_json()))]);
        unit.tools.relation_set(&peer.id, Scope::Unit, &changes)
    }
}
