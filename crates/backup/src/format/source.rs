//! What a restore reads: a full backup, alone or with incremental ones up to a revision.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::path::PathBuf;

use store::{LeaseId, RecordView, Role, User};

use crate::format::increment::{AuthState, Frame, Frames};
use crate::format::key_digest::KeyDigester;
use crate::format::read::{BackupFile, ReadError, Row};
use crate::format::v2::V2State;

/// TTL in seconds for a lease that was granted and ended between two backups, so that neither records its TTL.
pub const UNKNOWN_LEASE_TTL_S: i64 = 60;

/// The target of a point-in-time restore, which may be before or after the end of the full backup. The caller has verified the
/// checksums of all the backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PointInTime {
    /// A file with the subsequent incremental backups, concatenated; may be empty.
    pub increments: PathBuf,
    /// The last revision that is restored.
    pub revision: i64,
    /// Lease IDs and TTLs from the preceding backup. Used when the target is before the end of the full backup, for
    /// leases that ended between the two.
    pub earlier_leases: BTreeMap<i64, i64>,
    /// Uniquely identifies this set of backups. An input to the new cluster ID.
    pub id: u64,
}

/// The state to be restored. Rows stay in their files.
pub(crate) struct Source<'a> {
    pub file: &'a BackupFile,
    pub point: Option<&'a PointInTime>,
    pub leases: BTreeMap<i64, i64>,
    pub unknown_leases: BTreeSet<i64>,
    pub auth: AuthState,
    pub compacted: Option<i64>,
    pub v2: V2State,
    /// Opened once, because the thread that writes the data directory may run as a user who cannot open it.
    increments: Option<File>,
}

impl<'a> Source<'a> {
    pub(crate) fn open(
        file: &'a BackupFile,
        point: Option<&'a PointInTime>,
    ) -> Result<Self, ReadError> {
        file.check_storage_version()?;
        let leases = file.leases()?.into_iter().map(|(id, ttl_s)| (id.0, ttl_s)).collect();
        let (auth, compacted) = (AuthState::of(file)?, file.compacted_revision()?);
        let v2 = V2State::of(file, file.v2()?)?;
        let open = |path| File::open(path).map_err(|error| ReadError::io("opening", path, error));
        let increments = point.map(|point| open(&point.increments)).transpose()?;
        let unknown_leases = BTreeSet::new();
        let mut source =
            Self { file, point, leases, unknown_leases, auth, compacted, v2, increments };
        if let Some(point) = point {
            let mut nearby = point.earlier_leases.clone();
            nearby.extend(source.apply_trailers(point)?);
            source.add_missing_leases(&nearby)?;
        }
        Ok(source)
    }

    /// Every version of every key, in order of revision.
    pub(crate) fn rows(&self) -> Result<impl Iterator<Item = Result<Row, ReadError>>, ReadError> {
        let later = self.frames()?.into_iter().flatten().filter_map(|frame| match frame {
            Ok(Frame::Row(row)) => Some(Ok(row)),
            Ok(Frame::Trailer(_)) => None,
            Err(error) => Some(Err(error)),
        });
        let last = self.point.map_or(i64::MAX, |point| point.revision);
        let rows = self.file.rows()?.chain(later);
        Ok(rows.take_while(move |row| !row.as_ref().is_ok_and(|row| row.main_revision() > last)))
    }

    /// The length of the files that the rows come from.
    pub(crate) fn file_bytes(&self) -> Result<u64, ReadError> {
        let Some((file, point)) = self.increments.as_ref().zip(self.point) else {
            return Ok(self.file.database_bytes());
        };
        let found = file.metadata();
        let found = found.map_err(|error| ReadError::io("reading", &point.increments, error))?;
        Ok(self.file.database_bytes() + found.len())
    }

    pub(crate) fn users_and_roles(&self) -> Result<(Vec<User>, Vec<Role>), ReadError> {
        let users: Option<_> = self.auth.users.iter().cloned().map(User::from_message).collect();
        let roles: Option<_> = self.auth.roles.iter().cloned().map(Role::from_message).collect();
        let damaged = || ReadError::content(self.file.path(), "a user or role is damaged");
        users.zip(roles).ok_or_else(damaged)
    }

    fn frames(&self) -> Result<Option<Frames>, ReadError> {
        let increments = self.increments.as_ref().zip(self.point);
        increments.map(|(file, point)| Frames::reread(file, &point.increments)).transpose()
    }

    /// Adopts the leases, auth state, v2 data and compaction revision of the last backup that is restored completely.
    /// Returns the leases of the next backup, or of the previous one if there is no next.
    fn apply_trailers(&mut self, point: &PointInTime) -> Result<BTreeMap<i64, i64>, ReadError> {
        let mut before = BTreeMap::new();
        for frame in self.frames()?.into_iter().flatten() {
            let Frame::Trailer(trailer) = frame? else { continue };
            if trailer.revision > point.revision {
                return Ok(trailer.leases);
            }
            before = std::mem::replace(&mut self.leases, trailer.leases);
            self.compacted = self.compacted.max(Some(trailer.compacted).filter(|it| *it > 0));
            if let Some(auth) = trailer.auth {
                self.auth = auth;
            }
            if let Some(limits) = trailer.limits {
                self.auth.replace_limits(limits);
            }
            self.v2
                .apply(trailer.v2)
                .map_err(|error| ReadError::content(&point.increments, error.to_string()))?;
        }
        Ok(before)
    }

    /// Creates the leases that restored keys refer to but the backup does not list, which happens because leases have
    /// no revisions. Those keys would otherwise never expire.
    fn add_missing_leases(&mut self, nearby: &BTreeMap<i64, i64>) -> Result<(), ReadError> {
        let digester = KeyDigester::default();
        let mut missing = HashMap::new();
        for row in self.rows()? {
            let Row::Version { record, .. } = row? else { continue };
            let view =
                RecordView::parse(&record).expect("the record was validated when it was read");
            if view.lease != LeaseId::NONE && !self.leases.contains_key(&view.lease.0) {
                missing.insert(digester.digest(view.key), view.lease.0);
            } else if !missing.is_empty() {
                missing.remove(&digester.digest(view.key));
            }
        }
        for id in missing.into_values() {
            if !nearby.contains_key(&id) {
                self.unknown_leases.insert(id);
            }
            self.leases.insert(id, nearby.get(&id).copied().unwrap_or(UNKNOWN_LEASE_TTL_S));
        }
        Ok(())
    }
}
