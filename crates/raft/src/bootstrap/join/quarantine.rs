//! Keeps the clients away from a cluster that was begun from old data, until a majority of its desired size votes.
//! Before that, the loss of a minority of the disks would lose acknowledged writes.

use health::quorum_size;
use host::task::blocking;
use storage::BootRecord;

use super::PAUSE_MIN;
use super::long_wait::{LongWait, STUCK_AFTER};
use crate::membership::Controller;
use crate::model::participation::Restriction;

impl Controller {
    /// See [`crate::Node::leave_quarantine`].
    pub(crate) async fn leave_quarantine(&self) {
        let (shared, local) = (&self.shared, &self.shared.local);
        let Some(recorded) = shared.voters_needed() else { return };
        local.restrict(Restriction::Quarantined, true);
        tracing::info!(
            voters = recorded,
            "not serving clients until the cluster has enough voters"
        );
        let mut long_wait = LongWait::new(&self.config);
        loop {
            let size = self.config.platform.borrow().admitted_size();
            let needed = size.map_or(recorded, |size| recorded.min(quorum_size(size)));
            if local.machine.membership.read().stored.voter_ids().count() >= needed {
                break;
            }
            // A member without a membership is still receiving the data, and reports its own waits.
            if shared.open_operation().is_some() || shared.members().is_empty() {
                long_wait.end();
            } else {
                let reason = format!(
                    "the recovered cluster serves no clients until it has {needed} voters; start more members, \
                     or lower --cluster-size"
                );
                long_wait.note(&reason, STUCK_AFTER);
            }
            tokio::time::sleep(PAUSE_MIN).await;
        }
        if let Err(error) =
            blocking(|| local.data_dir.set_boot_record(BootRecord::Quarantine, None))
        {
            tracing::warn!(%error, "cannot clear the quarantine on disk; the next start will wait for as many voters");
        }
        local.restrict(Restriction::Quarantined, false);
    }
}
