//! The spool: one runner's size-limited local store, where backups wait while the real store is unavailable.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use linux::files::{self, Access};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::capture::Captured;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::head::Head;
use crate::stores::catalog::manifest::{self, MANIFEST_BYTES_MAX, Manifest};
use crate::stores::error::{Error, note};
use crate::stores::repository::codec::EncodingChoice;
use crate::stores::repository::store::Store;
use crate::support::owner::Owner;

const HEAD_FILE: &str = "head.json";

/// NFS grants an exclusive lock only on a file that is open for writing.
const LOCK_FILE: &str = "lock";

/// How many names a backup tries if objects with other content have taken them.
const NAMES_MAX: usize = 8;

/// Keeps the backups that were spooled before encryption was turned on. Beside the spool's own directory.
const UNENCRYPTED_DIRECTORY: &str = "unencrypted";

/// The spool directory, locked.
pub struct Spool {
    store: Store,
    directory: PathBuf,
    bytes_max: u64,
    /// `None` if the file system grants no lock, or is too full for the file.
    _lock: Option<File>,
}

impl Spool {
    /// Creates and locks the spool directory.
    pub fn open(directory: &Path, bytes_max: u64, target: &Store) -> Result<Self, Error> {
        let refused = |why: &str| {
            Error::Other(format!(
                "--spool-dir {} {why}; choose another directory",
                directory.display()
            ))
        };
        // Use a subdirectory, so that backups that a user keeps in `--spool-dir` are never moved away.
        let directory = directory.join("waiting");
        let store = Store::local(&directory)?;
        if store.directory() == target.directory() {
            return Err(refused("contains the backup store itself"));
        }
        store.create()?;
        let open = || File::options().append(true).create(true).open(directory.join(LOCK_FILE));
        let mut lock = None;
        if let Ok(file) = Owner::of(&directory)?.run(open) {
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                Err(Errno::WOULDBLOCK) => {
                    return Err(refused("is in use by another backup run process"));
                }
                Err(_) => {}
                Ok(()) => lock = Some(file),
            }
        }
        if lock.is_none() {
            note(format!(
                "warning: cannot lock {}; make sure that no other backup run process uses it",
                directory.display()
            ));
        }
        store.sweep(Duration::ZERO);
        Ok(Self { store, directory, bytes_max, _lock: lock })
    }

    /// The total size of the spooled backups.
    pub async fn bytes(&self) -> Result<u64, Error> {
        Ok(self.store.catalog().await?.entries.iter().map(|entry| entry.bytes).sum())
    }

    /// Spools a backup; returns false if that would exceed the size limit.
    pub async fn put(&self, captured: &mut Captured) -> Result<bool, Error> {
        if self.bytes().await? + captured.head.entry.bytes > self.bytes_max {
            return Ok(false);
        }
        captured.put(&self.store).await.map(|()| true)
    }

    /// Moves the spooled backups to `target`, oldest first; returns whether there were any.
    pub async fn drain(&self, target: &Store, encoding: &EncodingChoice) -> Result<bool, Error> {
        let waiting = self.store.catalog().await?;
        for entry in waiting.unfinished() {
            self.store.remove(entry).await?;
        }
        if waiting.entries.is_empty() {
            return Ok(false);
        }
        // Probe the store first, to avoid reading large files or creating directories while it is still unavailable.
        let stored = target.catalog().await?;
        // A runner that started during the outage could not know that the store is encrypted.
        let must_encrypt = waiting.entries.iter().any(|entry| !entry.encoding.is_encrypted())
            && encoding.encoder(stored.encoding(), None)?.encoding.is_encrypted();
        // Maps the ID in the spool to the backup in `target`.
        let mut renamed = BTreeMap::<u64, Entry>::new();
        for entry in &waiting.entries {
            let manifest = match self.store.verify(entry).await {
                Ok(manifest) => manifest,
                Err(error @ Error::Damaged { .. }) => {
                    // The broken chain is then detected in the store, and a full backup follows.
                    note(format!("warning: spooled {error}"));
                    self.store.remove(entry).await?;
                    continue;
                }
                Err(error) => return Err(error),
            };
            if must_encrypt && !entry.encoding.is_encrypted() {
                self.archive_unencrypted(entry, &manifest).await?;
                self.store.remove(entry).await?;
                continue;
            }
            let parent = entry.parent.map(|id| renamed.get(&id).map_or(id, |parent| parent.id));
            let data = self.directory.join(entry.data_name());
            let named =
                put_under_free_name(target, Entry { parent, ..*entry }, &manifest, &data).await?;
            note(format!("stored {named} from the spool"));
            if named != *entry {
                // It stays until its children are stored, so that a repeated drain renames them too.
                renamed.insert(entry.id, named);
                continue;
            }
            self.store.remove(entry).await?;
        }
        if let Some(head) = self.head()
            && let Some(entry) = renamed.get(&head.entry.id)
        {
            self.remember(&Head { entry: *entry, ..head })?;
        }
        for entry in waiting.entries.iter().rev().filter(|entry| renamed.contains_key(&entry.id)) {
            self.store.remove(entry).await?;
        }
        Ok(true)
    }

    async fn archive_unencrypted(&self, entry: &Entry, manifest: &Manifest) -> Result<(), Error> {
        let directory = self.directory.with_file_name(UNENCRYPTED_DIRECTORY);
        let archive = Store::local(&directory)?;
        archive.create()?;
        archive.put(entry, manifest, &self.directory.join(entry.data_name())).await?;
        note(format!(
            "warning: spooled {entry} is not encrypted, so it was moved to {} instead of the \
             backup store; delete it once an encrypted backup is stored",
            directory.display()
        ));
        Ok(())
    }

    /// The newest backup that this runner knew of.
    pub fn head(&self) -> Option<Head> {
        let head = bounded::read_file(self.directory.join(HEAD_FILE), MANIFEST_BYTES_MAX);
        serde_json::from_slice(&head.ok()?).ok()
    }

    /// Records the newest backup. A stale or missing record only makes the next backup larger.
    pub fn remember(&self, head: &Head) -> Result<(), Error> {
        let text = serde_json::to_vec(head).expect("numbers and strings serialize to JSON");
        Ok(replace(&self.directory.join(HEAD_FILE), &text)?)
    }
}

