//! The file a snapshot is written into before it is sent.

use std::fs::File;
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};

/// One part in this many of the free disk space is reserved for the WAL and the database.
const FREE_SHARE_KEPT: u64 = 4;

/// Free disk space is rechecked after this many bytes.
const CHECK_EVERY_BYTES: u64 = 1 << 20;

/// A file whose writes fail once the client is gone or disk space runs low.
pub(super) struct Scratch<W, F> {
    file: File,
    is_wanted: W,
    free_bytes: F,
    /// Disk space that must stay free.
    kept_bytes: u64,
    unlooked_bytes: u64,
}

/// Available bytes on the file system that holds `file`.
pub(super) fn bytes_free(file: &File) -> io::Result<u64> {
    let room = rustix::fs::fstatvfs(file)?;
    Ok(room.f_bavail.saturating_mul(room.f_frsize))
}

impl<W, F> Scratch<W, F>
where
    W: Fn() -> bool,
    F: Fn(&File) -> io::Result<u64>,
{
    /// An empty file.
    pub fn new(file: File, is_wanted: W, free_bytes: F) -> io::Result<Self> {
        let kept_bytes = free_bytes(&file)? / FREE_SHARE_KEPT;
        Ok(Self { file, is_wanted, free_bytes, kept_bytes, unlooked_bytes: 0 })
    }

    /// The file, as it was written.
    pub fn into_file(self) -> File {
        self.file
    }

    fn look(&mut self, bytes: usize) -> io::Result<()> {
        if !(self.is_wanted)() {
            return Err(ErrorKind::BrokenPipe.into());
        }
        self.unlooked_bytes += bytes as u64;
        if self.unlooked_bytes >= CHECK_EVERY_BYTES {
            self.unlooked_bytes = 0;
            if (self.free_bytes)(&self.file)? < self.kept_bytes {
                return Err(ErrorKind::StorageFull.into());
            }
        }
        Ok(())
    }
}

impl<W, F> Write for Scratch<W, F>
where
    W: Fn() -> bool,
    F: Fn(&File) -> io::Result<u64>,
{
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.look(bytes.len())?;
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl<W, F> Seek for Scratch<W, F> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    static BLOCK: [u8; 64 << 10] = [7; 64 << 10];

    #[test]
    fn scratch_file_leaves_a_quarter_of_the_free_disk_space() {
        let free = Cell::new(80_u64 << 20);
        let file = tempfile::tempfile().expect("a file");
        let mut scratch = Scratch::new(file, || true, |_: &File| Ok(free.get())).expect("made");
        let refusal = loop {
            match scratch.write_all(&BLOCK) {
                Ok(()) => free.set(free.get() - BLOCK.len() as u64),
                Err(error) => break error,
            }
        };
        assert_eq!(refusal.kind(), ErrorKind::StorageFull);
        let slack = CHECK_EVERY_BYTES + BLOCK.len() as u64;
        assert!(((20 << 20) - slack..20 << 20).contains(&free.get()), "{}", free.get());
    }

    #[test]
    fn writing_stops_after_the_client_disconnects() {
        let wanted = Cell::new(true);
        let file = tempfile::tempfile().expect("a file");
        let mut scratch =
            Scratch::new(file, || wanted.get(), |_: &File| Ok(u64::MAX)).expect("made");
        scratch.write_all(&BLOCK).expect("the client is connected");
        wanted.set(false);
        let refusal = scratch.write_all(&BLOCK).expect_err("the client has disconnected");
        assert_eq!(refusal.kind(), ErrorKind::BrokenPipe);
        let length = scratch.into_file().metadata().expect("a file").len();
        assert_eq!(length, BLOCK.len() as u64);
    }

    #[test]
    fn free_disk_space_is_reported_for_a_file() {
        let file = tempfile::tempfile().expect("a file");
        assert!(bytes_free(&file).expect("a disk") > 0);
    }
}
