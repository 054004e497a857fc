//! The data directory: its lock, its identity and the pinned incarnations of peers.
//!
//! ```text
//! member/lock         locked while a process uses the directory
//! member/identity     cluster, member and incarnation; docs/design/formats/identity.md
//! member/pins         incarnations of peers; docs/design/formats/identity.md
//! member/claim        the incarnation for join requests; docs/design/formats/identity.md
//! member/founder      the incarnation for bootstrapping; docs/design/formats/identity.md
//! member/acknowledged, addresses  cached information about peers; notes.rs
//! member/wal/         the raft log, or a link to where it is; log_location.rs
//! member/snap/        the database
//! member/snap/db      a marker for programs that launch etcd; marker.rs
//! member/heir, parent the clusters after and before a recovery; docs/design/formats/identity.md
//! member/owner, genesis, reseed, quarantine  of `quorate boot`; record.rs
//! member.old-*/       archived data of removed members; archive.rs
//! member.etcd-*/      archived data of an imported etcd member; staged.rs
//! unfinished/         a member being imported or restored; staged.rs
//! member.before-recovery-*/  archived data from before a recovery; replacement.rs
//! member/switch       the remaining steps of a change of member; switch.rs
//! quorate-mounts      which of member, member/snap and member/wal are mounts; mounts.rs
//! ```
//!
//! With such mounts, or links, the archives and staged members are inside them; layout.rs.

mod archive;
mod archive_space;
mod claim;
mod error;
mod foreign;
mod identity;
mod inspect;
mod layout;
mod log_location;
mod marker;
mod mounts;
mod notes;
mod pins;
mod record;
mod refused;
mod related_clusters;
mod replacement;
mod sealed;
mod staged;
mod switch;
#[cfg(test)]
mod tests;

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use rustix::fs::FlockOperation;
use store::MemberId;

pub use archive::{ARCHIVES_KEPT, ArchivedMember, PriorMembership};
pub use archive_space::DiskSpace;
use claim::IncarnationPurpose;
pub use error::{DataDirError, PinMismatch};
pub use identity::{Identity, Incarnation, MembershipStatus};
pub use marker::MARKER_TITLE;
pub use notes::Note;
use pins::Pins;
pub use record::BootRecord;
pub use related_clusters::KnownCluster;
pub use replacement::Replacement;
pub use staged::StagedDir;
use switch::Switch;

use crate::backend::Backend;
use crate::log::{Log, LogError, LogOptions, LogState};

const MEMBER: &str = "member";
const LOCK: &str = "lock";
const IDENTITY: &str = "identity";
const PINS: &str = "pins";
const LOG: &str = "wal";
const DATABASE: &str = "snap";

/// Mode of the directories created here. Keys and values must not be readable by other users.
const PRIVATE: u32 = 0o700;

/// A locked data directory. Dropped, it is free for another process.
pub struct DataDir {
    path: PathBuf,
    identity: Mutex<Option<Identity>>,
    pins: Mutex<Pins>,
    /// Like `_lock`, but for a raft log outside the data directory.
    log_lock: Mutex<Option<fs::File>>,
    /// Keeps the lock; the operating system releases it with the process, however that ends.
    _lock: fs::File,
}

impl DataDir {
    /// Locks the directory, creating it if missing, and reads its identity and pins. First finishes a change of
    /// member that was interrupted on a mount or link.
    ///
    /// # Errors
    /// If the directory is foreign, has data without an identity, is in use or is inaccessible. The error gives the
    /// remedy in one line, and nothing in the directory is changed.
    pub fn open(path: impl Into<PathBuf>) -> Result<Self, DataDirError> {
        let path = path.into();
        Switch::resume(&path)?;
        Self::open_as_found(path)
    }

