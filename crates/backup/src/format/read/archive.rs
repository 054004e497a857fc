//! Unpacks the one database in a gzip, zip, tar or tar.gz file. k3s and RKE2 write zip; the earlier etcd charm, tar.gz.
//!
//! The database is found by its content and written to an unnamed file. No name in the archive is used as a path.

use std::fs::File;
use std::io::{self, BufReader, Cursor, Read, Seek};
use std::path::Path;

use flate2::read::MultiGzDecoder;

use super::ReadError;
use crate::format::free_space::bytes_free;

/// The largest database that is unpacked, and the most that is read of everything else in an archive.
const DATABASE_BYTES_MAX: u64 = 256 << 30;
const OTHER_BYTES_MAX: u64 = 1 << 30;
const ENTRIES_MAX: usize = 10_000;
/// How far a file may extend beyond the pages that it declares: bbolt preallocates 16 MiB at a time.
const SLACK_BYTES: u64 = 64 << 20;
/// Disk space that unpacking leaves free.
const RESERVE_BYTES: u64 = 16 << 20;

/// Covers both meta pages of a bolt file with the largest page size.
const START_BYTES: u64 = (64 << 10) + 128;
/// Offsets in a meta page (docs/design/formats/bolt.md).
const MAGIC_AT: usize = 16;
const PAGE_BYTES_AT: usize = 24;
const PAGES_AT: usize = 56;
const MAGIC: u32 = 0xED0C_DAED;

const TAR_MAGIC_AT: usize = 257;

/// The database of an archive.
pub(super) struct Unpacked {
    pub file: File,
    /// It was the top-level entry `db` of a tar.gz.
    pub is_charm_archive: bool,
}

/// Unpacks `file` into the directory `scratch`; `None` if it is not an archive.
pub(super) fn unpack(
    file: &File,
    path: &Path,
    scratch: &Path,
) -> Result<Option<Unpacked>, ReadError> {
    let mut unpacker =
        Unpacker { scratch, found: None, entries: 0, other_bytes_left: OTHER_BYTES_MAX };
    let failed = |what| ReadError::Archive { path: path.to_owned(), what };
    if unpacker.read(file).map_err(|error| failed(error.to_string()))? {
        unpacker.found.map(Some).ok_or_else(|| failed("it holds no etcd snapshot".into()))
    } else {
        Ok(None)
    }
}

struct Unpacker<'a> {
    scratch: &'a Path,
    found: Option<Unpacked>,
    entries: usize,
    other_bytes_left: u64,
}

