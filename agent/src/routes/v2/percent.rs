//! Percent-encoding, as paths, queries and forms have it.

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
    let is_encoded = encoded.contains(&b'%') || (plus == Plus::Space && encoded.contains(&b'+'));
    if !is_encoded && let Ok(text) = str::from_utf8(encoded) {
        return Ok(text.to_owned());
    }
    let mut decoded = Vec::with_capacity(encoded.len());
    let mut rest = encoded;
    while let [first, more @ ..] = rest {
        rest = more;
        match first {
            b'%' => {
                let byte = more.first_chunk::<2>().and_then(|digits| byte(*digits));
                decoded.push(byte.ok_or_else(|| refusal(more))?);
                rest = &more[2..];
            }
            b'+' if plus == Plus::Space => decoded.push(b' '),
            byte => decoded.push(*byte),
        }
    }
    Ok(match String::from_utf8(decoded) {
        Ok(text) => text,
        Err(error) => String::from_utf8_lossy(error.as_bytes()).into_owned(),
    })
}

fn byte([high, low]: [u8; 2]) -> Option<u8> {
    let digit =
        |character: u8| char::from(character).to_digit(16).and_then(|d| u8::try_from(d).ok());
    Some((digit(high)? << 4) | digit(low)?)
}

fn refusal(after_percent: &[u8]) -> InvalidEscape {
    let piece = &after_percent[..after_percent.len().min(2)];
    InvalidEscape { digits: String::from_utf8_lossy(piece).into_owned() }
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
