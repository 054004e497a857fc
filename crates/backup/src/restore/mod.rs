//! Builds a member's data directory from a backup.
//!
//! Each member of a cluster is restored separately with the same file, member list and token. All then have the same
//! initial state and cluster ID. A member restored from different inputs gets a different cluster ID, and it and the
//! others reject each other. A single member gets a new ID every time.

pub(crate) mod database_copy;
mod disk_space;
pub(crate) mod error;
mod fill;
pub(crate) mod import;
pub(crate) mod initial_members;
pub mod offline;
mod plan;

use std::fs;
use std::path::{Path, PathBuf};

use json_types::quoratectl::EtcdLogEnd;
use lineage::{End, Mark, Record, change_count};
use linux::files::is_system_entry;
use raft::{RestoredMember, restored_cluster_id, restored_membership, restored_position};
use storage::{ArchivedMember, Backend, BootRecord, StagedDir};
use store::{MemberAttributes, MemberId};

use self::error::RestoreError;
use self::fill::InitialState;
use self::initial_members::InitialCluster;
use self::plan::Plan;
use crate::format::free_space;
use crate::format::read::{BackupFile, ReadError};
use crate::format::source::{PointInTime, Source};
use crate::format::v2::V2Summary;
use crate::support::owner::Owner;

/// Hex digits in the name of a member's subdirectory of the WAL directory.
const LOG_FOLDER_DIGITS: usize = 32;

/// The parameters of a restore, named after the command-line flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restore {
    /// The backup, an archive with one, or a copy of a database. For `member/snap/db` in etcd's data directory, the
    /// WAL and the v2 keys are restored too. For the directory of an archived member, so is its raft log.
    pub file: PathBuf,
    /// Where the data directory is to be; missing or empty.
    pub data_dir: PathBuf,
    /// A separate directory for the WAL, typically on a dedicated disk.
    pub wal_dir: Option<PathBuf>,
    /// The members of the new cluster.
    pub initial_members: InitialCluster,
    /// Accept the file even if its checksum is wrong or missing.
    pub skip_hash_check: bool,
    /// Begin a new history: raise the revision, the v2 index and the auth revision by this amount, and mark all earlier
    /// revisions as compacted, so that watchers notice and reload. `None` continues the backup's history, or leaves
    /// the jump to the caller.
    pub bump_revision: Option<u64>,
}

/// The result of a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restored {
    /// The ID of the new cluster.
    pub cluster: u64,
    /// The member the directory belongs to.
    pub member: MemberId,
    /// The member's initial revision.
    pub revision: i64,
    /// The number of key versions restored.
    pub rows: u64,
    /// About what the data counts against the quota.
    pub bytes: u64,
    /// Whether v3 authentication is enabled.
    pub has_auth: bool,
    /// Leases of restored keys that no backup lists; they got [`crate::UNKNOWN_LEASE_TTL_S`].
    pub unknown_leases: Vec<i64>,
    /// The restored v2 data.
    pub v2: V2Summary,
    /// What the restore lacks, one line each, for the operator.
    pub warnings: Vec<String>,
    /// Where etcd's WAL ends, if it was restored.
    pub etcd_log: Option<EtcdLogEnd>,
}

impl Restore {
    /// Creates the data directory atomically. A crash leaves at most temporary files, which the next attempt removes.
    /// Blocks.
    ///
    /// # Errors
    /// When the restore fails. Partial results are removed.
    pub fn run(&self) -> Result<Restored, RestoreError> {
        self.run_to(None)
    }

    /// Checks that the target directories are free, so that a caller can fail before a long download.
    ///
    /// # Errors
    /// When the data directory is not empty, or the WAL directory contains unrelated files.
    pub fn check_directories(&self) -> Result<(), RestoreError> {
        StagedDir::check_is_free(&self.data_dir)?;
        self.wal_dir.as_deref().map_or(Ok(()), check_wal_dir)
    }

    /// As [`run`](Self::run), with the state at a point before or after the end of the file.
    ///
    /// # Errors
    /// Also when the backups do not hold that revision.
    pub fn run_to(&self, point: Option<&PointInTime>) -> Result<Restored, RestoreError> {
        self.restore(point, None)
    }

