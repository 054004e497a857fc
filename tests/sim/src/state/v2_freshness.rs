//! The rule of [`super::freshness`] for v2 writes and quorum reads, whose responses have no member ID and no revision.

use std::cell::RefCell;
use std::collections::BTreeMap;

use agent::member::Member;
use api::etcdserverpb::ResponseHeader;

use super::freshness::Baseline;
use crate::machine::network::MachineId;

thread_local! {
    /// Shared by the state checker and the clients.
    static KNOWN: RefCell<Known> = RefCell::default();
}

#[derive(Default)]
struct Known {
    /// By cluster ID: the highest v2 index on any member.
    indexes: BTreeMap<u64, u64>,
    /// The ID of the latest member on each server.
    members: BTreeMap<MachineId, u64>,
    violation: Option<String>,
}

/// The headers of a v2 response.
#[derive(Clone, Copy, Debug)]
pub struct V2Header {
    pub cluster_id: u64,
    pub etcd_index: u64,
    /// `None` in an error response.
    pub raft_term: Option<u64>,
}

/// What every cluster had applied when a request was sent to `server`.
pub struct V2Baseline {
    raft: Baseline,
    indexes: BTreeMap<u64, u64>,
    server: MachineId,
    member: Option<u64>,
}

impl V2Baseline {
    pub fn now(server: MachineId) -> Self {
        let indexes = KNOWN.with_borrow(|known| known.indexes.clone());
        Self { raft: Baseline::now(), indexes, server, member: member_on(server) }
    }

    /// Checks the response to a write or a quorum read.
    pub fn check(&self, request: &str, header: V2Header) {
        if self.raft.is_void() {
            return;
        }
        let V2Header { cluster_id, etcd_index, raft_term } = header;
        if let Some(before) = self.indexes.get(&cluster_id)
            && etcd_index < *before
        {
            let violation = format!(
                "{request} was served at v2 index {etcd_index}, below {before}, which the cluster had reached before the request"
            );
            KNOWN.with_borrow_mut(|known| known.violation = Some(violation));
        }
        if let (Some(member_id), Some(raft_term)) = (self.member, raft_term)
            && self.member == member_on(self.server)
        {
            let header = ResponseHeader { cluster_id, member_id, revision: 0, raft_term };
            self.raft.check(request, &header);
        }
    }
}

/// Records where a member is at the end of this tick.
pub(super) fn note(server: MachineId, member: &Member) {
    let index = member.store.read(|store| store.v2().index().0);
    KNOWN.with_borrow_mut(|known| {
        let highest = known.indexes.entry(member.node.cluster_id()).or_default();
        *highest = index.max(*highest);
        known.members.insert(server, member.id());
    });
}

/// For a fork, whose lost side may have been ahead.
pub(super) fn forget() {
    KNOWN.take();
}

/// Fails if a response since the last call had a stale v2 index.
pub(super) fn take_outcome() -> Result<(), String> {
    KNOWN.with_borrow_mut(|known| known.violation.take()).map_or(Ok(()), Err)
}

fn member_on(server: MachineId) -> Option<u64> {
    KNOWN.with_borrow(|known| known.members.get(&server).copied())
}
