//! The snapshot or backup that a member was told to restore. `raft::join` decides whether this member restores it.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use backup::{InitialCluster, Restore};
use raft::{ExternalError, RestoreKind, RestoreSource};
use sha1::{Digest, Sha1};

use super::backups::{BackupStore, OnlyMember};
use crate::config::Config;
use crate::roles::member::initial_snapshot::{has_had_member, restore_logged};

/// A file's fingerprint covers this much of its start and of its end. A snapshot or archive ends with a checksum of all
/// its content.
const FINGERPRINT_BYTES: u64 = 64 << 10;

/// `--restore-file`, while it waits to be restored.
pub struct RestoreFile(Arc<Snapshot>);

impl RestoreFile {
    /// The file, if it exists and the data directory has never had a member. Blocks.
    ///
    /// # Errors
    /// If the file or the directory cannot be read.
    pub fn find(config: &Config) -> anyhow::Result<Option<Self>> {
        let Some(path) = config.boot.restore_file.clone() else { return Ok(None) };
        if !path.try_exists().with_context(|| failure("read", &path))? {
            return Ok(None);
        }
        let member = OnlyMember::of(config);
        let file = Self(Arc::new(Snapshot { path, kind: RestoreKind::Requested, member }));
        if !has_had_member(&config.data_dir)? {
            return Ok(Some(file));
        }
        let reason = format!(
            "cannot start from {}: {} has the data of a member; restore on an empty volume",
            file.0.describe(),
            config.data_dir.display()
        );
        file.refuse(&reason).map(|()| None)
    }

    pub fn source(&self) -> Arc<dyn RestoreSource> {
        self.0.clone()
    }

    /// Deletes the file once its cluster exists. A later start on an empty disk would restore it again. Blocks.
    pub fn delete(self) -> anyhow::Result<()> {
        unless_missing(fs::remove_file(&self.0.path))
            .with_context(|| failure("delete", &self.0.path))
    }

    /// Renames a file that cannot be restored, instead of failing the start: an operator can reach the volume of a pod
    /// only while its container runs. Blocks.
    pub fn refuse(self, reason: &str) -> anyhow::Result<()> {
        let path = &self.0.path;
        if !path.try_exists().with_context(|| failure("read", path))? {
            tracing::info!(file = %path.display(), "the restore file was deleted; starting as usual");
            return Ok(());
        }
        let mut refused = path.clone().into_os_string();
        refused.push(".refused");
        tracing::error!(renamed_to = %refused.display(), "{reason}");
        fs::rename(path, refused).with_context(|| failure("rename", path))
    }
}

fn failure(verb: &str, file: &Path) -> String {
    format!("cannot {verb} {}; check --restore-file", file.display())
}

fn unless_missing(outcome: io::Result<()>) -> io::Result<()> {
    outcome
        .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// The source that `ETCD_START_FROM_SNAPSHOT` or `--initial-backup` names.
pub fn initial_data(config: &Config) -> Option<Arc<dyn RestoreSource>> {
    if let Some(path) = config.initial_snapshot.clone() {
        let member = OnlyMember::of(config);
        return Some(Arc::new(Snapshot { path, kind: RestoreKind::Initial, member }));
    }
    let boot = &config.boot;
    let location = boot.initial_backup.clone()?;
    let selection = [std::slice::from_ref(&location), &boot.initial_backup_flags].concat();
    Some(Arc::new(InitialBackup {
        kind: if boot.initial_backup == boot.restore_from {
            RestoreKind::InitialFromBackups
        } else {
            RestoreKind::Initial
        },
        fingerprint: fingerprint(selection.join("\n").as_bytes()),
        flags: boot.initial_backup_flags.clone(),
        store: BackupStore::new(location, config),
    }))
}

struct Snapshot {
    path: PathBuf,
    kind: RestoreKind,
    member: OnlyMember,
}

/// Displays the whole chain of causes, because `raft` prints only the outermost error.
#[derive(Debug, thiserror::Error)]
#[error("{0:#}")]
struct RestoreFailure(anyhow::Error);

impl RestoreSource for Snapshot {
    fn describe(&self) -> String {
        format!("the snapshot {}", self.path.display())
    }

    fn kind(&self) -> RestoreKind {
        self.kind
    }

    fn fingerprint(&self) -> Result<u32, ExternalError> {
        Ok(fingerprint(&read_ends(&self.path)?))
    }

    fn restore(&self, data_dir: &Path) -> Result<(), ExternalError> {
        let OnlyMember { name, list, token, peer_urls } = &self.member;
        let members = InitialCluster::parse(name, list, token, peer_urls);
        let restore = Restore {
            file: self.path.clone(),
            data_dir: data_dir.to_owned(),
            wal_dir: None,
            initial_members: members?,
            skip_hash_check: false,
            bump_revision: None,
        };
        restore_logged(&restore).map_err(|error| RestoreFailure(error).into())
    }
}

struct InitialBackup {
    store: BackupStore,
    /// The flags of `quoratectl backup restore` that select the backup.
    flags: Vec<String>,
    kind: RestoreKind,
    fingerprint: u32,
}

impl RestoreSource for InitialBackup {
    fn describe(&self) -> String {
        "the initial backup".to_owned()
    }

    fn kind(&self) -> RestoreKind {
        self.kind
    }

    fn fingerprint(&self) -> Result<u32, ExternalError> {
        Ok(self.fingerprint)
    }

    fn restore(&self, data_dir: &Path) -> Result<(), ExternalError> {
        self.store.restore_with(&self.flags, data_dir)?;
        Ok(())
    }
}

fn read_ends(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let part = length.min(FINGERPRINT_BYTES);
    let mut ends = vec![0; 2 * part as usize];
    let (start, end) = ends.split_at_mut(part as usize);
    file.read_exact_at(start, 0)?;
    file.read_exact_at(end, length - part)?;
    ends.extend(length.to_be_bytes());
    Ok(ends)
}

fn fingerprint(bytes: &[u8]) -> u32 {
    u32::from_be_bytes(*Sha1::digest(bytes).first_chunk().expect("a digest has 20 bytes"))
}
