//! The marker `member/snap/db`: a short text in the place of etcd's database.
//!
//! Programs that launch etcd take that file to mean that the member has data, and replace a member without it. The
//! marker is never empty, because bbolt opens an empty file as an empty database. It exists only beside an identity,
//! except in a directory that is being switched or has lost its identity.

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use linux::files::{self, Access};

use super::disk::PRIVATE;
use super::error::DataDirError;
use super::names::{DATABASE, MEMBER};

/// The name of etcd's database in `member/snap`, and of the marker.
pub(super) const FILE: &str = "db";

/// How every marker begins.
pub const MARKER_TITLE: &str = "quorate marker 1\n";

const EXPLANATION: &str = "\
This file holds no data, and a copy of it is not a backup: use `etcdctl snapshot save`.
It tells programs that launch etcd that this member has data. Do not delete it.
The directory belongs to Quorate, whose database is state-*.db. etcd cannot open it.
";

/// The length of a marker that is all zeros, because the disk had no block for the text. No bbolt file is this short.
const SPARSE_BYTES: u64 = 1000;

/// What is at the marker's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    /// No file, or an empty one.
    Nothing,
    Text,
    Sparse,
    /// Probably a database of etcd.
    Foreign,
}

/// Whether `file` is a marker. A file that cannot be read is none.
pub(super) fn is_marker(file: &Path) -> bool {
    matches!(content(file), Ok(Content::Text | Content::Sparse))
}

/// Durably puts a marker into the database directory of one of our members. Another file of that name is renamed.
pub(super) fn write(directory: &Path) -> Result<(), DataDirError> {
    let file = directory.join(FILE);
    let failed = |error: io::Error| DataDirError::io("writing", &file, &error);
    match content(&file).map_err(|error| DataDirError::io("reading", &file, &error))? {
        Content::Text => return Ok(()),
        Content::Foreign => archive_foreign(&file).map_err(failed)?,
        Content::Nothing | Content::Sparse => {}
    }
    fs::DirBuilder::new().recursive(true).mode(PRIVATE).create(directory).map_err(failed)?;
    let text = [MARKER_TITLE, EXPLANATION].concat();
    match files::replace(&file, text.as_bytes(), Access::Masked(0o666)) {
        Err(error) if host::files::is_full(&error) => write_sparse(&file).map_err(failed),
        outcome => outcome.map_err(failed),
    }
}

fn content(file: &Path) -> io::Result<Content> {
    let metadata = match fs::symlink_metadata(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Content::Nothing),
        outcome => outcome?,
    };
    if !metadata.is_file() || metadata.len() > SPARSE_BYTES {
        return Ok(Content::Foreign);
    }
    let bytes = bounded::read_file(file, SPARSE_BYTES)?;
    Ok(if bytes.is_empty() {
        Content::Nothing
    } else if bytes.starts_with(MARKER_TITLE.as_bytes()) {
        Content::Text
    } else if bytes == [0; SPARSE_BYTES as usize] {
        Content::Sparse
    } else {
        Content::Foreign
    })
}

/// etcd creates an empty database when it is started on a directory without a marker, and an operator may have
/// copied a backup here. Left in place, either would pass for this member's data.
fn archive_foreign(file: &Path) -> io::Result<()> {
    let archive = file.with_extension(format!("etcd-{}", host::unix_time_s()));
    if fs::symlink_metadata(&archive).is_ok() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    files::rename(file, &archive)?;
    tracing::warn!(
        archive = %archive.display(),
        "member/snap/db is not this member's database, and was renamed; if it is a backup, restore it with \
         quorate snapshot restore, otherwise delete it"
    );
    Ok(())
}

/// Creates a marker that needs no disk block.
fn write_sparse(file: &Path) -> io::Result<()> {
    let temporary = file.with_file_name([FILE, files::TEMPORARY_SUFFIX].concat());
    let sparse = fs::File::create_new(&temporary)?;
    sparse.set_len(SPARSE_BYTES)?;
    sparse.sync_all()?;
    drop(sparse);
    files::rename(&temporary, file)
}

