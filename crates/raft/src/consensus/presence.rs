//! What a running member reports about itself in a discovery response.

use host::task::blocking;
use openraft::async_runtime::watch::WatchReceiver;
use storage::BootRecord;

use crate::consensus::Shared;
use crate::model::marker::ProcessIdentity;
use crate::model::operation::RemovalReason;
use crate::model::owner::Owner;
use crate::model::participation::Restriction;
use crate::peer::{DiskState, Presence, Running};

impl Shared {
    /// Describes this running member.
    pub(crate) fn presence(&self) -> Presence {
        let owner = blocking(|| Owner::of(&self.local.data_dir));
        let listed = self.members().into_iter().find(|it| it.id.0 == self.local.member);
        let listed = listed.unwrap_or_default();
        let name = if owner.name.is_empty() { listed.name } else { owner.name };
        let tombstones = self.tombstones();
        let removed = |reason| {
            let named = tombstones.iter().filter(|it| it.reason == reason && !it.name.is_empty());
            named.map(|it| it.id.0).collect()
        };
        let last = self.raft.data_metrics().borrow_watched().last_log;
        let voters = self.members().into_iter().filter(|it| it.votes);
        let membership = self.membership();
        let names = membership.nodes().filter_map(|(id, _)| Some((*id, self.known_name(*id)?)));
        let holding = DiskState::Running(Running {
            has_quorum: self.sees_quorum(),
            last: last.map(|last| (last.leader_id.term, last.index)),
            scaled_in: removed(RemovalReason::ScaleIn),
            dismissed: removed(RemovalReason::Operator),
            process: Some(self.local.process),
            is_copy: self.is_known_copy(),
            announced: self.local.hinted(),
            keeps_predecessor: self.keeps_predecessor(),
            database_bytes: self.local.machine.backend.size_bytes(),
            in_use_bytes: self.local.machine.store.read(|store| store.bytes_in_use()),
            voters: voters
                .map(|it| ProcessIdentity { name: it.name, peer_urls: it.peer_urls })
                .collect(),
            names: names.collect(),
            replicas: self.members().iter().filter(|it| it.is_replica).count(),
            voters_needed: self.voters_needed(),
        });
        let is_superseded =
            self.local.machine.participation.restrictions().contains(&Restriction::Superseded);
        Presence {
            is_replica: listed.is_replica,
            agent: ProcessIdentity { name, peer_urls: listed.peer_urls },
            token: owner.token,
            // As the member will report once it has stopped.
            holding: if is_superseded { DiskState::Corrupt } else { holding },
            restores: None,
            lacks_log_disk: false,
        }
    }

    /// Whether this member is a leader with a quorum, or has recently heard from a leader.
    pub(crate) fn sees_quorum(&self) -> bool {
        let leadership = *self.leadership.borrow();
        if leadership.is_self {
            self.leads_undisputed()
        } else {
            leadership.leader.is_some() && self.local.silence() < 2 * self.election_timeout
        }
    }

    /// Whether this data directory was marked as a copy because its original was found running. An unreadable
    /// record counts as a mark.
    pub(crate) fn is_known_copy(&self) -> bool {
        !matches!(blocking(|| self.local.data_dir.boot_record(BootRecord::Copy)), Ok(None))
    }

    /// How many voters the cluster needs before it serves clients, while it is in quarantine.
    pub(crate) fn voters_needed(&self) -> Option<usize> {
        let record = blocking(|| self.local.data_dir.boot_record(BootRecord::Quarantine));
        record.ok().flatten()?.parse().ok()
    }

    /// Whether this member has no data yet but has an archive of the cluster's data from before a recovery.
    pub(crate) fn keeps_predecessor(&self) -> bool {
        self.membership().nodes().next().is_none()
            && matches!(blocking(|| self.local.data_dir.unreplaced_archive()), Ok(Some(_)))
    }
}
