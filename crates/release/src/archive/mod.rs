//! Validates and unpacks release archives.
//!
//! Accepts a tar archive, optionally gzip-compressed, with an executable `quorate` at its root or in its only top-level
//! directory (which is then stripped); or that ELF executable alone. A tar archive may contain files, directories, and
//! links that stay inside it. The `tar` crate only parses headers: this module writes everything from the raw entries,
//! so that all safety checks can be read in one place.

mod entries;
mod error;
mod executable;
mod format;
mod limit;
mod path;
#[cfg(test)]
mod tests;
mod unpack;

pub use error::ArchiveError;
pub use unpack::unpack;

/// Resource limits for unpacking an archive.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Most bytes after decompression, everything counted (headers and padding too).
    pub unpacked_bytes_max: u64,
    /// Most entries: files, folders and links.
    pub entries_max: usize,
    /// Longest path of an entry, and longest target of a link, in bytes.
    pub path_bytes_max: usize,
    /// Deepest nesting of folders.
    pub depth_max: usize,
}

/// Twenty times the current size of a release: allows growth, but keeps a decompression bomb from filling the disk.
pub const UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// A release is a handful of files.
pub const ENTRIES_MAX: usize = 1_000;

/// Well below the system's own limit of 4096, so that the place it is unpacked to fits too.
pub const PATH_BYTES_MAX: usize = 512;

/// The default limit on directory nesting.
pub const DEPTH_MAX: usize = 8;

impl Default for Limits {
    fn default() -> Self {
        Self {
            unpacked_bytes_max: UNPACKED_BYTES_MAX,
            entries_max: ENTRIES_MAX,
            path_bytes_max: PATH_BYTES_MAX,
            depth_max: DEPTH_MAX,
        }
    }
}
