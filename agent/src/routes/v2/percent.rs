//! Percent-encoding, as paths, queries and forms have it.

use std::borrow::Cow;

use percent_encoding::percent_decode;

/// What a `+` means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Plus {
    /// Itself: in a path.
    Plus,
    /// A space: in a query or a form.
    Space,
}

/// A `%` that is not followed by two hex digits.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid URL escape \"%{digits}\"")]
pub struct InvalidEscape {
    /// Up to two bytes that follow the `%`.
    digits: String,
}

/// Percent-decodes text. Invalid UTF-8 is replaced, as in etcd's responses.
///
/// # Errors
/// The error text of Go's library, which includes the invalid escape.
pub fn decode(encoded: &[u8], plus: Plus) -> Result<String, InvalidEscape> {
    // The library leaves an invalid escape unchanged, but etcd rejects it.
    for at in (0..encoded.len()).filter(|at| encoded[*at] == b'%') {
        let digits = &encoded[at + 1..encoded.len().min(at + 3)];
        if digits.len() < 2 || !digits.iter().all(u8::is_ascii_hexdigit) {
            return Err(InvalidEscape { digits: String::from_utf8_lossy(digits).into_owned() });
        }
    }
    let mut encoded = Cow::Borrowed(encoded);
    if plus == Plus::Space && encoded.contains(&b'+') {
        encoded = encoded.iter().map(|&byte| if byte == b'+' { b' ' } else { byte }).collect();
    }
    Ok(percent_decode(&encoded).decode_utf8_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_decoded() {
        for (encoded, in_path, in_query) in [
            ("a%20b%2Fc", "a b/c", "a b/c"),
            ("%c3%BC+1%2b1", "ü+1+1", "ü 1+1"),
            ("%ff", "\u{fffd}", "\u{fffd}"),
            ("", "", ""),
        ] {
            assert_eq!(decode(encoded.as_bytes(), Plus::Plus).as_deref(), Ok(in_path));
            assert_eq!(decode(encoded.as_bytes(), Plus::Space).as_deref(), Ok(in_query));
        }
    }

    #[test]
    fn error_shows_the_invalid_escape() {
        for (encoded, piece) in [("%zz", "%zz"), ("ab%", "%"), ("%q", "%q"), ("a%41%4g1", "%4g")] {
            let expected = format!("invalid URL escape \"{piece}\"");
            assert_eq!(decode(encoded.as_bytes(), Plus::Space).unwrap_err().to_string(), expected);
        }
    }
}
