//! Splits an input into pieces, such as records or frames.
//!
//! A separator survives insertions and deletions, which a length prefix would not.

const SEPARATOR: &[u8; 4] = b"\xf5CUT";

/// Further pieces are ignored, which bounds the time for one input.
const PIECES_MAX: usize = 64;

/// The pieces of `input`.
pub fn pieces(input: &[u8]) -> Vec<&[u8]> {
    let (mut pieces, mut rest) = (Vec::new(), input);
    while pieces.len() < PIECES_MAX {
        let Some(end) = find_separator(rest) else {
            pieces.push(rest);
            break;
        };
        pieces.push(&rest[..end]);
        rest = &rest[end + SEPARATOR.len()..];
    }
    pieces
}

/// The inverse of [`pieces`].
pub fn join(pieces: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Vec<u8> {
    let pieces: Vec<_> = pieces.into_iter().map(|piece| piece.as_ref().to_vec()).collect();
    pieces.join(&SEPARATOR[..])
}

/// `bytes` without the zeros at their end.
pub fn trim_zeros(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)]
}

/// Searches with the standard library's `memchr`, which is not instrumented and so is many times faster than a loop.
fn find_separator(bytes: &[u8]) -> Option<usize> {
    let mut rest = bytes;
    while !rest.is_empty() {
        let before = rest.len();
        let skipped = std::io::BufRead::skip_until(&mut rest, SEPARATOR[0]).ok()?;
        if rest.starts_with(&SEPARATOR[1..]) {
            return Some(bytes.len() - before + skipped - 1);
        }
    }
    None
}
