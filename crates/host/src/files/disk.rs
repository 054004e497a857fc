//! The real file system.

use std::fs;
use std::io::{self, IoSliceMut};
use std::os::unix::fs::{FileExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::OFlags;
use rustix::io::ReadWriteFlags;

use super::{File, Fs};

/// The bits of a mode that apply to users other than the owner and its group.
const OTHER_USERS: u32 = 0o007;

/// The `statfs` types of btrfs, ZFS, bcachefs and NILFS.
const COPY_ON_WRITE_TYPES: [u32; 4] = [0x9123_683e, 0x2fc1_2fc1, 0xca45_1a4e, 0x3434];

/// On those file systems, overwriting and deleting need free space too, and the old blocks are freed only later. This
/// fraction of the disk, up to `MARGIN_BYTES_MAX`, is left for that.
const MARGIN_DIVISOR: u64 = 16;
const MARGIN_BYTES_MAX: u64 = 128 << 20;

/// Files of the operating system.
pub struct Disk;

impl Fs for Disk {
    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        fs::read_dir(directory)?
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = super::private().read(true).create(true).truncate(true).open(path)?;
        Ok(Arc::new(DiskFile::new(file, path)))
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new().read(true).write(true).open(path)?;
        // Segments of the raft log are recycled, so an old one would keep its mode forever.
        let mode = file.metadata()?.permissions().mode();
        if mode & OTHER_USERS != 0 {
            // Some file systems have no modes, and the file may have another owner.
            let _ = file.set_permissions(fs::Permissions::from_mode(mode & !OTHER_USERS));
        }
        Ok(Arc::new(DiskFile::new(file, path)))
    }

    fn create_buffered(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = super::private().read(true).create(true).truncate(true).open(path)?;
        Ok(Arc::new(DiskFile::buffered(file)))
    }

    fn open_buffered(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new().read(true).write(true).open(path)?;
        Ok(Arc::new(DiskFile::buffered(file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_dir(&self, directory: &Path) -> io::Result<()> {
        linux::files::sync_directory(directory)
    }

    fn free_bytes(&self, directory: &Path) -> u64 {
        let Ok(found) = rustix::fs::statvfs(directory) else { return u64::MAX };
        let is_copy_on_write = rustix::fs::statfs(directory)
            .is_ok_and(|found| COPY_ON_WRITE_TYPES.contains(&(found.f_type as u32)));
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        usable_bytes(bytes(found.f_blocks), bytes(found.f_bavail), is_copy_on_write)
    }
}

/// The free bytes that files may grow by. Some FUSE and network file systems report no size at all.
fn usable_bytes(disk_bytes: u64, free_bytes: u64, is_copy_on_write: bool) -> u64 {
    if disk_bytes == 0 {
        return u64::MAX;
    }
    if is_copy_on_write {
        let margin_bytes = (disk_bytes / MARGIN_DIVISOR).min(MARGIN_BYTES_MAX);
        return free_bytes.saturating_sub(margin_bytes);
    }
    free_bytes
}

struct DiskFile {
    file: fs::File,
    /// The same file, open for writes that go to the disk at once (`O_DIRECT`, `O_DSYNC`: one
    /// request with forced unit access where the disk can do that, instead of a write and a flush).
    /// `None` on file systems that do not offer it.
    durable: Option<fs::File>,
    /// Cleared by the first durable write that the file system refuses.
    durable_works: AtomicBool,
}

impl DiskFile {
    fn new(file: fs::File, path: &Path) -> Self {
        let flags = (OFlags::DIRECT | OFlags::DSYNC).bits() as i32;
        let durable = fs::OpenOptions::new().write(true).custom_flags(flags).open(path).ok();
        Self { file, durable_works: AtomicBool::new(durable.is_some()), durable }
    }

    fn buffered(file: fs::File) -> Self {
        // Updating the access time can make a cached read wait for the journal. Only the file's owner may turn that off.
        let _ = rustix::fs::fcntl_setfl(&file, OFlags::NOATIME);
        Self { file, durable_works: AtomicBool::new(false), durable: None }
    }
}

impl File for DiskFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.file.read_at(&mut buffer[filled..], offset + filled as u64) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    fn read_cached_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let buffers = &mut [IoSliceMut::new(buffer)];
        Ok(rustix::io::preadv2(&self.file, buffers, offset, ReadWriteFlags::NOWAIT)?)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn write_durably(&self, blocks: &[u8], offset: u64) -> io::Result<bool> {
        let Some(durable) = &self.durable else { return Ok(false) };
        if !self.durable_works.load(Ordering::Relaxed) {
            return Ok(false);
        }
        match durable.write_at(blocks, offset) {
            Ok(count) => Ok(count == blocks.len()),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(false),
            // The disk's blocks are larger than ours, or the file system no longer supports direct I/O.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported
                ) =>
            {
                self.durable_works.store(false, Ordering::Relaxed);
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn drop_cache(&self) {
        // The call is only advice to the kernel, so a failure is harmless.
        let _ = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed);
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }
}

#[cfg(test)]
mod tests {
    use super::super::BLOCK_BYTES;
    use super::*;

    /// Blocks in memory that begin at a block boundary.
    fn blocks(byte: u8, count: usize) -> (Vec<u8>, std::ops::Range<usize>) {
        let memory = vec![byte; (count + 2) * BLOCK_BYTES];
        let begin = memory.as_ptr().wrapping_add(1).align_offset(BLOCK_BYTES) + 1;
        (memory, begin..begin + count * BLOCK_BYTES)
    }

    #[test]
    fn copy_on_write_keeps_a_margin_and_a_disk_without_a_size_is_not_full() {
        assert_eq!(usable_bytes(1600, 150, false), 150);
        assert_eq!(usable_bytes(1600, 150, true), 50);
        assert_eq!(usable_bytes(1600, 50, true), 0);
        assert_eq!(usable_bytes(1 << 40, 1 << 30, true), (1 << 30) - MARGIN_BYTES_MAX);
        assert_eq!(usable_bytes(0, 0, false), u64::MAX);
    }

    #[test]
    fn directory_that_cannot_be_synced_is_no_error() {
        Disk.sync_dir(Path::new("/proc")).expect("procfs has no fsync");
        assert!(Disk.sync_dir(Path::new("/proc/absent")).is_err());
    }

    /// Direct writes and writes through the page cache must be visible to each other.
    #[test]
    fn buffered_and_direct_writes_are_coherent() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = Disk.create(&directory.path().join("segment")).expect("a file");
        file.write_at(&vec![1; 3 * BLOCK_BYTES], 0).expect("written");
        file.sync().expect("synced");
        let (memory, range) = blocks(2, 1);
        if !file.write_durably(&memory[range.clone()], BLOCK_BYTES as u64).expect("no error") {
            // The file system has no direct writes: fall back as the log does.
            file.write_at(&memory[range], BLOCK_BYTES as u64).expect("written");
        }
        file.write_at(&[3; 8], BLOCK_BYTES as u64 + 8).expect("written");
        file.sync().expect("synced");
        let mut read = vec![0; 3 * BLOCK_BYTES];
        assert_eq!(file.read_at(&mut read, 0).expect("readable"), read.len());
        assert!(read[..BLOCK_BYTES].iter().all(|byte| *byte == 1));
        assert_eq!(
            read[BLOCK_BYTES..BLOCK_BYTES + 17],
            *b"\x02\x02\x02\x02\x02\x02\x02\x02\x03\x03\x03\x03\x03\x03\x03\x03\x02"
        );
        assert!(read[2 * BLOCK_BYTES..].iter().all(|byte| *byte == 1));
    }

    #[test]
    fn unaligned_buffer_is_rejected_without_side_effects() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = Disk.create(&directory.path().join("segment")).expect("a file");
        file.write_at(&vec![1; BLOCK_BYTES], 0).expect("written");
        let (memory, range) = blocks(2, 1);
        let shifted = &memory[range.start - 1..range.end - 1];
        let is_written = file.write_durably(shifted, 0).expect("no error");
        let mut read = [0; 4];
        file.read_at(&mut read, 0).expect("readable");
        assert_eq!(read, if is_written { &shifted[..4] } else { &[1; 4] });
    }

    #[test]
    fn fresh_bytes_are_read_without_waiting_unless_the_file_system_cannot() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("file");
        Disk.create(&path).expect("created").write_at(b"abcdef", 0).expect("written");
        let mut buffer = [0; 3];
        match Disk.open_buffered(&path).expect("opened").read_cached_at(&mut buffer, 2) {
            Ok(count) => assert_eq!(&buffer[..count], b"cde"),
            // tmpfs, for example.
            Err(error) => assert_eq!(error.kind(), io::ErrorKind::Unsupported),
        }
    }
}
