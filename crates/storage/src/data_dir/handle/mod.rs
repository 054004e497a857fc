//! [`DataDir`], the handle of a locked data directory. Each submodule adds the methods for one subject.

pub(super) mod archive;
pub(super) mod archive_space;
mod inspect;
mod record;
mod refused;
pub(super) mod related_clusters;
pub(super) mod replacement;

use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use store::MemberId;

use super::disk::{self, PRIVATE};
use super::error::{DataDirError, PinMismatch};
use super::identity::{Identity, MembershipStatus};
use super::incarnation::Incarnation;
use super::names::{DATABASE, JOURNAL, LOCK, LOG, MEMBER};
use super::pins::Pins;
use super::state::{IncarnationPurpose, MemberFiles};
use super::switch::Switch;
use super::{foreign, log_location, marker, mounts, sealed};
use crate::backend::Backend;
use crate::log::{Log, LogOptions, LogState};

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
        let lock = disk::lock(&path, &member.join(LOCK))?;
        let files = MemberFiles::at(&member);
        let identity = files.identity()?;
        if identity.is_none() && disk::is_there(&member.join(JOURNAL))? {
            // The previous holder of the lock has left a switch unfinished since the check above.
            return Err(DataDirError::InUse { path });
        }
        let pins = files.pins()?;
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
        let known = match self.files().incarnation(IncarnationPurpose::Claim)? {
            Some(claimed) => Some(claimed),
            None => self.files().incarnation(IncarnationPurpose::Bootstrap)?,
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
        Ok(self.files().incarnation(IncarnationPurpose::Bootstrap)?.is_some())
    }

    /// Whether this directory has sent a join request.
    ///
    /// # Errors
    /// When that cannot be read.
    pub fn has_asked_to_join(&self) -> Result<bool, DataDirError> {
        Ok(self.files().incarnation(IncarnationPurpose::Claim)?.is_some())
    }

    fn incarnation_for(&self, purpose: IncarnationPurpose) -> Result<Incarnation, DataDirError> {
        // Held, so that the identity is not created meanwhile.
        let current = self.identity.lock();
        if current.is_some() {
            return Err(DataDirError::HasIdentity { path: self.path.clone() });
        }
        if let Some(drawn) = self.files().incarnation(purpose)? {
            return Ok(drawn);
        }
        let drawn = self.draw()?;
        self.files().write_incarnation(purpose, drawn)?;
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
            self.update_identity(identity, retired)?;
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
        self.update_identity(identity, changed)?;
        Ok(())
    }

    fn files(&self) -> MemberFiles {
        MemberFiles::current(&self.path)
    }

    /// Changes the identity on disk first, and then in memory.
    fn update_identity(&self, current: &mut Identity, next: Identity) -> Result<(), DataDirError> {
        assert_eq!(next.member_id, current.member_id, "a directory keeps its member ID");
        assert_eq!(next.incarnation, current.incarnation, "a directory keeps its incarnation");
        assert!(next.has_log || !current.has_log, "the identity never forgets that a log exists");
        self.write_identity(&next)?;
        *current = next;
        Ok(())
    }

    fn write_identity(&self, identity: &Identity) -> Result<(), DataDirError> {
        self.files().write_identity(identity)?;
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
            *self.log_lock.lock() = Some(disk::lock(&log, &log.join(LOCK))?);
        }
        options.directory = log;
        options.must_exist = identity.has_log;
        let (log, state) = Log::open(options)?;
        if !identity.has_log {
            sealed::sync_directory(&self.path.join(MEMBER))?;
            let begun = Identity { has_log: true, ..*identity };
            self.update_identity(identity, begun)?;
        }
        Ok((log, state))
    }

    /// Whether the member's raft log is a link to a disk of its own, which is now empty or not mounted.
    pub fn has_lost_log_disk(&self) -> bool {
        self.identity().is_some_and(|identity| identity.has_log)
            && log_location::is_lost(&self.log_directory())
    }

    fn missing_log_disk(&self) -> DataDirError {
        let link = self.log_directory();
        DataDirError::LogDiskMissing { path: fs::read_link(&link).unwrap_or(link) }
    }

    /// Creates or repairs the marker of a member whose database has been opened. A failure is only logged: the member
    /// works without the marker, and its next start tries again.
    pub fn mark_as_having_data(&self) {
        if let Err(error) = marker::write(&self.database_directory()) {
            tracing::warn!(
                %error,
                "cannot create member/snap/db, so a launcher that looks for this file may replace the member; \
                 fix the error and restart the member"
            );
        }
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
