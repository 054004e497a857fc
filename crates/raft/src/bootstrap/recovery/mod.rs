//! Recovery from permanent quorum loss: one surviving member becomes the only member of the cluster, and the others
//! rejoin as new members.
//!
//! | way | the cluster after it | the old data |
//! |---|---|---|
//! | `quorate recover` | a new id, which knows the old one; revisions go up by a leap | kept |
//! | `--force-new-cluster` | the same id and revisions, as in etcd | used as they are |
//!
//! - [`mod@survivor`]: reads the data directory of a stopped member without changing it.
//! - [`mod@others`]: checks whether the other members are really lost.
//! - [`mod@survey`], [`mod@plan`]: the same question on a running member, which also compares the survivors' logs.
//! - [`mod@rebuild`]: builds the new cluster's directory, from a survivor or a restored database, and swaps it in.
//! - [`mod@revision_jump`]: the new cluster's first revision.
//! - [`mod@origin`]: recognizes such a directory at its first start.
//! - [`mod@first_start`]: keeps a directory that was built offline from starting a second cluster.
//! - [`mod@first_term`]: keeps the term of a cluster ID from falling.
//! - [`mod@forced`]: etcd's flag.
//! - [`mod@archived`], [`mod@unshared`]: read the data that a recovery has left behind.
//!
//! Every entry in the survivor's log is kept, committed or not. An acknowledged entry is on a majority of the
//! disks, and only the other members could tell which entries those are. An unacknowledged entry belongs to a
//! client that got no result and was told that its request may have been applied.

mod archived;
mod first_start;
mod first_term;
mod forced;
mod origin;
mod others;
mod plan;
mod rebuild;
pub(crate) mod revision_jump;
mod survey;
mod survivor;
mod unshared;

use std::io;
use std::path::PathBuf;

use thiserror::Error;

pub use archived::{archive_lineage, replay_archive};
pub(crate) use first_start::{check_parent, quarantine_minority};
pub(crate) use first_term::save_first_vote;
pub(crate) use forced::{become_only_member, check_lost};
pub use origin::ClusterOrigin;
pub use others::{PeerStatus, QuorumAssessment, SurveyedMember};
pub use plan::{MemberCondition, RecoveryPlan, RecoveryVerdict};
pub(crate) use rebuild::{NewCluster, is_placeholder};
pub use rebuild::{Recovered, finish_interrupted};
pub use revision_jump::REVISIONS_SKIPPED;
pub use survivor::{Survivor, SurvivorSummary};
pub(crate) use unshared::stored_history;
pub use unshared::{LostKeys, lost_keys};

/// Why a data directory cannot be recovered. Each variant displays as one line for the operator.
#[derive(Debug, Error)]
pub enum RecoverError {
    /// The directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] storage::DataDirError),
    /// The member's database cannot be used.
    #[error(transparent)]
    Backend(#[from] storage::BackendError),
    /// The member's raft log cannot be used.
    #[error(transparent)]
    Log(#[from] storage::LogError),
    /// Something stored does not have its documented form.
    #[error("the stored raft state cannot be read: {0}")]
    Stored(#[from] io::Error),
    /// The directory contains no member.
    #[error("{} holds no member data; pass the data directory of a surviving member with --data-dir", path.display())]
    NoMember {
        /// The directory.
        path: PathBuf,
    },
    /// The member never received its cluster's membership.
    #[error("the member in {} has not received its cluster's data yet; recover another member", path.display())]
    Empty {
        /// The directory.
        path: PathBuf,
    },
    /// The member had been removed before.
    #[error(
        "the member in {} was removed from its cluster or left it; recover one of the remaining members", path.display()
    )]
    Removed {
        /// The directory.
        path: PathBuf,
    },
    /// Another member has already recovered the cluster.
    #[error(
        "another member has recovered this cluster as cluster {cluster:x}; start this member as \
         before, and it will join the recovered cluster"
    )]
    AlreadyRecovered {
        /// The ID of the recovered cluster.
        cluster: u64,
    },
    /// There is not enough disk space for a copy of the database.
    #[error(
        "not enough disk space in {}: recovery keeps the old data and needs {} MiB more for the new copy", path.display(), missing_bytes.div_ceil(1 << 20)
    )]
    NoDiskSpace {
        /// The directory.
        path: PathBuf,
        /// The number of bytes to free.
        missing_bytes: u64,
    },
}
