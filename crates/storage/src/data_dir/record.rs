//! Boot records: one-line files in which a self-healing member records its state. Their content is opaque here.

use std::fs;
use std::path::{Path, PathBuf};

use super::claim::{self, IncarnationPurpose};
use super::{DATABASE, DataDir, DataDirError, Incarnation, MEMBER, layout, replacement, sealed};

/// Where a backup is unpacked. Because of its suffix, the data directory still counts as empty.
pub(super) const SCRATCH: &str = "backup.new";

/// A small file beside the identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BootRecord {
    /// The name and the token that the member ran with.
    Owner,
    /// The initial members that were agreed through a witness.
    Genesis,
    /// Release 0.3 or older was making the directory into the first member of a cluster that lost all disks.
    Reseed,
    /// How many voters a recovered or restored cluster needs before it serves clients.
    Quarantine,
    /// The member is marked as removed only because its disk is an older copy.
    RolledBack,
    /// The directory is a copy: its member was found running at another address.
    Copy,
    /// No member of the cluster that superseded this one has answered for a while.
    SuccessorSilent,
    /// The member is fenced after a fork, so its data must never be deleted for disk space.
    Forked,
}

impl BootRecord {
    /// The records that are written before the identity.
    pub(super) const EARLY: [Self; 3] = [Self::Genesis, Self::Reseed, Self::Quarantine];

    pub(super) fn write(self, member: &Path, line: &str) -> Result<(), DataDirError> {
        sealed::write(&member.join(self.file()), &format!("{line}\n"))
    }

    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Genesis => "genesis",
            Self::Reseed => "reseed",
            Self::Quarantine => "quarantine",
            Self::RolledBack => "rolled-back",
            Self::Copy => "copy",
            Self::SuccessorSilent => "heir-silent",
            Self::Forked => "forked",
        }
    }
}

impl DataDir {
    /// The line that was recorded.
    ///
    /// # Errors
    /// When it cannot be read or is damaged.
    pub fn boot_record(&self, record: BootRecord) -> Result<Option<String>, DataDirError> {
        let text = sealed::read(&self.path.join(MEMBER).join(record.file()))?;
        Ok(text.map(|text| text.trim_end().to_owned()))
    }

    /// Records a line durably; `None` removes the record.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn set_boot_record(
        &self,
        record: BootRecord,
        line: Option<&str>,
    ) -> Result<(), DataDirError> {
        let member = self.path.join(MEMBER);
        let path = member.join(record.file());
        if let Some(line) = line {
            return record.write(&member, line);
        }
        fs::remove_file(&path).map_err(|error| DataDirError::io("removing", &path, &error))?;
        sealed::sync_directory(&member)
    }

    /// Stores the incarnation of a join request that was sent while the damaged previous member was still here.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn adopt_claim(&self, incarnation: Incarnation) -> Result<(), DataDirError> {
        claim::write(&self.path.join(MEMBER), IncarnationPurpose::Claim, incarnation)
    }

    /// A free path to restore a backup to; what an interrupted restore or recovery has left is removed.
    ///
    /// # Errors
    /// When that cannot be removed.
    pub fn clear_scratch(&self) -> Result<PathBuf, DataDirError> {
        layout::remove(&self.path, replacement::UNFINISHED)?;
        let path = self.scratch();
        layout::remove_tree(&path).map(|()| path)
    }

    /// The scratch directory, on the disk of the database.
    fn scratch(&self) -> PathBuf {
        let database = self.database_directory();
        let parent = if layout::is_fixed(&database) { database } else { self.path.join(MEMBER) };
        parent.join(SCRATCH)
    }

    /// Where the database is after a restore to [`Self::clear_scratch`].
    pub fn scratch_database_directory(&self) -> PathBuf {
        self.scratch().join(MEMBER).join(DATABASE)
    }
}
