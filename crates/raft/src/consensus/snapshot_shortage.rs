//! The operator wait of a follower that cannot catch up, because the leader's snapshot does not fit on its disk.

use crate::consensus::Shared;
use crate::model::waits::Advice;

const WAIT: &str = "snapshot_disk_space";

impl Shared {
    /// Reports the wait, until [`Self::clear_snapshot_shortage`] finds that this member has applied more.
    pub(crate) fn report_snapshot_shortage(&self) {
        let machine = &self.local.machine;
        *self.snapshot_space.stuck_at.lock() = Some(machine.applied_index());
        let message = format!(
            "not enough disk space in {} for the leader's snapshot beside the outdated database, so this member \
             cannot catch up; free disk space or enlarge the disk",
            machine.backend.directory().display()
        );
        self.waits.advise(WAIT, Advice::FreeDiskSpace, message);
    }

    /// Ends the wait once a snapshot has fitted, or a leader with a longer log has sent entries.
    pub(crate) fn clear_snapshot_shortage(&self) {
        let applied = self.local.machine.applied_index();
        if self.snapshot_space.stuck_at.lock().take_if(|stuck_at| *stuck_at < applied).is_some() {
            self.waits.clear(WAIT);
        }
    }
}
