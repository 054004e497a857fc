//! The state of a process's data directory, sent with the discovery response on request.
//!
//! The request ends with [`TAG`], which earlier releases ignore. A release that supports it starts its response
//! with the same tag.

use bytes::{Buf, Bytes, BytesMut};
use openraft::async_runtime::watch::WatchReceiver;
use serde::{Deserialize, Serialize};

use super::discover::Discovered;
use crate::codec::{DecodeError, Wire};
use crate::controller::RemovalReason;
use crate::machine::blocking;
use crate::marker::ProcessIdentity;
use crate::node::Shared;
use crate::owner::Owner;

pub(super) const TAG: &[u8] = b"quorate presence";

/// The responding process and the state of its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Presence {
    pub(crate) agent: ProcessIdentity,
    pub(crate) token: Option<String>,
    pub(crate) holding: DiskState,
}

/// The state of a data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DiskState {
    /// Empty. `offer` is its incarnation if it may bootstrap a cluster.
    Empty { offer: Option<[u8; 16]> },
    /// The data of a member that was removed or has left.
    Retired,
    /// Data that cannot be used.
    Corrupt,
    /// An older copy, which does not vote; with term and index of the end of its log.
    RolledBack { last: (u64, u64) },
    /// Data of a member that is about to start.
    Starting,
    /// The member's raft is running.
    Running(Running),
}

/// The state that a running member reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Running {
    pub(crate) has_quorum: bool,
    /// Term and index of the end of its log.
    pub(crate) last: Option<(u64, u64)>,
    /// Members that were removed by a scale-down.
    pub(crate) scaled_in: Vec<u64>,
    /// Members that had started and were removed by an operator.
    pub(crate) dismissed: Vec<u64>,
    /// A random ID of the process.
    pub(crate) process: Option<u64>,
    /// The process runs on a copy of another running member's data directory and stays out of raft.
    pub(crate) is_copy: bool,
    /// Peer URLs that members have announced, and that its membership does not have yet.
    pub(crate) announced: Vec<String>,
    /// The member has no data yet but has an archive of the cluster's data from before a recovery.
    pub(crate) keeps_predecessor: bool,
    /// The size of its database file.
    pub(crate) database_bytes: u64,
    /// The bytes that count towards the quota.
    pub(crate) in_use_bytes: u64,
    /// The voters of its membership. Released versions report none.
    pub(crate) voters: Vec<ProcessIdentity>,
}

impl Presence {
    /// Describes this running member.
    pub(crate) fn of(shared: &Shared) -> Self {
        let owner = blocking(|| Owner::of(&shared.local.data_dir));
        let listed = shared.members().into_iter().find(|it| it.id.0 == shared.local.member);
        let listed = listed.unwrap_or_default();
        let name = if owner.name.is_empty() { listed.name } else { owner.name };
        let tombstones = shared.tombstones();
        let removed = |reason| {
            let named = tombstones.iter().filter(|it| it.reason == reason && !it.name.is_empty());
            named.map(|it| it.id.0).collect()
        };
        let last = shared.raft.data_metrics().borrow_watched().last_log;
        let voters = shared.members().into_iter().filter(|it| it.votes);
        let holding = DiskState::Running(Running {
            has_quorum: shared.sees_quorum(),
            last: last.map(|last| (last.leader_id.term, last.index)),
            scaled_in: removed(RemovalReason::ScaleIn),
            dismissed: removed(RemovalReason::Operator),
            process: Some(shared.local.process),
            is_copy: shared.is_known_copy(),
            announced: shared.local.hinted(),
            keeps_predecessor: shared.keeps_predecessor(),
            database_bytes: shared.local.machine.backend.size_bytes(),
            in_use_bytes: shared.local.machine.store.read(|store| store.bytes_in_use()),
            voters: voters
                .map(|it| ProcessIdentity { name: it.name, peer_urls: it.peer_urls })
                .collect(),
        });
        Self {
            agent: ProcessIdentity { name, peer_urls: listed.peer_urls },
            token: owner.token,
            holding,
        }
    }

    pub(super) fn before(&self, found: &Discovered) -> Bytes {
        let mut buffer = BytesMut::from(TAG);
        serde_json::to_string(self).expect("numbers and text are JSON").put(&mut buffer);
        found.put(&mut buffer);
        buffer.freeze()
    }

    /// Decodes a presence from the front of a response, if it has one.
    pub(super) fn take(answer: &mut Bytes) -> Result<Option<Self>, DecodeError> {
        if !answer.starts_with(TAG) {
            return Ok(None);
        }
        answer.advance(TAG.len());
        let presence = serde_json::from_str(&String::parse(answer)?);
        presence.map(Some).map_err(|_| DecodeError::Undefined("a peer's disk state"))
    }
}

impl Shared {
    /// Whether this member is a leader with a quorum, or has recently heard from a leader.
    pub(crate) fn sees_quorum(&self) -> bool {
        let leadership = *self.leadership.borrow();
        match leadership.is_self {
            true => self.leads_undisputed(),
            false => {
                leadership.leader.is_some() && self.local.silence() < 2 * self.election_timeout
            }
        }
    }
}
