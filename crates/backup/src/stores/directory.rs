//! Lists the folders of a directory store.
//!
//! `object_store` omits a file whose `stat` fails. A restore would then take an older backup, and a backup that seems
//! to have no manifest would be deleted.

use std::fs::{self, DirEntry, Metadata, ReadDir};
use std::io;
use std::path::PathBuf;

use futures::{Stream, TryFutureExt, TryStreamExt, stream};
use tokio::task::spawn_blocking;

/// The entries that one blocking task reads.
const BATCH_ENTRIES: usize = 1024;

/// The name and the metadata of a file or folder. Symbolic links are followed.
type DirectoryEntry = (String, Metadata);

/// The entries of `directory` whose names begin with a digit, as those of timelines, backups and reservations do.
/// A missing directory is empty.
pub fn numbered_entries(directory: PathBuf) -> impl Stream<Item = io::Result<DirectoryEntry>> {
    let batches = async move {
        let opened = spawn_blocking(move || unless_missing(fs::read_dir(directory))).await??;
        io::Result::Ok(stream::try_unfold(opened, |rest: Option<ReadDir>| async move {
            let Some(rest) = rest else { return Ok(None) };
            spawn_blocking(move || read_batch(rest)).await?.map(Some)
        }))
    };
    batches
        .try_flatten_stream()
        .map_ok(|batch| stream::iter(batch.into_iter().map(Ok)))
        .try_flatten()
}

/// Also returns `entries`, unless they have ended.
fn read_batch(mut entries: ReadDir) -> io::Result<(Vec<DirectoryEntry>, Option<ReadDir>)> {
    let mut batch = Vec::new();
    for _ in 0..BATCH_ENTRIES {
        let Some(entry) = entries.next() else { return Ok((batch, None)) };
        batch.extend(examine(&entry?)?);
    }
    Ok((batch, Some(entries)))
}

/// `None` if the name does not begin with a digit, or another process has just deleted the file.
fn examine(entry: &DirEntry) -> io::Result<Option<DirectoryEntry>> {
    let Some(name) = entry.file_name().into_string().ok().filter(|name| is_numbered(name)) else {
        return Ok(None);
    };
    let path = entry.path();
    match fs::metadata(&path) {
        Ok(metadata) => Ok(Some((name, metadata))),
        // A dangling link may lead to a disk that is not mounted.
        Err(error) if error.kind() == io::ErrorKind::NotFound && !path.is_symlink() => Ok(None),
        Err(error) => Err(io::Error::new(error.kind(), format!("{}: {error}", path.display()))),
    }
}

pub fn is_numbered(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_digit())
}

fn unless_missing<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        outcome => outcome.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[tokio::test]
    async fn all_batches_are_listed_and_other_names_are_not_examined() {
        let place = tempfile::tempdir().unwrap();
        let list = |path| numbered_entries(path).map_ok(|it| it.0).try_collect::<BTreeSet<_>>();
        let names: BTreeSet<_> = (0..=BATCH_ENTRIES).map(|number| number.to_string()).collect();
        names.iter().for_each(|name| fs::write(place.path().join(name), "").unwrap());
        std::os::unix::fs::symlink("loop", place.path().join("loop")).unwrap();
        assert_eq!(list(place.path().to_owned()).await.unwrap(), names);
        assert!(list(place.path().join("missing")).await.unwrap().is_empty());
        assert!(list(place.path().join("loop")).await.is_err());
    }

    #[tokio::test]
    async fn dangling_link_is_an_error_that_names_it() {
        let place = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("unmounted", place.path().join("1-moved")).unwrap();
        let listed = numbered_entries(place.path().to_owned()).try_collect::<Vec<_>>().await;
        let error = listed.unwrap_err().to_string();
        assert!(error.contains("1-moved"), "{error}");
    }
}
