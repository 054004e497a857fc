//! Converts text as editors and shells save it to an ASCII-compatible encoding.

use std::borrow::Cow;

use super::PemError;

/// A dash in UTF-16 whose bytes are read in the wrong order.
const SWAPPED_DASHES: &str = "\u{2d00}\u{2d00}\u{2d00}";

/// Decodes UTF-16; everything else stays as it is, since comments may be in any code page.
///
/// # Errors
///
/// When the text mixes UTF-16 with another encoding or byte order, since some blocks would be missed.
pub(super) fn decode(text: &[u8]) -> Result<Cow<'_, [u8]>, PemError> {
    let unit: fn([u8; 2]) -> u16 = match text {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        [1..=255, 0, ..] => u16::from_le_bytes,
        [0, 1..=255, ..] => u16::from_be_bytes,
        _ => return plain(text),
    };
    let (pairs, odd) = text.as_chunks::<2>();
    let units = pairs.iter().map(|pair| unit(*pair));
    let decoded = char::decode_utf16(units).map(|char| char.unwrap_or(char::REPLACEMENT_CHARACTER));
    let decoded: String = decoded.collect();
    let is_mixed = !odd.is_empty()
        || super::has_mark(text)
        || decoded.contains('\0')
        || decoded.contains(SWAPPED_DASHES);
    if is_mixed { Err(PemError::MixedEncodings) } else { Ok(Cow::Owned(decoded.into_bytes())) }
}

fn plain(text: &[u8]) -> Result<Cow<'_, [u8]>, PemError> {
    let Some(at) = text.iter().position(|byte| *byte == 0) else { return Ok(Cow::Borrowed(text)) };
    let line = super::lines(&text[..=at]).count();
    let is_utf16 = super::find(&text[at..], b"-\0-\0-\0").is_some();
    Err(if is_utf16 { PemError::AppendedUtf16 { line } } else { PemError::Binary { line } })
}
