//! Lists, reads and writes the files of a directory store.
//!
//! `object_store` omits a file whose `stat` fails. A restore would then take an older backup, and a backup that seems
//! to have no manifest would be deleted. It also fails on a file system that cannot fsync a directory,
//! and changes threads for every 8 KiB that it reads.

use std::fs::{self, DirEntry, File, Metadata, ReadDir};
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use futures::{Stream, TryFutureExt, TryStreamExt, stream};
use tokio::task::spawn_blocking;

/// The mode of every file with backup data, whatever the umask: a backup holds every secret of the cluster.
pub(crate) const PRIVATE_MODE: u32 = 0o600;
/// The entries that one blocking task reads.
const BATCH_ENTRIES: usize = 1024;
/// The bytes of a file that one blocking task reads.
const PIECE_BYTES: u64 = 1 << 20;
/// Bounds the search for an unused staging name. Each killed writer of an object leaves one file.
const STAGING_FILES_MAX: u32 = 1000;

/// The name and the metadata of a file or folder. Symbolic links are followed.
type DirectoryEntry = (String, Metadata);

/// Selects the names of a listing.
pub type NameFilter = fn(&str) -> bool;

/// The entries of `directory` whose names are wanted; the others are not examined. A missing directory is empty.
pub fn entries(
    directory: PathBuf,
    is_wanted: NameFilter,
) -> impl Stream<Item = io::Result<DirectoryEntry>> {
    let batches = async move {
        let opened = spawn_blocking(move || unless_missing(fs::read_dir(directory))).await??;
        io::Result::Ok(stream::try_unfold(opened, move |rest: Option<ReadDir>| async move {
            let Some(rest) = rest else { return Ok(None) };
            spawn_blocking(move || read_batch(rest, is_wanted)).await?.map(Some)
        }))
    };
    batches
        .try_flatten_stream()
        .map_ok(|batch| stream::iter(batch.into_iter().map(Ok)))
        .try_flatten()
}

/// Also returns `entries`, unless they have ended.
fn read_batch(
    mut entries: ReadDir,
    is_wanted: NameFilter,
) -> io::Result<(Vec<DirectoryEntry>, Option<ReadDir>)> {
    let mut batch = Vec::new();
    for _ in 0..BATCH_ENTRIES {
        let Some(entry) = entries.next() else { return Ok((batch, None)) };
        batch.extend(examine(&entry?, is_wanted)?);
    }
    Ok((batch, Some(entries)))
}

/// `None` if the name is not wanted, or another process has just deleted the file.
fn examine(entry: &DirEntry, is_wanted: NameFilter) -> io::Result<Option<DirectoryEntry>> {
    let Some(name) = entry.file_name().into_string().ok().filter(|name| is_wanted(name)) else {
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

/// Unlike [`Path::is_file`], reports I/O errors.
pub fn is_file(path: &Path) -> io::Result<bool> {
    Ok(unless_missing(fs::metadata(path))?.is_some_and(|metadata| metadata.is_file()))
}

/// The bytes of `range` in pieces, up to the end of the file.
pub fn read_pieces(file: File, range: Range<u64>) -> impl Stream<Item = io::Result<Bytes>> {
    stream::try_unfold((file, range), async |(file, rest)| {
        spawn_blocking(move || {
            let mut piece = vec![0; PIECE_BYTES.min(rest.end - rest.start) as usize];
            let count = file.read_at(&mut piece, rest.start)?;
            piece.truncate(count);
            Ok((count > 0).then(|| (piece.into(), (file, rest.start + count as u64..rest.end))))
        })
        .await?
    })
}

/// Makes `target` appear whole and durably, by way of a staging file `target#N`. Needs no hard links. Blocks.
pub fn write_file(target: &Path, mut source: impl Read) -> io::Result<()> {
    let (staged, mut file) = create_staging_file(target)?;
    let written = io::copy(&mut source, &mut file).and_then(|_| file.sync_all());
    // Some FUSE file systems cannot rename an open file.
    drop(file);
    if let Err(error) = written.and_then(|()| fs::rename(&staged, target)) {
        // If this fails too, a sweep removes the file.
        let _ = fs::remove_file(&staged);
        return Err(error);
    }
    linux::files::sync_directory(target.parent().unwrap_or(target))
}

fn create_staging_file(target: &Path) -> io::Result<(PathBuf, File)> {
    for number in 1..=STAGING_FILES_MAX {
        let mut path = target.as_os_str().to_owned();
        path.push(format!("#{number}"));
        match File::options().write(true).create_new(true).mode(PRIVATE_MODE).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return Ok((path.into(), created?)),
        }
    }
    Err(io::Error::other(format!("{} has too many staging files", target.display())))
}

/// The name of the object that the staging file `name` was to become.
pub fn staged_name(name: &str) -> Option<&str> {
    name.split_once('#').filter(|(_, number)| number.parse::<u32>().is_ok()).map(|(name, _)| name)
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
        let list = |path| {
            entries(path, |name| name != "loop").map_ok(|it| it.0).try_collect::<BTreeSet<_>>()
        };
        let names: BTreeSet<_> = (0..=BATCH_ENTRIES).map(|number| number.to_string()).collect();
        names.iter().for_each(|name| fs::write(place.path().join(name), "").unwrap());
        std::os::unix::fs::symlink("loop", place.path().join("loop")).unwrap();
        assert_eq!(list(place.path().to_owned()).await.unwrap(), names);
        assert!(list(place.path().join("missing")).await.unwrap().is_empty());
        assert!(list(place.path().join("loop")).await.is_err());
    }

    #[tokio::test]
    async fn pieces_end_with_the_range_or_with_the_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let content = Vec::from_iter((0..2 * PIECE_BYTES + 9).map(|at| (at % 251) as u8));
        fs::write(&file, &content).unwrap();
        for (start, end) in [(0, content.len()), (5, content.len() - 1), (7, 7), (3, usize::MAX)] {
            let pieces = read_pieces(file.reopen().unwrap(), start as u64..end as u64);
            let read = pieces.try_collect::<Vec<_>>().await.unwrap().concat();
            assert!(read == content[start..end.min(content.len())], "{start}..{end}");
        }
    }

    #[tokio::test]
    async fn dangling_link_is_an_error_that_names_it() {
        let place = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("unmounted", place.path().join("1-moved")).unwrap();
        let listed = entries(place.path().to_owned(), |_| true).try_collect::<Vec<_>>().await;
        let error = listed.unwrap_err().to_string();
        assert!(error.contains("1-moved"), "{error}");
    }
}
