//! Counts the bytes written to a block device.
//!
//! The per-process counter (`write_bytes` in `/proc/<pid>/io`) counts a whole large page-cache folio when a few of its
//! bytes change, and so reports up to forty times what reaches the disk.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::{Context, Result};

/// Bytes of a sector, whatever the device's own are (Linux, Documentation/block/stat).
const SECTOR_BYTES: u64 = 512;

/// The index of the sectors-written field in a device's stat file.
const SECTORS_WRITTEN: usize = 6;

/// Syncs all file systems, then returns the bytes written since boot to the device that holds `path`; `None` if `path`
/// is not on a block device.
///
/// # Errors
/// When the path is gone, or the device's counters are not Linux's.
pub fn written_bytes(path: &Path) -> Result<Option<u64>> {
    rustix::fs::sync();
    counted_in(Path::new("/sys/dev/block"), path)
}

/// Reads the counter of the device below `path` from the kernel's directory of block devices.
fn counted_in(devices: &Path, path: &Path) -> Result<Option<u64>> {
    let device = fs::metadata(path)?.dev();
    let (major, minor) = (rustix::fs::major(device), rustix::fs::minor(device));
    let Ok(stat) = fs::read_to_string(devices.join(format!("{major}:{minor}/stat"))) else {
        return Ok(None);
    };
    let sectors = stat.split_ascii_whitespace().nth(SECTORS_WRITTEN);
    let sectors: u64 =
        sectors.context("the block device's stat file has too few fields")?.parse()?;
    Ok(Some(sectors * SECTOR_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sectors_written_to_the_device_of_a_path_are_counted() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        assert_eq!(counted_in(path, path).unwrap(), None);
        let device = fs::metadata(path).unwrap().dev();
        let own = path.join(format!("{}:{}", rustix::fs::major(device), rustix::fs::minor(device)));
        fs::create_dir(&own).unwrap();
        fs::write(own.join("stat"), "  1 2 3 4 5 6   2048 8 9 10 11\n").unwrap();
        assert_eq!(counted_in(path, path).unwrap(), Some(1 << 20));
        fs::write(own.join("stat"), "1 2 3\n").unwrap();
        assert!(counted_in(path, path).is_err());
    }
}
