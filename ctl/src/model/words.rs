//! Splits a line of interactive input into arguments.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use crate::model::quote::unquoted;

/// Why a line cannot be split into arguments.
#[derive(Debug, thiserror::Error)]
pub enum SplitError {
    #[error("{argument} contains an invalid escape sequence")]
    InvalidEscape { argument: String },
}

/// Splits at whitespace outside quotes. An unmatched quote is skipped.
///
/// # Errors
/// On an invalid escape sequence; the message quotes the argument.
pub fn split(line: &[u8]) -> Result<Vec<OsString>, SplitError> {
    let (mut words, mut rest) = (Vec::new(), line);
    while let Some((&first, after)) = rest.split_first() {
        match first {
            space if space.is_ascii_whitespace() => rest = after,
            b'"' => match closed(after) {
                None => rest = after,
                Some(end) => {
                    let (word, _) = unquoted(rest).ok_or_else(|| {
                        let text = String::from_utf8_lossy(&rest[..end + 2]);
                        SplitError::InvalidEscape { argument: text.into_owned() }
                    })?;
                    words.push(OsString::from_vec(word));
                    rest = &after[end + 1..];
                }
            },
            b'\'' => match after.iter().position(|&byte| byte == b'\'') {
                None => rest = after,
                Some(end) => {
                    words.push(OsString::from_vec(after[..end].to_vec()));
                    rest = &after[end + 1..];
                }
            },
            _ => {
                let end = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
                words.push(OsString::from_vec(rest[..end].to_vec()));
                rest = &rest[end..];
            }
        }
    }
    Ok(words)
}

/// The position of the first unescaped double quote.
fn closed(text: &[u8]) -> Option<usize> {
    let mut escaped = false;
    text.iter().position(|&byte| {
        let ends = byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        ends
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_group_words() {
        let cases: [(&[u8], &[&str]); 6] = [
            (b" put  a 1 ", &["put", "a", "1"]),
            (br#"put "a b" 'c d'"#, &["put", "a b", "c d"]),
            (br#"put "a b"#, &["put", "a", "b"]),
            (br#"a"b"c "" "x\"y\x41"z"#, &["a\"b\"c", "", "x\"yA", "z"]),
            ("é ü".as_bytes(), &["é", "ü"]),
            (b"it's fine", &["it's", "fine"]),
        ];
        for (line, expected) in cases {
            assert_eq!(split(line).unwrap(), expected, "{}", String::from_utf8_lossy(line));
        }
        assert!(split(br#""\q""#).is_err());
    }
}
