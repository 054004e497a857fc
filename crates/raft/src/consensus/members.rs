//! The membership as this member knows it.

use openraft::async_runtime::watch::WatchReceiver;

use crate::consensus::Shared;
use crate::model::member_info::{MemberInfo, listed};
use crate::model::operation::{OpenOperation, Tombstone};
use crate::model::types::StoredMembership;

impl Shared {
    /// The members, by id.
    pub(crate) fn members(&self) -> Vec<MemberInfo> {
        let membership = self.local.machine.membership.read().stored.clone();
        let mut members =
            listed(&membership, &self.local.machine.store.read(|store| store.members()));
        members.iter_mut().for_each(|member| self.placements.describe(member));
        members
    }

    /// The newest membership in the log.
    pub(crate) fn membership(&self) -> StoredMembership {
        self.raft.metrics().borrow_watched().membership_config.as_ref().clone()
    }

    /// The operation that is open as far as this member has applied.
    pub(crate) fn open_operation(&self) -> Option<OpenOperation> {
        self.local.machine.membership.read().operation.clone()
    }

    /// The name that `member` has published, or with which it is joining.
    pub(crate) fn known_name(&self, member: u64) -> Option<String> {
        let attributes = self.local.machine.store.read(|store| store.members());
        let published =
            attributes.iter().find(|it| it.member.0 == member).map(|it| it.name.clone());
        let joining = self.open_operation().filter(|open| open.member == member);
        published.into_iter().chain(joining.map(|open| open.name)).find(|name| !name.is_empty())
    }

    /// The removed members, ordered by ID.
    pub(crate) fn tombstones(&self) -> Vec<Tombstone> {
        self.local.machine.membership.read().tombstones.values().cloned().collect()
    }

    /// Whether this member is the leader, has a quorum and has applied all entries of earlier terms. Its view of
    /// the membership is then complete.
    pub(crate) fn leads_for_certain(&self) -> bool {
        let leadership = *self.leadership.borrow();
        let leads = leadership.is_self && leadership.leader.is_some();
        let applied = self.local.machine.applied();
        leads && applied.is_some_and(|applied| applied.leader_id.term == leadership.term)
    }

    /// Returns the member's match index and the leader's last log index.
    pub(crate) fn progress_of(&self, id: u64) -> (u64, u64) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matching = metrics
            .replication
            .as_ref()
            .and_then(|progress| progress.get(&id).copied().flatten())
            .map_or(0, |log_id| log_id.index);
        (matching, metrics.last_log_index.unwrap_or_default())
    }
}
