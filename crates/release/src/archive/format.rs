//! Detects a file's format from its first bytes.

use std::io::{self, Read};

/// The offset and value of the magic in every POSIX and GNU tar header.
const TAR_MAGIC: (usize, &[u8]) = (257, b"ustar");

/// The accepted formats of a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// gzip; what is inside has to be tar.
    TarGz,
    /// tar, not compressed.
    Tar,
    /// The executable alone.
    Elf,
}

/// Detects the format; `None` for an unsupported file.
pub(super) fn detect(reader: &mut impl Read) -> io::Result<Option<Format>> {
    let mut head = Vec::with_capacity(512);
    reader.take(512).read_to_end(&mut head)?;
    Ok(by_head(&head))
}

fn by_head(head: &[u8]) -> Option<Format> {
    let (offset, magic) = TAR_MAGIC;
    if head.starts_with(&[0x1f, 0x8b]) {
        return Some(Format::TarGz);
    }
    if head.starts_with(b"\x7fELF") {
        return Some(Format::Elf);
    }
    if head.get(offset..).is_some_and(|rest| rest.starts_with(magic)) {
        return Some(Format::Tar);
    }
    None
}
