//! What a process holds, told along with who it is to those that ask for it.
//!
//! The question ends with [`TAG`], which earlier releases do not read; the answer of one that does begins
//! with it.

use bytes::{Buf, Bytes, BytesMut};
use openraft::async_runtime::watch::WatchReceiver;
use serde::{Deserialize, Serialize};

use super::discover::Discovered;
use crate::codec::{DecodeError, Wire};
use crate::controller::RemovalReason;
use crate::machine::blocking;
use crate::marker::Agent;
use crate::node::Shared;
use crate::owner::Owner;

pub(super) const TAG: &[u8] = b"quorate presence";

/// Who answers, and with what on its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Presence {
    pub(crate) agent: Agent,
    pub(crate) token: Option<String>,
    pub(crate) holding: Holding,
}

/// What is on a disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Holding {
    /// Nothing; with its incarnation when it may found a cluster.
    Empty { offer: Option<[u8; 16]> },
    /// The data of a member that is no more.
    Retired,
    /// Data that cannot be used.
    Corrupt,
    /// An older copy, which does not vote; with term and index of the end of its log.
    RolledBack { last: (u64, u64) },
    /// Data of a member that is about to start.
    Starting,
    /// Its raft runs.
    Running(Running),
}

/// What a running member knows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Running {
    pub(crate) has_quorum: bool,
    /// Term and index of the end of its log.
    pub(crate) last: Option<(u64, u64)>,
    /// Members that were removed because there are to be fewer.
    pub(crate) scaled_in: Vec<u64>,
    /// Those that had served, and that an operator removed.
    pub(crate) dismissed: Vec<u64>,
    /// A random number of the process.
    pub(crate) process: Option<u64>,
    /// It runs on a copy of another running member's data directory, and takes no part.
    pub(crate) is_copy: bool,
    /// Peer URLs that members have announced, and that its membership does not have yet.
    pub(crate) announced: Vec<String>,
    /// It has no data yet, and an archive with those of the cluster before a recovery.
    pub(crate) keeps_predecessor: bool,
    /// The size of its database file.
    pub(crate) database_bytes: u64,
    /// The bytes that count towards the quota.
    pub(crate) in_use_bytes: u64,
    /// The voters of its membership. Released versions report none.
    pub(crate) voters: Vec<Agent>,
}

impl Presence {
    /// Of a member that runs.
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
        let holding = Holding::Running(Running {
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
            voters: voters.map(|it| Agent { name: it.name, peer_urls: it.peer_urls }).collect(),
        });
        Self { agent: Agent { name, peer_urls: listed.peer_urls }, token: owner.token, holding }
    }

    pub(super) fn before(&self, found: &Discovered) -> Bytes {
        let mut buffer = BytesMut::from(TAG);
        serde_json::to_string(self).expect("numbers and text are JSON").put(&mut buffer);
        found.put(&mut buffer);
        buffer.freeze()
    }

    /// Takes it from the front of an answer, if it is there.
    pub(super) fn take(answer: &mut Bytes) -> Result<Option<Self>, DecodeError> {
        if !answer.starts_with(TAG) {
            return Ok(None);
        }
        answer.advance(TAG.len());
        let presence = serde_json::from_str(&String::parse(answer)?);
        presence.map(Some).map_err(|_| DecodeError::Undefined("what a peer holds"))
    }
}

impl Shared {
    /// Whether this member leads a majority, or hears from one that leads.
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
