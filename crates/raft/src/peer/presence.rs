//! The state of a process's data directory, sent with the discovery response on request.
//!
//! The request ends with [`TAG`], and a response that has the state starts with the same tag.

use bytes::{Buf, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::discover::Discovered;
use crate::model::codec::{DecodeError, Wire};
use crate::model::marker::ProcessIdentity;

pub(crate) const TAG: &[u8] = b"quorate presence";

/// The responding process and the state of its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Presence {
    pub(crate) agent: ProcessIdentity,
    pub(crate) token: Option<String>,
    pub(crate) holding: DiskState,
    /// Set by a process with an empty disk that is going to begin a cluster from a snapshot or backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) restores: Option<RestoreOffer>,
    /// The data counts as corrupt only because the disk of the raft log is missing, and that disk may come back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lacks_log_disk: bool,
    /// The process is a read replica or wants to be one, so it never recovers or recreates the cluster by itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_replica: bool,
}

/// The data that a process was told to restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RestoreOffer {
    /// The same for the same data; `None` if the process cannot read the data.
    pub(crate) fingerprint: Option<u32>,
    /// An operator has asked for the restore, which therefore takes precedence over a cluster's initial data.
    pub(crate) is_requested: bool,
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
    /// The voters of its membership.
    pub(crate) voters: Vec<ProcessIdentity>,
    /// The ID and name of each member in its log whose name it knows.
    pub(crate) names: Vec<(u64, String)>,
    /// How many of the members are read replicas.
    pub(crate) replicas: usize,
    /// The cluster serves no clients until this many members vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) voters_needed: Option<usize>,
}

impl Presence {
    pub(crate) fn before(&self, found: &Discovered) -> Bytes {
        let mut buffer = BytesMut::from(TAG);
        serde_json::to_string(self).expect("numbers and text are JSON").put(&mut buffer);
        found.put(&mut buffer);
        buffer.freeze()
    }

    /// Decodes a presence from the front of a response, if it has one.
    pub(crate) fn take(answer: &mut Bytes) -> Result<Option<Self>, DecodeError> {
        if !answer.starts_with(TAG) {
            return Ok(None);
        }
        answer.advance(TAG.len());
        let presence = serde_json::from_str(&String::parse(answer)?);
        presence.map(Some).map_err(|_| DecodeError::Undefined("a peer's disk state"))
    }
}
