//! The inputs of a restore: a backup, and for etcd's own database also the WAL next to it.

use std::fs::File;
use std::path::Path;

use storage::StagedDir;

use crate::etcd_dir::{EtcdData, EtcdDirError, lock_shared};
use crate::format::source::Source;
use crate::format::v2::V2Gap;
use crate::restore::error::RestoreError;
use crate::restore::fill::{FillSummary, InitialState, fill};
use crate::support::parallel::both;

/// What a restore writes.
pub(crate) struct Plan<'a> {
    pub source: Source<'a>,
    /// The rest of etcd's data directory, and the lock that keeps etcd from starting on it.
    pub etcd: Option<(EtcdData, File)>,
    /// Identifies the inputs. Members with different origins get different cluster IDs.
    pub origin: Vec<u8>,
    pub warnings: Vec<String>,
    /// Whether the backup's checksum still has to be verified, which happens while the rows are written.
    pub verifies_sum: bool,
}

impl Plan<'_> {
    /// For a database without a checksum: adds the WAL and the v2 keys if the file is still in etcd's data directory,
    /// and warns otherwise.
    pub fn add_etcd_files(&mut self, wal_dir: Option<&Path>) -> Result<(), RestoreError> {
        let (mut etcd, lock) = match self.read_etcd_files(wal_dir) {
            Ok(Some(found)) => found,
            Ok(None) => {
                self.warn_of_missing_wal(
                    "to include them, pass member/snap/db inside etcd's data directory, and any --etcd-wal-dir",
                );
                return Ok(());
            }
            Err(EtcdDirError::Running(_)) => {
                self.warn_of_missing_wal("to include them, stop etcd first");
                return Ok(());
            }
            Err(error) => return Err(RestoreError::EtcdFiles(Box::new(error))),
        };
        self.source.v2 = std::mem::take(&mut etcd.v2);
        self.warnings.append(&mut etcd.warnings);
        self.warnings.extend(etcd.cluster_warning());
        let (term, index) = etcd.end();
        self.origin.extend([term, index].map(u64::to_be_bytes).as_flattened());
        self.etcd = Some((etcd, lock));
        Ok(())
    }

    fn read_etcd_files(
        &self,
        wal_dir: Option<&Path>,
    ) -> Result<Option<(EtcdData, File)>, EtcdDirError> {
        let file = self.source.file;
        // Not resolved, because `db` or `snap` may be a symlink to another disk.
        let path = std::path::absolute(file.path()).unwrap_or_default();
        if !path.ends_with("snap/db") {
            return Ok(None);
        }
        let Some(member) = path.ancestors().nth(2) else { return Ok(None) };
        let lock = lock_shared(member, &path)?;
        match (EtcdData::read(member, wal_dir, file)?, wal_dir) {
            (None, Some(wal_dir)) => Err(EtcdDirError::NoSegments(wal_dir.to_owned())),
            (etcd, _) => Ok(etcd.map(|etcd| (etcd, lock))),
        }
    }

    fn warn_of_missing_wal(&mut self, remedy: &str) {
        // A Quorate snapshot whose checksum was cut off has everything.
        if self.source.v2.gap == Some(V2Gap::Unsupported) {
            self.source.v2.gap = None;
            self.warnings.push(format!(
                "only the database is restored: v2 keys are lost, and so are the newest writes unless etcd was \
                 stopped cleanly; {remedy}"
            ));
        }
    }

    /// Creates the database of `staged`, which must be discarded after an error. A wrong checksum comes before any other error.
    pub fn fill(
        &self,
        staged: &StagedDir,
        initial_state: &InitialState<'_>,
    ) -> Result<FillSummary, RestoreError> {
        if !self.verifies_sum {
            return self.write_database(staged, initial_state);
        }
        let file = self.source.file;
        let (verified, filled) =
            both(|| file.sum(false), || self.write_database(staged, initial_state));
        verified?;
        filled
    }

    fn write_database(
        &self,
        staged: &StagedDir,
        initial_state: &InitialState<'_>,
    ) -> Result<FillSummary, RestoreError> {
        let directory = staged.database_directory();
        let Some((etcd, _)) = self.etcd.as_ref().filter(|(etcd, _)| etcd.pending() > 0) else {
            return fill(&self.source, &directory, initial_state);
        };
        // etcd applied the pending entries with its alarms active.
        let as_in_etcd = InitialState { has_alarms: true, ..*initial_state };
        let FillSummary { rows, bytes, .. } = fill(&self.source, &directory, &as_in_etcd)?;
        let replayed =
            etcd.replay(&directory).map_err(|it| RestoreError::EtcdFiles(Box::new(it)))?;
        Ok(FillSummary { rows: rows + replayed.rows, bytes, revision: replayed.revision })
    }
}
