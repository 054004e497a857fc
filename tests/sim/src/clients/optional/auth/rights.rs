//! What one user may do at each time and at each revision.

use std::time::Duration;

use crate::machine::clock;
use crate::machine::network::MachineId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    GrantPermission,
    GrantRole,
    RevokePermission,
    RevokeRole,
    DeleteRole,
    DeleteUser,
    NewPassword,
}

impl Change {
    pub fn is_grant(self) -> bool {
        matches!(self, Self::GrantPermission | Self::GrantRole)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgedChange {
    pub change: Change,
    pub at: Duration,
    /// The change was applied after the write of this revision, and before the next write.
    revision: i64,
}

/// A request that was permitted, or an event that was delivered.
#[derive(Debug)]
pub struct Use {
    pub server: MachineId,
    pub what: &'static str,
    pub revision: i64,
    /// The request has created `revision`. Otherwise it has read that revision, at any later time.
    pub is_write: bool,
}

#[derive(Default)]
pub struct Rights {
    /// Oldest first.
    changes: Vec<AcknowledgedChange>,
    is_changing: bool,
    /// These wait for the response to the change in progress.
    unjudged: Vec<Use>,
}

impl Rights {
    pub fn begin_change(&mut self) {
        self.is_changing = true;
    }

    pub fn end_change(&mut self, change: Change, revision: i64) {
        self.changes.push(AcknowledgedChange { change, at: clock::now(), revision });
        self.is_changing = false;
    }

    /// The change that is in effect; `None` while another one has no response.
    pub fn settled(&self) -> Option<AcknowledgedChange> {
        if self.is_changing {
            return None;
        }
        self.changes.last().copied()
    }

    pub fn add_use(&mut self, permitted: Use) {
        self.unjudged.push(permitted);
    }

    /// Judges each use by its revision, so also one that has overlapped a change.
    pub fn judge_uses(&mut self) -> Result<(), String> {
        if self.is_changing {
            return Ok(());
        }
        for Use { server, what, revision, is_write } in self.unjudged.drain(..) {
            let earlier = self.changes.partition_point(|change| change.revision < revision);
            let (before, after) = self.changes.split_at(earlier);
            let Some(in_effect) = before.last() else { continue };
            let may_follow_grant = !is_write && after.iter().any(|later| later.change.is_grant());
            if !in_effect.change.is_grant() && !may_follow_grant {
                return Err(format!(
                    "server {server} has permitted {what} at revision {revision}, after {in_effect:?}"
                ));
            }
        }
        Ok(())
    }
}
