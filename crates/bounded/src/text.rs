//! Text files that people write, as their editors save them: UTF-8, with a byte-order mark or
//! without, or UTF-16.

use std::io;
use std::path::Path;
use std::string::FromUtf16Error;

const UTF8_BOM: &[u8] = &[0xef, 0xbb, 0xbf];
const UTF16_LE_BOM: &[u8] = &[0xff, 0xfe];
const UTF16_BE_BOM: &[u8] = &[0xfe, 0xff];

/// Why a file's bytes are not text.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum EncodingError {
    #[error("line {line} is not UTF-8; save the file as UTF-8")]
    InvalidUtf8 { line: usize },
    #[error("the file is neither UTF-8 nor valid UTF-16; save the file as UTF-8")]
    InvalidUtf16,
}

/// Reads a whole file as text, without its byte-order mark.
///
/// # Errors
/// When it cannot be read, has more than `bytes_max` bytes, or is in none of these encodings: a
/// clause that says which line is at fault and what to do.
pub fn read(path: &Path, bytes_max: u64) -> io::Result<String> {
    decode(crate::read_file(path, bytes_max)?).map_err(invalid)
}

fn invalid(reason: EncodingError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

fn decode(bytes: Vec<u8>) -> Result<String, EncodingError> {
    if let Some(text) = bytes.strip_prefix(UTF8_BOM) {
        return utf8(text.to_vec());
    }
    if let Some(units) = bytes.strip_prefix(UTF16_LE_BOM) {
        return utf16(String::from_utf16le(units));
    }
    if let Some(units) = bytes.strip_prefix(UTF16_BE_BOM) {
        return utf16(String::from_utf16be(units));
    }
    // Text has no zero bytes, so a zero next to an ASCII character indicates UTF-16 without a mark.
    match bytes[..] {
        [first, 0, ..] if first != 0 => utf16(String::from_utf16le(&bytes)),
        [0, second, ..] if second != 0 => utf16(String::from_utf16be(&bytes)),
        _ => utf8(bytes),
    }
}

fn utf8(bytes: Vec<u8>) -> Result<String, EncodingError> {
    String::from_utf8(bytes).map_err(|error| {
        let good = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = good.iter().filter(|byte| **byte == b'\n').count() + 1;
        EncodingError::InvalidUtf8 { line }
    })
}

fn utf16(decoded: Result<String, FromUtf16Error>) -> Result<String, EncodingError> {
    match decoded {
        Ok(text) if !text.contains('\0') => Ok(text),
        _ => Err(EncodingError::InvalidUtf16),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: é\n";

    fn bytes_of(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn utf8_and_utf16_files_decode_to_the_same_text() {
        let marked = format!("\u{feff}{TEXT}");
        let files = [
            TEXT.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            bytes_of(&marked, u16::to_le_bytes),
            bytes_of(&marked, u16::to_be_bytes),
            bytes_of(TEXT, u16::to_le_bytes),
            bytes_of(TEXT, u16::to_be_bytes),
        ];
        for file in files {
            assert_eq!(decode(file.clone()).as_deref(), Ok(TEXT), "{file:?}");
        }
        assert_eq!(decode(Vec::new()).as_deref(), Ok(""));
    }

    #[test]
    fn invalid_encoding_error_names_the_line_and_the_remedy() {
        let latin = decode(b"a: b\n# caf\xe9\n".to_vec());
        assert_eq!(latin.unwrap_err().to_string(), "line 2 is not UTF-8; save the file as UTF-8");
        for half in [&b"\xff\xfea"[..], b"\xff\xfe\0\0a\0\0\0", b"\xfe\xff\xd8\0"] {
            let reason = decode(half.to_vec()).expect_err("not text").to_string();
            assert!(reason.contains("save the file as UTF-8"), "{reason}");
        }
    }

    #[test]
    fn endless_file_is_read_only_up_to_the_limit() {
        let error = read(Path::new("/dev/zero"), 100).expect_err("endless");
        assert_eq!(error.to_string(), "it has more than 100 bytes");
    }
}
