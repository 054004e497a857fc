//! Stops the members of a cluster that an operator restores, so that they acknowledge no write that would be lost.

use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::future::join_all;
use host::task::blocking;
use lineage::History;
use storage::{BootRecord, KnownCluster};
use store::MemberId;

use crate::consensus::Shared;
use crate::model::codec::{Wire, wire_struct};
use crate::model::participation::Restriction;
use crate::model::stop_reason::StopReason;
use crate::peer::STOP_FOR_RESTORE;
use crate::state_machine::add_unapplied_writes;

/// How long a member may take to record the restore and respond.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a stopped member keeps its connections, so that its response is delivered.
const RESPONSE_TIME: Duration = Duration::from_millis(250);

/// Bytes of log entries in one read.
const READ_BYTES_MAX: u64 = 4 << 20;

/// The state of a member that has stopped for a restore.
pub(crate) struct Stopped {
    /// The configurations of its membership, which may be newer than the sender's.
    pub(crate) voters: Vec<Vec<u64>>,
    /// Includes the writes in its log that it has not applied.
    pub(crate) history: History,
}

wire_struct!(Stopped { voters, history });

impl Shared {
    /// Stops this member and every other that responds, in favor of the cluster `successor`. This member records nothing:
    /// if the restore fails, its next start resumes, and the others follow.
    pub(crate) async fn stop_all_for_restore(&self, successor: u64) -> Vec<(u64, Stopped)> {
        self.local.restrict(Restriction::Superseded, true);
        self.local.machine.waiters.give_up();
        let (own, membership) = (self.local.member, self.membership());
        let others = membership.nodes().map(|(id, _)| *id).filter(|id| *id != own);
        let stop = async |id: u64| {
            let response = self.call_peer(id, STOP_FOR_RESTORE, successor.to_bytes(), STOP_TIMEOUT);
            Some((id, Stopped::parse(&mut response.await.ok()?).ok()?))
        };
        let stopped = join_all(others.map(stop)).await.into_iter().flatten();
        stopped.chain([(own, self.stopped_state())]).collect()
    }

    /// Handles [`STOP_FOR_RESTORE`] from member `from`. Success means that this member does not resume by itself.
    pub(super) fn stop_for_restore(&self, from: u64, mut payload: Bytes) -> Result<Bytes, Error> {
        let cluster =
            u64::parse(&mut payload).map_err(|error| Error::InvalidArgument(error.to_string()))?;
        tracing::warn!(member = %MemberId(from), "stopping, because an operator restores the cluster");
        let (local, directory) = (self.local.clone(), &self.local.data_dir);
        let is_marked =
            blocking(|| directory.set_boot_record(BootRecord::AwaitsRestore, Some("restore")))
                .is_ok();
        let peer_urls = local.addresses(from).iter().map(ToString::to_string).collect();
        local.yield_to(KnownCluster { cluster, peer_urls });
        host::task::spawn(async move {
            tokio::time::sleep(RESPONSE_TIME).await;
            local.hooks.fatal(StopReason::Superseded);
        });
        if !is_marked || !matches!(blocking(|| directory.successor_cluster()), Ok(Some(_))) {
            return Err(Error::Stopped);
        }
        Ok(self.stopped_state().to_bytes())
    }

    fn stopped_state(&self) -> Stopped {
        let membership = self.membership();
        let voters = membership.get_joint_config().iter();
        let voters = voters.map(|voters| voters.iter().copied().collect()).collect();
        let (end, mut history) = (self.local.machine.mark(), self.local.history());
        let read = |next| self.log.read(next, u64::MAX, READ_BYTES_MAX);
        // With fewer writes reported, this member asks the operator instead of rejoining.
        let _ = blocking(|| add_unapplied_writes(end, read, &mut history.last_write));
        Stopped { voters, history }
    }
}