/// The database of an etcd member in a data directory, if there is one.
pub(super) fn database_of_etcd(path: &Path) -> PathBuf {
    path.join(MEMBER).join(DATABASE).join(FILE)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use store::MemberId;
    use tempfile::TempDir;

    use super::*;
    use crate::backend::tests::{batch, flush, row};
    use crate::data_dir::{DataDir, disk};
    use crate::{Backend, BackendOptions, Log, LogOptions, StagedDir};

    /// A member without a marker, and the path of its marker.
    fn unmarked(place: &TempDir) -> (DataDir, PathBuf) {
        let data = DataDir::open(place.path()).unwrap();
        data.create_identity(7, MemberId(1)).unwrap();
        data.open_log(None, LogOptions::new("")).unwrap().0.close();
        Backend::open(BackendOptions::new(data.database_directory())).unwrap().close();
        (data, place.path().join("member/snap/db"))
    }

    #[test]
    fn other_users_can_read_no_data_file_and_an_old_segment_is_closed_to_them() {
        let place = tempfile::tempdir().unwrap();
        let (data, _) = unmarked(&place);
        let files =
            |directory: PathBuf| fs::read_dir(directory).unwrap().map(|it| it.unwrap().path());
        let is_segment = |path: &PathBuf| path.extension().is_some_and(|it| it == "wal");
        let segment = files(data.log_directory()).find(is_segment).unwrap();
        fs::set_permissions(segment, fs::Permissions::from_mode(0o644)).unwrap();
        data.open_log(None, LogOptions::new("")).unwrap().0.close();
        let backend = Backend::open(BackendOptions::new(data.database_directory())).unwrap();
        backend.enqueue(batch(1, vec![row(2, 10)]));
        flush(&backend);
        let identity = place.path().join("member/identity");
        let data_files = files(data.log_directory()).filter(is_segment);
        let history = files(data.database_directory().join("history-00000001"));
        let database = files(data.database_directory()).filter(|path| path.is_file());
        for file in data_files.chain(database).chain(history).chain([identity]) {
            let mode = fs::metadata(&file).unwrap().permissions().mode();
            assert_eq!(mode & 0o007, 0, "{}", file.display());
        }
    }

    #[test]
    fn marker_stays_after_a_removal_and_leaves_with_an_archive() {
        let place = tempfile::tempdir().unwrap();
        let (data, file) = unmarked(&place);
        data.mark_as_having_data();
        data.retire(crate::MembershipStatus::Removed).unwrap();
        assert_eq!(content(&file).unwrap(), Content::Text);
        assert!(!DataDir::holds_etcd_data(place.path()));
        let archive = data.archive(9).unwrap();
        let data = DataDir::open(place.path()).unwrap();
        assert!(!file.exists());
        data.restore_archive(&archive).unwrap();
        assert!(is_marker(&file));
    }

    #[test]
    fn marker_without_an_identity_is_neither_etcd_data_nor_an_empty_directory() {
        for write_marker in [
            |file: &Path| write(file.parent().unwrap()).unwrap(),
            |file: &Path| {
                write_sparse(file).unwrap();
            },
        ] {
            let place = tempfile::tempdir().unwrap();
            let file = place.path().join("member/snap/db");
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            write_marker(&file);
            assert!(!DataDir::holds_etcd_data(place.path()));
            let error = DataDir::open(place.path()).err().unwrap().to_string();
            assert!(error.contains("no identity file"), "{error}");
            fs::write(&file, [1; 8192]).unwrap();
            assert!(DataDir::holds_etcd_data(place.path()));
        }
    }

    #[test]
    fn empty_and_sparse_files_are_replaced_and_any_other_is_kept() {
        for (before, is_kept) in
            [(&[0; 0][..], false), (&[0; 1000], false), (b"short", true), (&[0; 8192], true)]
        {
            let place = tempfile::tempdir().unwrap();
            let (data, file) = unmarked(&place);
            fs::write(&file, before).unwrap();
            data.mark_as_having_data();
            assert_eq!(content(&file).unwrap(), Content::Text);
            let names = disk::names(&data.database_directory()).unwrap();
            let kept = names.iter().find(|name| name.starts_with("db.etcd-"));
            let kept = kept.map(|name| fs::read(file.with_file_name(name)).unwrap());
            assert_eq!(kept.as_deref(), is_kept.then_some(before));
        }
    }

    #[test]
    fn recovered_member_has_a_marker_before_its_first_start() {
        let place = tempfile::tempdir().unwrap();
        let (data, file) = unmarked(&place);
        let made = data.begin_replacement(8, Vec::new()).unwrap();
        Log::open(made.log_options()).unwrap().0.close();
        data.replace(made, 9).unwrap();
        assert!(is_marker(&file));
    }

    #[test]
    fn restored_member_looks_like_one_and_can_still_get_a_log_disk() {
        let (place, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let staged = StagedDir::begin(place.path()).unwrap();
        staged.identify(7, MemberId(1), None).unwrap();
        staged.put_in_place().unwrap();
        let log = place.path().join("member/wal");
        assert!(is_marker(&place.path().join("member/snap/db")) && log.is_dir());

        let data = DataDir::inspect(place.path(), Some(disk.path())).unwrap().unwrap();
        assert!(!log.is_symlink(), "inspecting changes nothing");
        data.open_log(Some(disk.path()), LogOptions::new("")).unwrap().0.close();
        assert!(log.canonicalize().unwrap().starts_with(disk.path().canonicalize().unwrap()));
        data.check_log().unwrap();
    }
}
