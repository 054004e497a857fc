//! Undoes what an interrupted restore or rejoin has left in the data directory. These rules depend on no peer, so they
//! run before the facts for a decision are gathered.

use host::task::blocking;
use storage::{DataDir, MembershipStatus};

use super::JoinProcedure;
use crate::bootstrap::error::StartError;
use crate::bootstrap::recovery;

/// The state of the data directory after [`JoinProcedure::repair`].
pub(super) enum Repair {
    /// The directory is ready for a decision.
    Ready(DataDir),
    /// The member's files have changed, so the directory must be opened again.
    Reopen,
}

impl JoinProcedure<'_> {
    /// Takes the first repair step that `directory` needs.
    pub(super) fn repair(&self, directory: DataDir) -> Result<Repair, StartError> {
        if blocking(|| recovery::is_placeholder(&directory))? {
            self.archive(directory)?;
            return Ok(Repair::Reopen);
        }
        let has_member = directory
            .identity()
            .is_some_and(|identity| identity.standing == MembershipStatus::Member);
        if !has_member && let Some(archive) = blocking(|| directory.unreplaced_archive())? {
            tracing::warn!(archive = %archive.display(), "restoring archived data, because the replacement member never received any data");
            blocking(|| directory.restore_archive(&archive))?;
            return Ok(Repair::Reopen);
        }
        if directory.identity().is_none() {
            // What an interrupted restore has left would take the disk space of the data.
            blocking(|| directory.clear_scratch())?;
        }
        Ok(Repair::Ready(directory))
    }
}