    /// As [`run`](Self::run). If the file is `member/snap/db` of an etcd whose WAL is elsewhere, `etcd_wal_dir` has it.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn run_with_etcd_wal(&self, etcd_wal_dir: Option<&Path>) -> Result<Restored, RestoreError> {
        self.restore(None, etcd_wal_dir)
    }

    fn restore(
        &self,
        point: Option<&PointInTime>,
        etcd_wal_dir: Option<&Path>,
    ) -> Result<Restored, RestoreError> {
        self.check_directories()?;
        let owner = Owner::of(&self.data_dir.join("member"));
        let owner = owner.map_err(|error| ReadError::io("opening", &self.data_dir, error))?;
        if let Some(archive) = ArchivedMember::at(&self.file) {
            return self.run_as(&owner, || self.restore_archive(&archive, point));
        }
        if Backend::is_database_file(&self.file) {
            if !self.skip_hash_check {
                return Err(ReadError::MissingChecksum { path: self.file.clone() }.into());
            }
            return self.run_as(&owner, || self.restore_database_copy(point));
        }
        let nearest = free_space::database_disk(&self.data_dir);
        let file = BackupFile::open_or_unpack(&self.file, &nearest)?;
        self.restore_file(&owner, &file, point, etcd_wal_dir)
            .map_err(|error| self.explained(error, &file))
    }

    /// Damage may be found before the checksum is known. A wrong checksum is then the more useful error.
    fn explained(&self, error: RestoreError, file: &BackupFile) -> RestoreError {
        match error {
            RestoreError::Read(ReadError::ChecksumMismatch { .. }) => error,
            RestoreError::Read(_) if file.stored_sum().is_some() && !self.skip_hash_check => {
                file.sum(false).err().map_or(error, RestoreError::Read)
            }
            _ => error,
        }
    }

    fn restore_file(
        &self,
        owner: &Owner,
        file: &BackupFile,
        point: Option<&PointInTime>,
        etcd_wal_dir: Option<&Path>,
    ) -> Result<Restored, RestoreError> {
        let mut plan = self.plan(file, point)?;
        if file.stored_sum().is_none() && point.is_none() {
            plan.add_etcd_files(etcd_wal_dir)?;
        }
        self.check_disk_space(&plan)?;
        self.run_as(owner, || self.write(plan, StagedDir::begin(&self.data_dir)?))
    }

    fn run_as(
        &self,
        owner: &Owner,
        work: impl FnOnce() -> Result<Restored, RestoreError> + Send,
    ) -> Result<Restored, RestoreError> {
        if let Some(wal_dir) = &self.wal_dir {
            owner.provide(wal_dir).map_err(|error| ReadError::io("making", wal_dir, error))?;
        }
        owner.run(work)
    }

    /// Converts a copy of a member's database to a backup inside the new data directory, and restores that.
    fn restore_database_copy(&self, point: Option<&PointInTime>) -> Result<Restored, RestoreError> {
        let staged = StagedDir::begin(&self.data_dir)?;
        let file = database_copy::to_backup(&self.file, &staged.make_scratch_directory()?)?;
        let mut plan = self.plan(&file, point)?;
        let warning =
            "if the member was not stopped cleanly, writes that are only in its raft log are lost";
        plan.warnings.push(warning.to_owned());
        self.check_disk_space(&plan)?;
        self.write(plan, staged)
    }

    fn restore_archive(
        &self,
        archive: &ArchivedMember,
        point: Option<&PointInTime>,
    ) -> Result<Restored, RestoreError> {
        let staged = StagedDir::begin(&self.data_dir)?;
        let file = database_copy::archive_to_backup(archive, &staged.make_scratch_directory()?)?;
        // The converted file has no checksum. The archive's own checksums were verified while it was read.
        let plan = Self { skip_hash_check: true, ..self.clone() }.plan(&file, point)?;
        self.check_disk_space(&plan)?;
        self.write(plan, staged)
    }

    fn plan<'a>(
        &self,
        file: &'a BackupFile,
        point: Option<&'a PointInTime>,
    ) -> Result<Plan<'a>, RestoreError> {
        let (sum, verifies_sum) = match file.stored_sum() {
            Some(sum) if !self.skip_hash_check => (sum, true),
            _ => (file.sum(self.skip_hash_check)?, false),
        };
        let (source, origin) = (Source::open(file, point)?, self.origin(&sum, point));
        Ok(Plan { source, etcd: None, origin, warnings: Vec::new(), verifies_sum })
    }

    fn check_disk_space(&self, plan: &Plan<'_>) -> Result<(), RestoreError> {
        let pending_bytes = plan.etcd.as_ref().map_or(0, |(etcd, _)| etcd.pending_bytes());
        let free_bytes = free_space::bytes_free(&self.data_dir)?.saturating_sub(pending_bytes);
        if let Some(shortage) = disk_space::shortage(&plan.source, &self.data_dir, free_bytes)? {
            return Err(shortage.into());
        }
        Ok(())
    }

    fn write(&self, mut plan: Plan<'_>, staged: StagedDir) -> Result<Restored, RestoreError> {
        let (v2_index, auth_revision) = (plan.source.v2.tree.index().0, plan.source.auth.revision);
        let source = plan.source.file.lineage()?;
        let record = |revision| {
            let Some(source) = &source else { return Record::default() };
            let change = change_count(revision, v2_index, auth_revision);
            let end = Mark { revision, change, position: None };
            source.record.restored(source.cluster_id.0, End { last: end, committed: end })
        };
        plan.warnings.extend(plan.source.v2.finish());
        let members = &self.initial_members.members;
        // A single member has no peer that could confirm its incarnation, so record the incarnation now.
        let incarnation = if members.len() == 1 { Some(staged.incarnation()?) } else { None };
        let restored = members.iter().map(|member| RestoredMember {
            id: member.id,
            peer_urls: member.peer_urls.clone(),
            incarnation,
        });
        let restored = Vec::from_iter(restored);
        let names = members.iter().map(|member| MemberAttributes {
            member: member.id,
            name: member.name.clone(),
            client_urls: Vec::new(),
        });
        let initial_state = InitialState {
            position: restored_position(),
            membership: &|revision| {
                restored_membership(&restored, restored_position(), record(revision))
            },
            members: &names.collect::<Vec<_>>(),
            has_alarms: false,
        };
        let filled = plan.fill(&staged, &initial_state)?;
        let revision = self.raise_revision(&staged, filled.revision)?;

        let ids: Vec<MemberId> = members.iter().map(|member| member.id).collect();
        if let Some(incarnation) = incarnation {
            plan.origin.extend(incarnation.0);
        }
        let cluster = restored_cluster_id(&ids, &plan.origin);
        staged.identify(cluster, self.initial_members.own, self.wal_dir.as_deref())?;
        if self.bump_revision.is_some() {
            let stored = Backend::look(&staged.database_directory())?.unwrap_or_default();
            staged.set_boot_record(BootRecord::Restored, &stored.auth_revision.to_string())?;
        }
        staged.put_in_place()?;
        let member = self.initial_members.own;
        let etcd_log = plan.etcd.as_ref().map(|(etcd, _)| {
            let (term, index) = etcd.end();
            EtcdLogEnd { members: etcd.members.len(), term, index }
        });
        let unknown_leases = plan.source.unknown_leases.into_iter().collect();
        Ok(Restored {
            cluster,
            member,
            revision,
            rows: filled.rows,
            has_auth: plan.source.auth.is_enabled,
            bytes: filled.bytes + plan.source.v2.tree.bytes_in_use(),
            unknown_leases,
            v2: V2Summary::of(&plan.source.v2.tree),
            warnings: plan.warnings,
            etcd_log,
        })
    }

    /// Bumps the database of `staged`, which ends at `revision`, and returns its first revision.
    fn raise_revision(&self, staged: &StagedDir, revision: i64) -> Result<i64, RestoreError> {
        let Some(bump) = self.bump_revision else { return Ok(revision) };
        let raised = revision.checked_add_unsigned(bump);
        let raised = raised.ok_or(RestoreError::Bump { bump, revision })?;
        Backend::raise_revision(&staged.database_directory(), raised)?;
        Ok(raised)
    }

    /// The restore inputs that go into the cluster ID: checksum, revision bump and point in time.
    fn origin(&self, sum: &[u8], point: Option<&PointInTime>) -> Vec<u8> {
        let point = point.map(|it| [it.id.to_be_bytes(), it.revision.to_be_bytes()].concat());
        let bump = self.bump_revision.unwrap_or(0).to_be_bytes();
        // Release 0.6 keeps the auth revision in a bump, so a member that it has restored has other data.
        let raises_auth = if self.bump_revision.is_some() { &b"auth"[..] } else { &[] };
        [sum, &bump, &point.unwrap_or_default(), raises_auth].concat()
    }
}

/// Whether a directory for the log is missing, empty, or only has logs of other members of ours.
fn check_wal_dir(path: &Path) -> Result<(), RestoreError> {
    let Ok(entries) = fs::read_dir(path) else { return Ok(()) };
    let is_log = |name: &str| {
        name.len() == LOG_FOLDER_DIGITS && name.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    let is_other = entries
        .flatten()
        .map(|entry| entry.file_name())
        .any(|name| !name.to_str().is_some_and(|name| is_system_entry(name) || is_log(name)));
    if is_other { Err(RestoreError::WalDirNotEmpty(path.to_owned())) } else { Ok(()) }
}
