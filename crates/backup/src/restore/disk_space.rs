//! Checks for enough free disk space before anything is written.

use std::path::{Path, PathBuf};

use storage::DatabaseBuilder;

use crate::format::read::{ReadError, Row};
use crate::format::source::Source;

/// Upper bound on the size of a Quorate database per byte of a backup: the history files have each value once and each key
/// twice. With this much free space, the rows need not be counted.
const WORST_RATIO: u64 = 2;
/// Space reserved for the WAL, which is created at the first start.
const WAL_RESERVE_BYTES: u64 = 8 << 20;
/// Estimated overhead per row. A record is assumed to take `RECORD_EIGHTHS`/8 of its compressed length on disk.
const ROW_BYTES: u64 = 64;
const RECORD_EIGHTHS: u64 = 10;

/// There is not enough free disk space.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DiskSpaceShortage {
    pub path: PathBuf,
    pub needed_bytes: u64,
    pub free_bytes: u64,
}

/// Compares the free space with the estimated database size. Scans the rows only if the quick bound is inconclusive.
pub(crate) fn shortage(
    source: &Source<'_>,
    target: &Path,
    free_bytes: u64,
) -> Result<Option<DiskSpaceShortage>, ReadError> {
    if free_bytes >= source.file_bytes()?.saturating_mul(WORST_RATIO) + WAL_RESERVE_BYTES {
        return Ok(None);
    }
    let mut needed_bytes = WAL_RESERVE_BYTES;
    for row in source.rows()? {
        if let Row::Version { record, .. } = row? {
            let stored_bytes = DatabaseBuilder::stored_bytes(&record) as u64;
            needed_bytes += ROW_BYTES + stored_bytes * RECORD_EIGHTHS / 8;
        }
    }
    if needed_bytes > free_bytes {
        return Ok(Some(DiskSpaceShortage { path: target.to_owned(), needed_bytes, free_bytes }));
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use store::{Record, RecordView, Revision};

    use super::*;
    use crate::format::free_space::bytes_free;
    use crate::format::read::BackupFile;
    use crate::format::records::revision;

    #[test]
    fn required_disk_space_is_estimated_from_the_rows() {
        let place = tempfile::tempdir().expect("a directory");
        let mut writer = bolt::Writer::new(Cursor::new(Vec::new())).expect("memory");
        let mut bucket = writer.bucket(b"key").expect("a name");
        let mut noise = [0; 50_000];
        aws_lc_rs::rand::fill(&mut noise).expect("random bytes");
        for main in 2..222 {
            // The last 20 values shrink to almost nothing.
            let value = if main < 202 { &noise[..] } else { &[7; 50_000] };
            let view = RecordView { key: b"k", mod_revision: main, value, ..RecordView::default() };
            let record = Record::encode(&view);
            bucket.put(&revision(Revision::new(main, 0)), record.as_bytes()).expect("sorted");
        }
        bucket.finish().expect("memory");
        let path = place.path().join("db");
        let bytes = writer.finish().expect("memory").sink.into_inner();
        std::fs::write(&path, bytes).expect("written");
        let file = BackupFile::open(&path).expect("a database");

        let source = Source::open(&file, None).expect("readable");
        let checked = |free_mb: u64| shortage(&source, &path, free_mb << 20).expect("readable");
        assert_eq!(checked(40), None);
        assert_eq!(checked(22), None, "enough space, although less than twice the file size");
        let error = checked(19).expect("10 MB of values plus the WAL do not fit");
        assert!((19 << 20..21 << 20).contains(&error.needed_bytes), "{error:?}");
        assert!(bytes_free(&place.path().join("not/there")).expect("a disk") > 0);
        assert_eq!(bytes_free(Path::new("/proc")).expect("procfs"), u64::MAX, "it reports no size");
    }
}
