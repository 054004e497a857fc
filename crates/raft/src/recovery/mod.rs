//! The way out when a majority of the members is lost for good: one that survived becomes the only member
//! of the cluster, and the others come back as new ones.
//!
//! | way | the cluster after it | the old data |
//! |---|---|---|
//! | `quorate recover` | a new id, which knows the old one; revisions go up by a leap | kept |
//! | `--force-new-cluster` | the same id and revisions, as in etcd | used as they are |
//!
//! - [`mod@survivor`]: what the directory of a stopped member has, without changing it.
//! - [`mod@others`]: whether the others are lost at all.
//! - [`mod@survey`], [`mod@plan`]: the same question on a running member, which also compares the survivors' logs.
//! - [`mod@rebuild`]: a directory for the recovered cluster, in the place of the old one.
//! - [`mod@first_start`]: whether they have come back before the recovered cluster began.
//! - [`mod@forced`]: etcd's flag.
//!
//! Every entry in the survivor's log counts, committed or not. One that was acknowledged is on the disks of
//! a majority, and which of the survivor's entries those are, only the others could tell. One that was not
//! may have been made by a client that got no answer, and was told that it may have been carried out.

mod first_start;
mod forced;
mod others;
mod plan;
mod rebuild;
mod stand_in;
mod survey;
mod survivor;

use std::io;
use std::path::PathBuf;

use thiserror::Error;

pub(crate) use first_start::check_parent;
pub(crate) use forced::{become_only_member, check_lost};
pub use others::{Other, Situation, Testimony};
pub use plan::{MemberCondition, RecoveryPlan, RecoveryVerdict};
pub use rebuild::{REVISIONS_SKIPPED, Recovered, finish_interrupted};
pub(crate) use stand_in::{is_stand_in, stand_in};
pub use survivor::{Findings, Survivor};

/// Why a directory is not recovered, in one line for a person.
#[derive(Debug, Error)]
pub enum RecoverError {
    /// The directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] storage::DataDirError),
    /// Its database cannot be used.
    #[error(transparent)]
    Backend(#[from] storage::BackendError),
    /// Its log cannot be used.
    #[error(transparent)]
    Log(#[from] storage::LogError),
    /// Something stored does not have its documented form.
    #[error("the stored raft state cannot be read: {0}")]
    Stored(#[from] io::Error),
    /// There is no member.
    #[error("no member has its data in {}; name the directory of one that survived with --data-dir", path.display())]
    Nobody {
        /// The directory.
        path: PathBuf,
    },
    /// The member never heard of its cluster.
    #[error("the member of {} has no data of its cluster yet; recover another one", path.display())]
    Empty {
        /// The directory.
        path: PathBuf,
    },
    /// The member had been removed before.
    #[error(
        "the member of {} was removed from its cluster, or left it, and the others went on without it; recover one of those", path.display()
    )]
    Removed {
        /// The directory.
        path: PathBuf,
    },
    /// Another member has been recovered.
    #[error(
        "another member has recovered this cluster, which is cluster {cluster:x} now; start this member as before, and it joins that one"
    )]
    HasHeir {
        /// What the cluster is now.
        cluster: u64,
    },
    /// The disk has no room for a copy of the database.
    #[error(
        "{} has too little room: the old data are kept, and {} MiB more are needed for the new ones", path.display(), missing_bytes.div_ceil(1 << 20)
    )]
    NoRoom {
        /// The directory.
        path: PathBuf,
        /// What has to be freed.
        missing_bytes: u64,
    },
}