impl Unpacker<'_> {
    /// Returns whether the file is an archive.
    fn read(&mut self, mut file: &File) -> io::Result<bool> {
        let start = start_of(&mut file)?;
        file.rewind()?;
        if start.starts_with(b"\x1f\x8b") {
            let mut content = MultiGzDecoder::new(file);
            let start = start_of(&mut content)?;
            if is_tar(&start) {
                self.tar(Cursor::new(start).chain(content), true)?
            } else {
                self.entry(b"", Cursor::new(start).chain(content), false)?
            }
        } else if start.starts_with(b"PK\x03\x04") {
            let mut archive = zip::ZipArchive::new(BufReader::new(file))?;
            for number in 0..archive.len() {
                let entry = archive.by_index(number)?;
                let name = entry.name_raw().to_vec();
                self.entry(&name, entry, false)?;
            }
        } else if is_tar(&start) {
            self.tar(BufReader::new(file), false)?;
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn tar(&mut self, content: impl Read, is_compressed: bool) -> io::Result<()> {
        let mut archive = tar::Archive::new(content);
        // Raw, because otherwise a long name of any size is read into memory.
        for entry in archive.entries()?.raw(true) {
            let entry = entry?;
            let name = entry.header().path_bytes().into_owned();
            self.entry(&name, entry, is_compressed && matches!(&name[..], b"db" | b"./db"))?;
        }
        // gzip's checksum is verified only at the end of the stream.
        self.skip(archive.into_inner())
    }

    fn entry(
        &mut self,
        name: &[u8],
        mut content: impl Read,
        is_charm_archive: bool,
    ) -> io::Result<()> {
        self.entries += 1;
        if self.entries > ENTRIES_MAX {
            return Err(refusal(&format!("it has more than {ENTRIES_MAX} entries")));
        }
        if name.ends_with(b".wal") {
            return Err(io::Error::other(
                "it holds a data directory, whose newest writes and v2 keys are in the WAL; unpack it yourself and \
                 pass its member/snap/db",
            ));
        }
        let start = start_of(&mut content)?;
        let declared_bytes = declared_bytes(&start);
        let content = Cursor::new(start).chain(content);
        let Some(declared_bytes) = declared_bytes else { return self.skip(content) };
        if self.found.is_some() {
            return Err(refusal("it holds more than one database"));
        }
        self.found = Some(Unpacked { file: self.copy(content, declared_bytes)?, is_charm_archive });
        Ok(())
    }

    fn copy(&self, content: impl Read, declared_bytes: u64) -> io::Result<File> {
        let scratch = self.scratch.display();
        let free_bytes = bytes_free(self.scratch).map_err(io::Error::other)?;
        let space_bytes = free_bytes.saturating_sub(RESERVE_BYTES);
        let no_space = || {
            let (needed, free) = (declared_bytes.div_ceil(1_000_000), free_bytes / 1_000_000);
            io::Error::other(format!(
                "not enough disk space: the snapshot has {needed} MB, and {scratch} has {free} MB free; free some \
                 space, or unpack the snapshot yourself on another disk"
            ))
        };
        if declared_bytes > DATABASE_BYTES_MAX {
            return Err(refusal(&format!("its database exceeds {} GiB", DATABASE_BYTES_MAX >> 30)));
        } else if declared_bytes > space_bytes {
            return Err(no_space());
        }
        let mut file = tempfile::tempfile_in(self.scratch).map_err(|error| {
            io::Error::other(format!("cannot create a temporary file in {scratch}: {error}"))
        })?;
        let bytes_max = space_bytes.min(declared_bytes + SLACK_BYTES);
        match io::copy(&mut content.take(bytes_max + 1), &mut file)? {
            bytes if bytes <= bytes_max => Ok(file),
            bytes if bytes > space_bytes => Err(no_space()),
            _ => Err(refusal("its database is much longer than the pages that it declares")),
        }
    }

    fn skip(&mut self, content: impl Read) -> io::Result<()> {
        let bytes = io::copy(&mut content.take(self.other_bytes_left + 1), &mut io::sink())?;
        self.other_bytes_left = self.other_bytes_left.checked_sub(bytes).ok_or_else(|| {
            refusal(&format!("it has more than {} GiB of other data", OTHER_BYTES_MAX >> 30))
        })?;
        Ok(())
    }
}

fn refusal(what: &str) -> io::Error {
    io::Error::other(format!("{what}; unpack it yourself and pass the snapshot file"))
}

fn start_of(content: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    content.take(START_BYTES).read_to_end(&mut start)?;
    Ok(start)
}

fn is_tar(start: &[u8]) -> bool {
    start.get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(b"ustar"))
}

/// The size of the pages that a bolt file with this beginning declares; `None` for any other file.
fn declared_bytes(start: &[u8]) -> Option<u64> {
    let meta = |page: &[u8]| {
        let word = |at: usize| Some(u32::from_le_bytes(*page.get(at..)?.first_chunk()?));
        let pages = u64::from_le_bytes(*page.get(PAGES_AT..)?.first_chunk()?);
        (word(MAGIC_AT)? == MAGIC).then_some((word(PAGE_BYTES_AT)?, pages))
    };
    let (page_bytes, first) = meta(start)?;
    let second = start.get(page_bytes as usize..).and_then(meta).map_or(0, |(_, pages)| pages);
    Some(first.max(second).saturating_mul(page_bytes.into()))
}
