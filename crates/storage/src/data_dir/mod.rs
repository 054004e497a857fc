//! The data directory: its lock, its identity and the pinned incarnations of peers.
//!
//! ```text
//! member/lock         locked while a process uses the directory
//! member/identity     cluster, member and incarnation; docs/design/formats/identity.md
//! member/pins         incarnations of peers; docs/design/formats/identity.md
//! member/claim        the incarnation for join requests; docs/design/formats/identity.md
//! member/founder      the incarnation for bootstrapping; docs/design/formats/identity.md
//! member/acknowledged, addresses  cached information about peers; state.rs
//! member/wal/         the raft log, or a link to where it is; log_location.rs
//! member/snap/        the database
//! member/snap/db      a marker for programs that launch etcd; marker.rs
//! member/heir, parent the clusters after and before a recovery; docs/design/formats/identity.md
//! member/owner, genesis, reseed, quarantine  of `quorate boot`; state.rs
//! member.old-*/       archived data of removed members; handle/archive.rs
//! member.etcd-*/      archived data of an imported etcd member; staged.rs
//! unfinished/         a member being imported or restored; staged.rs
//! member.before-recovery-*/  archived data from before a recovery; handle/replacement.rs
//! member/switch       the remaining steps of a change of member; switch.rs
//! quorate-mounts      which of member, member/snap and member/wal are mounts; mounts.rs
//! ```
//!
//! With such mounts, or links, the archives and staged members are inside them; layout.rs.
//!
//! Each layer uses only those listed before it; `cargo xtask lint` checks that.
//!
//! | Layers | Hold |
//! |---|---|
//! | `names`, `incarnation`, `error` | names and types |
//! | `disk`, `sealed` | locks, listings, and files with a checksum |
//! | `identity`, `pins`, `marker`, `state` | the small files of a member; `state` is the typed view of those in `member/` |
//! | `log_location`, `mounts`, `layout` | which disk each directory is on |
//! | `foreign`, `switch` | whether a directory may be used; the one way to replace `member` |
//! | `handle`, `staged` | [`DataDir`] and [`StagedDir`] |

mod disk;
mod error;
mod foreign;
mod handle;
mod identity;
mod incarnation;
mod layout;
mod log_location;
mod marker;
mod mounts;
mod names;
mod pins;
mod sealed;
mod staged;
mod state;
mod switch;
#[cfg(test)]
mod tests;

pub use error::{DataDirError, PinMismatch};
pub use handle::DataDir;
pub use handle::archive::{ARCHIVES_KEPT, ArchivedMember, PriorMembership};
pub use handle::archive_space::DiskSpace;
pub use handle::related_clusters::UnsharedWrites;
pub use handle::replacement::Replacement;
pub use identity::{Identity, MembershipStatus};
pub use incarnation::Incarnation;
pub use marker::MARKER_TITLE;
pub use staged::StagedDir;
pub use state::{BootRecord, KnownCluster, Note};