    fn open_as_found(path: PathBuf) -> Result<Self, DataDirError> {
        let member = path.join(MEMBER);
        foreign::check(&path)?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(PRIVATE)
            .create(&member)
            .map_err(|error| DataDirError::io("making", &member, &error))?;
        let lock = lock(&path, &member.join(LOCK))?;
        let identity = sealed::read(&member.join(IDENTITY))?
            .map(|text| Identity::parse(&text, &member.join(IDENTITY)))
            .transpose()?;
        if identity.is_none() && foreign::is_there(&member.join(switch::JOURNAL))? {
            // The previous holder of the lock has left a switch unfinished since the check above.
            return Err(DataDirError::InUse { path });
        }
        let pins = Pins::open(&member.join(PINS))?;
        Ok(Self {
            path,
            identity: Mutex::new(identity),
            pins: Mutex::new(pins),
            log_lock: Mutex::default(),
            _lock: lock,
        })
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The directory's identity; `None` if it is new.
    pub fn identity(&self) -> Option<Identity> {
        *self.identity.lock()
    }

    /// Durably assigns a new directory to a member. Nothing that names the member may be written or sent earlier.
    /// The incarnation is that of the join request, else the one offered for bootstrapping, else a new one.
    ///
    /// # Errors
    /// When it has an identity already, or cannot be written.
    pub fn create_identity(
        &self,
        cluster_id: u64,
        member_id: MemberId,
    ) -> Result<Identity, DataDirError> {
        let mut current = self.identity.lock();
        if current.is_some() {
            return Err(DataDirError::HasIdentity { path: self.path.clone() });
        }
        let member = self.path.join(MEMBER);
        let known = match claim::read(&member, IncarnationPurpose::Claim)? {
            Some(claimed) => Some(claimed),
            None => claim::read(&member, IncarnationPurpose::Bootstrap)?,
        };
        let incarnation = match known {
            Some(known) => known,
            None => self.draw()?,
        };
        let standing = MembershipStatus::Member;
        let identity = Identity { cluster_id, member_id, incarnation, has_log: false, standing };
        self.write_identity(&identity)?;
        *current = Some(identity);
        Ok(identity)
    }

    /// The incarnation for join requests from this directory. It is generated and persisted at the first call, and
    /// stays the same until [`Self::create_identity`] makes it the member's.
    ///
    /// # Errors
    /// When the directory has an identity, or the file cannot be read or written.
    pub fn claimant(&self) -> Result<Incarnation, DataDirError> {
        self.incarnation_for(IncarnationPurpose::Claim)
    }

    /// Like [`Self::claimant`], for a directory that offers to bootstrap a cluster. Peers recognize it by this
    /// incarnation. Unlike a join request, the offer does not prevent a later bootstrap.
    ///
    /// # Errors
    /// As [`Self::claimant`].
    pub fn bootstrap_incarnation(&self) -> Result<Incarnation, DataDirError> {
        self.incarnation_for(IncarnationPurpose::Bootstrap)
    }

    /// Whether this directory has offered to bootstrap a cluster. If it has an identity but has not, it joined an
    /// existing cluster.
    ///
    /// # Errors
    /// When that cannot be read.
    pub fn has_offered_to_bootstrap(&self) -> Result<bool, DataDirError> {
        Ok(claim::read(&self.path.join(MEMBER), IncarnationPurpose::Bootstrap)?.is_some())
    }

    fn incarnation_for(&self, purpose: IncarnationPurpose) -> Result<Incarnation, DataDirError> {
        // Held, so that the identity is not created meanwhile.
        let current = self.identity.lock();
        if current.is_some() {
            return Err(DataDirError::HasIdentity { path: self.path.clone() });
        }
        let member = self.path.join(MEMBER);
        if let Some(drawn) = claim::read(&member, purpose)? {
            return Ok(drawn);
        }
        let drawn = self.draw()?;
        claim::write(&member, purpose, drawn)?;
        sealed::sync_directory(&self.path)?;
        Ok(drawn)
    }

    fn draw(&self) -> Result<Incarnation, DataDirError> {
        Incarnation::random()
            .map_err(|error| DataDirError::io("generating a random number for", &self.path, &error))
    }

    /// Notes durably that the member has been removed, or has left. A directory that is marked
    /// already keeps its first mark.
    ///
    /// # Errors
    /// When it belongs to no member, or cannot be written.
    pub fn retire(&self, standing: MembershipStatus) -> Result<(), DataDirError> {
        let mut current = self.identity.lock();
        let Some(identity) = current.as_mut() else {
            return Err(DataDirError::NoIdentity { path: self.path.clone() });
        };
        if identity.standing == MembershipStatus::Member && standing != MembershipStatus::Member {
            let retired = Identity { standing, ..*identity };
            self.write_identity(&retired)?;
            *identity = retired;
        }
        Ok(())
    }

    /// Durably gives a restored directory another cluster ID, before its first start.
    ///
    /// # Errors
    /// When it belongs to no member, or cannot be written.
    ///
    /// # Panics
    /// If the member has run: its votes and entries belong to its cluster.
    pub fn change_cluster(&self, cluster_id: u64) -> Result<(), DataDirError> {
        let mut current = self.identity.lock();
        let Some(identity) = current.as_mut() else {
            return Err(DataDirError::NoIdentity { path: self.path.clone() });
        };
        assert!(!identity.has_log, "a member that has run keeps its cluster ID");
        let changed = Identity { cluster_id, ..*identity };
        self.write_identity(&changed)?;
        *identity = changed;
        Ok(())
    }

    fn write_identity(&self, identity: &Identity) -> Result<(), DataDirError> {
        sealed::write(&self.path.join(MEMBER).join(IDENTITY), &identity.to_text())?;
        // The names of the directories must survive as well.
        sealed::sync_directory(&self.path)
    }

    /// The directory of the raft log.
    pub fn log_directory(&self) -> PathBuf {
        self.path.join(MEMBER).join(LOG)
    }

    /// The directory of the database.
    pub fn database_directory(&self) -> PathBuf {
        self.path.join(MEMBER).join(DATABASE)
    }

    /// Opens the raft log, setting `options.directory` and `options.must_exist`. After the first call the log must
    /// exist: a member without it has lost acknowledged votes and entries, and must not continue as if it never had
    /// them. `dedicated` is a directory on a separate disk; an existing log elsewhere is not moved.
    ///
    /// # Errors
    /// When the directory has no identity yet, the log was begun in another place, or cannot be
    /// opened.
    pub fn open_log(
        &self,
        dedicated: Option<&Path>,
        mut options: LogOptions,
    ) -> Result<(Log, LogState), DataDirError> {
        let mut current = self.identity.lock();
        let Some(identity) = current.as_mut() else {
            return Err(DataDirError::NoIdentity { path: self.path.clone() });
        };
        let log = self.log_directory();
        mounts::record(&self.path);
        if let Some(root) = log_location::unless_default(&self.path, dedicated) {
            log_location::settle(&log, root, identity)?;
        }
        if identity.has_log && log_location::is_lost(&log) {
            return Err(self.missing_log_disk());
        }
        if log.is_symlink() && self.log_lock.lock().is_none() {
            // A copy of this directory leads to the same log.
            *self.log_lock.lock() = Some(lock(&log, &log.join(LOCK))?);
        }
        options.directory = log;
        options.must_exist = identity.has_log;
        let (log, state) = Log::open(options)?;
        if !identity.has_log {
            sealed::sync_directory(&self.path.join(MEMBER))?;
            let begun = Identity { has_log: true, ..*identity };
            self.write_identity(&begun)?;
            *identity = begun;
        }
        Ok((log, state))
    }

    /// Whether the member's raft log was on a disk of its own, which is now empty or not mounted.
    pub fn has_lost_log_disk(&self) -> bool {
        self.identity().is_some_and(|identity| identity.has_log)
            && log_location::is_lost(&self.log_directory())
    }

    fn missing_log_disk(&self) -> DataDirError {
        let link = self.log_directory();
        DataDirError::LogDiskMissing { path: fs::read_link(&link).unwrap_or(link) }
    }

    /// Checks that the database contains every entry that was purged from the log.
    ///
    /// # Errors
    /// If the database is behind the purged position, because it was lost or restored from an older copy.
    pub fn check_agreement(&self, log: &LogState, backend: &Backend) -> Result<(), DataDirError> {
        let held = backend.position();
        if let Some(purged) = log.purged
            && held.is_none_or(|held| held.index < purged.index)
        {
            let path = self.database_directory();
            return Err(DataDirError::DatabaseBehind { path, purged, held });
        }
        Ok(())
    }

    /// Checks a peer's incarnation. The first one seen is pinned durably before this returns, and any other is
    /// rejected afterwards: a member that has lost its disk must not vote under its old ID.
    ///
    /// # Errors
    /// When another incarnation is pinned, or the pin cannot be made durable.
    pub fn pin(&self, member: MemberId, incarnation: Incarnation) -> Result<(), PinMismatch> {
        self.pins.lock().pin(member, incarnation)
    }

    /// The incarnation pinned for a member.
    pub fn pinned(&self, member: MemberId) -> Option<Incarnation> {
        self.pins.lock().get(member)
    }

    /// The pinned incarnations, by member.
    pub fn pins(&self) -> Vec<(MemberId, Incarnation)> {
        self.pins.lock().all()
    }

    /// Forgets the pin of a member that was removed; its id is never used again.
    ///
    /// # Errors
    /// When that cannot be made durable.
    pub fn unpin(&self, member: MemberId) -> Result<(), DataDirError> {
        self.pins.lock().unpin(member)
    }
}

fn lock(directory: &Path, path: &Path) -> Result<fs::File, DataDirError> {
    let file = fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
        .map_err(|error| DataDirError::io("opening", path, &error))?;
    take_lock(file, directory, path)
}

fn take_lock(file: fs::File, directory: &Path, path: &Path) -> Result<fs::File, DataDirError> {
    let in_use = || DataDirError::InUse { path: directory.to_owned() };
    match rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => {}
        Err(rustix::io::Errno::WOULDBLOCK) => return Err(in_use()),
        Err(rustix::io::Errno::NOLCK | rustix::io::Errno::NOSYS | rustix::io::Errno::OPNOTSUPP) => {
            let reason = "the file system provides no locks; enable them (on NFS, start rpc.statd or mount with \
                          local_lock=flock)";
            return Err(DataDirError::io("locking", path, &io::Error::other(reason)));
        }
        Err(error) => return Err(DataDirError::io("locking", path, &error.into())),
    }
    // The previous holder may have archived the member, including the lock file, in the meantime. A lock on the
    // archived file excludes no other process.
    let at = |error: io::Error| DataDirError::io("locking", path, &error);
    let locked = file.metadata().map_err(at)?;
    match fs::metadata(path) {
        Ok(found) if (found.dev(), found.ino()) == (locked.dev(), locked.ino()) => Ok(file),
        Ok(_) => Err(in_use()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(in_use()),
        Err(error) => Err(at(error)),
    }
}

impl From<LogError> for DataDirError {
    fn from(error: LogError) -> Self {
        Self::Log(error)
    }
}