/// Stores a backup, and returns it as stored. If a damaged object has its name, which nothing may replace, the backup
/// is dated a millisecond later, and so gets another ID.
async fn put_under_free_name(
    target: &Store,
    mut entry: Entry,
    manifest: &Manifest,
    data: &Path,
) -> Result<Entry, Error> {
    let mut names_left = NAMES_MAX;
    loop {
        entry.id = manifest::id(&entry, &manifest.encode());
        names_left -= 1;
        match target.put(&entry, manifest, data).await {
            Err(error @ Error::Damaged { .. }) if names_left > 0 => {
                note(format!("warning: in the backup store, {error}; using another ID"));
                entry.time_ms += 1;
            }
            outcome => return outcome.map(|()| entry),
        }
    }
}

/// Replaces a file atomically and durably, as the owner of its directory.
pub fn replace(path: &Path, content: &[u8]) -> std::io::Result<()> {
    let owner = Owner::of(files::directory_of(path))?;
    owner.run(|| files::replace(path, content, Access::Masked(0o666)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::retention::tests::put;
    use super::*;
    use crate::stores::repository::keys::{Recipients, tests::pair};

    #[tokio::test]
    async fn unencrypted_backups_stay_local_once_encryption_is_on() {
        let place = tempfile::tempdir().unwrap();
        let store = |name: &str| Store::local(&place.path().join(name)).unwrap();
        let target = store("target");
        target.create().unwrap();
        let spool = Spool::open(place.path(), u64::MAX, &target).unwrap();
        let entry = put(&spool.store, 1, None, 0, false).await;
        let keys = Recipients::parse(&[pair().0]).unwrap();
        let choice = EncodingChoice { recipients: Some(Some(keys)), is_compressed: None };
        spool.drain(&target, &choice).await.unwrap();
        assert_eq!(target.catalog().await.unwrap().entries, []);
        assert_eq!(spool.bytes().await.unwrap(), 0);
        store(UNENCRYPTED_DIRECTORY).verify(&entry).await.unwrap();
    }

    #[tokio::test]
    async fn a_chain_whose_name_is_taken_is_stored_under_other_names() {
        let place = tempfile::tempdir().unwrap();
        let target = Store::local(&place.path().join("target")).unwrap();
        let spool = Spool::open(place.path(), u64::MAX, &target).unwrap();
        let full = put(&spool.store, 1, None, 0, false).await;
        put(&spool.store, 2, Some(full.id), 0, false).await;
        let taken = place.path().join("target").join(full.data_name());
        fs::create_dir_all(taken.parent().unwrap()).unwrap();
        fs::write(&taken, "junk").unwrap();

        let choice = EncodingChoice { recipients: None, is_compressed: None };
        spool.drain(&target, &choice).await.unwrap();
        let catalog = target.catalog().await.unwrap();
        assert_eq!(catalog.entries.len(), 2);
        assert_eq!(catalog.chain(&catalog.entries[1]).unwrap(), catalog.entries);
        for entry in &catalog.entries {
            target.verify(entry).await.unwrap();
        }
        assert_eq!(fs::read(&taken).unwrap(), b"junk");
        assert_eq!(spool.bytes().await.unwrap(), 0);
    }

    #[test]
    fn lock_keeps_a_second_runner_out() {
        let place = tempfile::tempdir().unwrap();
        let target = Store::local(&place.path().join("target")).unwrap();
        let _first = Spool::open(place.path(), 0, &target).unwrap();
        let error = Spool::open(place.path(), 0, &target).err().unwrap().to_string();
        assert!(error.contains("in use"), "{error}");
    }
}
