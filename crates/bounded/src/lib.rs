//! Reads files, streams and lines into memory with a size limit.
//!
//! Every program of the product reads input of unknown size through this crate, so that `/dev/zero` or a wrong file
//! is refused at once instead of exhausting memory. Input over the limit is never truncated: it is an error of kind
//! [`ErrorKind::FileTooLarge`], whose text is a clause that the caller prefixes with the name of the input.

pub mod text;

use std::fs::{self, File};
use std::io::{self, BufRead, ErrorKind, Read};
use std::path::Path;

// Stops a build for another system before this crate is compiled.
use linux as _;

/// Reads a stream to its end, consuming at most one byte more than `bytes_max`.
///
/// # Errors
/// When reading fails or the stream is longer than `bytes_max`.
pub fn read(stream: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)?;
    check_size(bytes.len() as u64, bytes_max).map(|()| bytes)
}

/// Reads one line, including its `\n` if it has one. The result is empty at the end of the stream.
///
/// # Errors
/// When reading fails or the line is longer than `bytes_max`.
pub fn read_line(stream: impl BufRead, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    stream.take(bytes_max.saturating_add(1)).read_until(b'\n', &mut line)?;
    check_size(line.len() as u64, bytes_max).map(|()| line)
}

/// Reads a whole file. Pipes and devices are accepted, as in `--config-file <(command)`.
///
/// # Errors
/// When the file cannot be read or is longer than `bytes_max`.
pub fn read_file(path: impl AsRef<Path>, bytes_max: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    check_size(file.metadata()?.len(), bytes_max)?;
    read(file, bytes_max)
}

/// As [`read_file`], for UTF-8 text that a program wrote. [`text::read`] is for files that people write.
///
/// # Errors
/// Also when the file is not UTF-8.
pub fn read_text(path: impl AsRef<Path>, bytes_max: u64) -> io::Result<String> {
    String::from_utf8(read_file(path, bytes_max)?)
        .map_err(|_| io::Error::new(ErrorKind::InvalidData, "it is not UTF-8 text"))
}

/// Checks, without opening it, that `path` is a regular file of at most `bytes_max` bytes. For files that a library
/// reads, that need seeking, or whose limit is too high to reach quickly by reading.
///
/// # Errors
/// When the file is missing, too long, or a pipe, device or directory.
pub fn check_regular_file(path: impl AsRef<Path>, bytes_max: u64) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    if !metadata.is_file() {
        return Err(io::Error::new(ErrorKind::InvalidInput, "it is not a regular file"));
    }
    check_size(metadata.len(), bytes_max)
}

/// Whether the input was refused for its size.
pub fn is_too_large(error: &io::Error) -> bool {
    error.kind() == ErrorKind::FileTooLarge
}

fn check_size(bytes: u64, bytes_max: u64) -> io::Result<()> {
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(io::Error::new(ErrorKind::FileTooLarge, format!("it has more than {bytes_max} bytes")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_at_the_limit_is_read_and_one_byte_more_is_refused() {
        assert_eq!(read(&b"abc"[..], 3).unwrap(), b"abc");
        assert!(is_too_large(&read(&b"abcd"[..], 3).unwrap_err()));
        let mut lines = &b"ab\ncd"[..];
        for expected in [&b"ab\n"[..], b"cd", b""] {
            assert_eq!(read_line(&mut lines, 3).unwrap(), expected);
        }
        assert!(is_too_large(&read_line(&b"abc\n"[..], 3).unwrap_err()));
    }

    #[test]
    fn endless_input_is_refused() {
        let error = read_file("/dev/zero", 100).unwrap_err();
        assert_eq!(error.to_string(), "it has more than 100 bytes");
        assert!(is_too_large(&read_line(io::BufReader::new(io::repeat(0)), 100).unwrap_err()));
        assert!(check_regular_file("/dev/zero", u64::MAX).is_err());
    }

    #[test]
    fn a_huge_file_is_refused_without_being_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(1 << 36).unwrap();
        assert!(is_too_large(&read_file(file.path(), 1 << 35).unwrap_err()));
        assert!(is_too_large(&check_regular_file(file.path(), 1 << 35).unwrap_err()));
        check_regular_file(file.path(), 1 << 36).unwrap();
    }
}
