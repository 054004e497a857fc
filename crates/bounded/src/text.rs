//! Text that people write: UTF-8, or UTF-16 if a byte-order mark says so.

use std::borrow::Cow;
use std::io;
use std::path::Path;

use encoding_rs::UTF_8;

/// Reads a whole file as text, without its byte-order mark. No byte is replaced, because the text may be a password.
///
/// # Errors
/// When the file cannot be read, has more than `bytes_max` bytes, or is not text: a clause that says which line is at
/// fault and what to do.
pub fn read(path: &Path, bytes_max: u64) -> io::Result<String> {
    decode(&crate::read_file(path, bytes_max)?)
}

/// Decodes a file in which only ASCII has a meaning, and whose comments may be in any code page. Invalid bytes become
/// U+FFFD.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Removes the byte-order mark from text that another program has read from a file, such as Juju or a shell.
pub fn without_bom(text: &str) -> &str {
    text.trim_start_matches('\u{feff}')
}

fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    let Some(at) = text.find(if is_malformed { char::REPLACEMENT_CHARACTER } else { '\0' }) else {
        return Ok(text.into_owned());
    };
    let line = text[..at].matches('\n').count() + 1;
    let reason = format!("line {line} is not UTF-8 text; save the file as UTF-8");
    Err(io::Error::new(io::ErrorKind::InvalidData, reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: é\u{fffd}\n";

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn byte_order_mark_selects_the_encoding_and_is_removed() {
        let marked = format!("\u{feff}{TEXT}");
        for file in [
            TEXT.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&file).unwrap(), TEXT, "{file:?}");
            assert_eq!(decode_lossy(&file), TEXT, "{file:?}");
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn bytes_that_are_not_text_are_refused_with_the_line_and_the_remedy() {
        for (file, line) in [
            (&b"a: b\n# caf\xe9\n"[..], 2),
            (b"\xff\xfea", 1),
            (b"\xfe\xff\0\n\xd8\0", 2),
            (b"\xff\xfe\0\0a\0\0\0", 1),
            (&utf16("password", u16::to_le_bytes), 1),
        ] {
            let expected = format!("line {line} is not UTF-8 text; save the file as UTF-8");
            assert_eq!(decode(file).unwrap_err().to_string(), expected);
        }
    }

    #[test]
    fn endless_file_is_read_only_up_to_the_limit() {
        let error = read(Path::new("/dev/zero"), 100).expect_err("endless");
        assert_eq!(error.to_string(), "it has more than 100 bytes");
    }
}
