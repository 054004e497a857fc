//! Puts a backup, or the resource `snapshot`, where only the member can read it.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};

use super::RestoreError;
use crate::features::backup::BackupError;
use crate::features::backup::quoratectl::{Backup, Quoratectl, RestorePoint};
use crate::machine::files::{self, PRIVATE_MODE};
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::data::beside;
use crate::model::error::FileError;
use crate::model::facts::Facts;
use crate::model::plan::MemberPlan;

/// Name of the resource in metadata.yaml.
const RESOURCE: &str = "snapshot";

/// The file to restore. It holds all keys unencrypted, so every reconcile of the unit removes it.
pub struct Delivery<'a> {
    unit: &'a Unit,
    data_dir: PathBuf,
    /// The member's status before the file was fetched.
    pub member: AgentStatus,
}

impl<'a> Delivery<'a> {
    /// Waits for the member, and creates the file's directory. The caller must reconcile the unit before, which starts a
    /// stopped member, and afterwards.
    ///
    /// # Errors
    ///
    /// When the unit has no running member.
    pub fn new(unit: &'a Unit, facts: &Facts, plan: MemberPlan) -> Result<Self, BackupError> {
        let data_dir = match plan {
            MemberPlan::Run(run) => run.claim.data.path,
            MemberPlan::Wait(status) | MemberPlan::Blocked(status) => {
                return Err(RestoreError::MemberCannotRun { status }.into());
            }
            MemberPlan::Leave(_) | MemberPlan::StayStopped(_) => {
                return Err(RestoreError::UnitLeft.into());
            }
        };
        let has_cluster = facts.peer.as_ref().is_some_and(|peer| peer.cluster_id().is_some());
        if !has_cluster || facts.stored.running.is_none() {
            return Err(RestoreError::NotSetUp.into());
        }
        let member = unit.wait_for(unit.limits.ready_max, || unit.agent().status().ok().flatten());
        let Some(member) = member else {
            let (service, program) = (unit.paths.service(), unit.paths.agent());
            return Err(RestoreError::NotResponding { service, program, data_dir }.into());
        };
        files::make_private_folder(&folder(&data_dir))?;
        Ok(Self { unit, data_dir, member })
    }

    /// Where the member finds the file.
    pub fn file(&self) -> PathBuf {
        folder(&self.data_dir).join("snapshot")
    }

    /// Exports the backup at `point`.
    ///
    /// # Errors
    ///
    /// When the backup cannot be read, or another unit has a better one.
    pub fn export(
        &self,
        quoratectl: &Quoratectl<'_>,
        point: &RestorePoint,
    ) -> Result<Backup, BackupError> {
        let backup = quoratectl.export(point, &self.file())?;
        if matches!(point, RestorePoint::Time(..))
            && let Some(revision) = missing_backup(&self.member, &backup, &quoratectl.list()?)
        {
            return Err(BackupError::LacksLastBackup { store: quoratectl.store.clone(), revision });
        }
        self.give_to_member()?;
        Ok(backup)
    }

    /// Copies the attached snapshot, and returns its size in bytes.
    ///
    /// # Errors
    ///
    /// When no snapshot is attached, or the disk is full.
    pub fn copy_resource(&self) -> Result<u64, BackupError> {
        // Charmhub needs an empty file for an optional resource.
        let is_placeholder = |path: &PathBuf| fs::metadata(path).is_ok_and(|file| file.len() == 0);
        let attached = self.unit.tools.resource_get(RESOURCE)?;
        let Some(attached) = attached.filter(|path| !is_placeholder(path)) else {
            let app = self.unit.environment.unit.app().to_owned();
            return Err(RestoreError::NoSnapshot { app }.into());
        };
        let file = self.file();
        let bytes = fs::copy(attached, &file).map_err(FileError::of("write", &file))?;
        self.give_to_member()?;
        Ok(bytes)
    }

    /// The directory changes its owner last, so that root never writes where the member can put a link.
    fn give_to_member(&self) -> Result<(), FileError> {
        let (file, data_dir) = (self.file(), &self.data_dir);
        let owner = fs::metadata(data_dir).map_err(FileError::of("read", data_dir))?;
        let give = |path: &Path| lchown(path, Some(owner.uid()), Some(owner.gid()));
        fs::set_permissions(&file, Permissions::from_mode(PRIVATE_MODE))
            .and_then(|()| give(&file))
            .and_then(|()| give(&folder(data_dir)))
            .map_err(FileError::of("write", &file))
    }
}

/// Removes the file of the last action, if any.
pub(super) fn remove_leftover(unit: &Unit, data_dir: &Path) {
    unit.tolerate(files::remove(&folder(data_dir)));
}

/// On the data's disk, which is sized for a database, and which the member's service can read.
fn folder(data_dir: &Path) -> PathBuf {
    beside(data_dir, ".restoring")
}

/// The revision of the cluster's last backup, if `chosen` is the newest of this unit's `backups` and is older than that.
/// The store then cannot show that `chosen` is the last backup before the requested time.
fn missing_backup(agent: &AgentStatus, chosen: &Backup, backups: &[Backup]) -> Option<u64> {
    let is_own = agent.cluster_id.as_ref()?.trim_start_matches('0') == chosen.cluster_id;
    let is_newest =
        backups.iter().rfind(|backup| backup.cluster_id == chosen.cluster_id)?.id == chosen.id;
    let last = agent.last_backup.as_ref()?.revision.unsigned_abs();
    (is_own && is_newest && last > chosen.revision).then_some(last)
}
