//! A witness stored in a file on a shared volume. Writers lock `PATH.lock`, and updates are atomic for
//! readers.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use linux::files::{directory_of, rename};
use raft::{ExternalError, Witness, WitnessReading};
use rustix::fs::{FlockOperation, flock};
use tokio::sync::Mutex;

use crate::config::read_text;

const FILE_BYTES_MAX: u64 = 1 << 20;
const ANSWER_MAX: Duration = Duration::from_secs(10);

/// A file as a witness. Its directory must exist, so that an unmounted volume is not mistaken for an empty
/// one.
pub struct FileWitness {
    /// Locked by the thread that accesses the file, so that a hung volume ties up only one thread.
    path: Arc<Mutex<PathBuf>>,
    place: String,
}

impl FileWitness {
    /// Creates the witness without accessing the file.
    pub fn new(path: &Path) -> Self {
        let place = format!("file {}", path.display());
        Self { path: Arc::new(Mutex::new(Path::new(".").join(path))), place }
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, ExternalError> {
        let working = async {
            let path = self.path.clone().lock_owned().await;
            host::task::spawn_blocking(move || work(&path)).await?
        };
        let outcome = tokio::time::timeout(ANSWER_MAX, working).await;
        let outcome = outcome.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into()));
        outcome.map_err(ExternalError::from)
    }
}

impl Witness for FileWitness {
    fn place(&self) -> String {
        self.place.clone()
    }

    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, ExternalError>> {
        Box::pin(self.run(|path| Ok(WitnessReading { text: read(path)?, ..Default::default() })))
    }

    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, ExternalError>> {
        let (seen, text) = (seen.text.clone(), text.to_owned());
        Box::pin(self.run(move |path| swap(path, seen.as_deref(), &text)))
    }
}

fn read(path: &Path) -> io::Result<Option<String>> {
    match read_text(path, FILE_BYTES_MAX) {
        Ok(text) => Ok(Some(text).filter(|text| !text.trim().is_empty())),
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        Err(_) if directory_of(path).is_dir() && !path.is_symlink() => Ok(None),
        Err(_) => Err(io::Error::other("the directory does not exist; mount the shared volume")),
    }
}

fn swap(path: &Path, seen: Option<&str>, text: &str) -> io::Result<bool> {
    let lock = File::options().create(true).append(true).open(beside(path, ".lock"))?;
    flock(&lock, FlockOperation::LockExclusive)?;
    // Create the file before comparing: changing the directory makes NFS drop its cached entries.
    let next = beside(path, ".new");
    let mut file = File::create(&next)?;
    if read(path)?.as_deref() != seen {
        return fs::remove_file(next).map(|()| false);
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    rename(&next, path)?;
    Ok(true)
}

fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

#[cfg(test)]
mod tests {
    use futures::future::try_join_all;

    use super::*;

    #[tokio::test]
    async fn only_one_concurrent_compare_and_swap_succeeds() {
        let volume = tempfile::tempdir().unwrap();
        let open = || FileWitness::new(&volume.path().join("formed"));
        for round in 0..3 {
            let seen = &open().read().await.unwrap();
            let swap =
                |writer| async move { open().swap(seen, &format!("{round} {writer}")).await };
            let won = try_join_all((0..8).map(swap)).await.unwrap();
            let winners = (0..8).filter(|writer| won[*writer]);
            let written: Vec<String> = winners.map(|writer| format!("{round} {writer}")).collect();
            assert_eq!(written, [open().read().await.unwrap().text.unwrap()]);
        }
    }

    #[tokio::test]
    async fn unreadable_file_is_an_error_not_absent() {
        let volume = tempfile::tempdir().unwrap();
        let unmounted = FileWitness::new(&volume.path().join("shared/formed"));
        assert!(
            unmounted.read().await.unwrap_err().to_string().contains("mount the shared volume")
        );
        assert!(unmounted.swap(&WitnessReading::default(), "a").await.is_err());
        assert!(FileWitness::new(volume.path()).read().await.is_err(), "a directory");
    }

    #[tokio::test]
    async fn emptied_file_counts_as_absent() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "\u{feff}\r\n").unwrap();
        assert_eq!(FileWitness::new(file.path()).read().await.unwrap().text, None);
    }
}
