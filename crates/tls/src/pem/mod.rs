//! Reads and writes PEM with the `pem` crate.
//!
//! Either every block is parsed, or the text is rejected with the number of the bad line: a skipped block could be a CA
//! that is then not trusted, or a CRL that is then not enforced. `pem::parse_many` skips a block that lacks a marker
//! and reports no positions, so the library gets one block at a time.

#[cfg(test)]
mod tests;

use std::ops::Range;

use pem::{EncodeConfig, LineEnding, Pem};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const DASHES: &str = "-----";

/// Text that shows, anywhere outside a block and in any case, that a block has lost a marker.
const MARKER_FRAGMENTS: [&str; 2] = ["-----BEG", END];

/// The first words of a line that is a marker without its dashes.
const MARKER_WORDS: [&str; 3] = ["BEGIN CERTIFICATE", "BEGIN X509 CRL", "BEGIN PUBLIC KEY"];

/// A block behind one of these is not read. A CA that someone has commented out must not be trusted.
const COMMENT_SIGNS: [char; 3] = ['#', ';', '/'];

/// Why a text is not valid PEM. No variant holds a block's content, which may be a key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// The file is binary, or is not in one encoding.
    #[error("not UTF-8 text: save the file, and each file that it was joined from, as UTF-8")]
    NotText,
    /// A block is incomplete or has invalid content.
    #[error(
        "line {line}: damaged PEM: expected base64 between matching BEGIN and END lines; recreate the file"
    )]
    Damaged {
        /// The line of the block's first marker, counted from 1.
        line: usize,
    },
}

/// One PEM block. The `Debug` output omits the content, which may be a key.
pub struct Block {
    /// The block's type, such as `CERTIFICATE` or `PRIVATE KEY`.
    pub label: String,
    /// The line number of the block's `BEGIN` marker, counted from 1.
    pub line: usize,
    /// The position of the block, with both markers, in the decoded text.
    pub span: Range<usize>,
    /// The base64-decoded content.
    pub der: Vec<u8>,
    /// A header says that the content is encrypted (RFC 1421, section 4.6.1.1).
    pub is_encrypted: bool,
}

impl std::fmt::Debug for Block {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { label, line, .. } = self;
        f.debug_struct("Block").field("label", label).field("line", line).finish_non_exhaustive()
    }
}

/// As [`parse`], for the content of a file, which may have a byte-order mark.
///
/// # Errors
///
/// Also when the file is not text.
pub fn blocks(file: &[u8]) -> Result<Vec<Block>, PemError> {
    let text = bounded::text::decode_lossy(file);
    // A part that was appended in another encoding would be skipped as text between blocks.
    let is_mixed = text.contains('\u{fffe}') || (file.contains(&0) && has_mark(file));
    if is_mixed || text.contains('\0') {
        return Err(PemError::NotText);
    }
    parse(&text)
}

/// Returns all blocks of any type, in order; empty if the text has no PEM markers. A block may begin anywhere in a
/// line. Text between blocks and blocks that are commented out are skipped.
///
/// # Errors
///
/// When a block is damaged.
pub fn parse(text: &str) -> Result<Vec<Block>, PemError> {
    let mut blocks = Vec::new();
    let (mut end, mut line) = (0, 1);
    for (start, _) in text.match_indices(BEGIN) {
        if is_commented_out(&text[..start]) {
            continue;
        }
        let between = text.get(end..start).ok_or(PemError::Damaged { line })?;
        check_between(between, line)?;
        line += between.matches('\n').count();
        let block = block_at(text, start, line).ok_or(PemError::Damaged { line })?;
        end = block.span.end;
        line += text[start..end].matches('\n').count();
        blocks.push(block);
    }
    check_between(&text[end..], line)?;
    Ok(blocks)
}

/// One block as text, with Unix line endings.
pub fn encode(label: &str, der: &[u8]) -> String {
    pem::encode_config(&Pem::new(label, der), EncodeConfig::new().set_line_ending(LineEnding::LF))
}

/// Whether the file contains a `BEGIN` marker in an ASCII-compatible encoding.
pub(crate) fn has_mark(file: &[u8]) -> bool {
    file.windows(BEGIN.len()).any(|window| window == BEGIN.as_bytes())
}

fn block_at(text: &str, start: usize, line: usize) -> Option<Block> {
    let (_, after) = text[start..].split_once(END)?.1.split_once(DASHES)?;
    let span = start..text.len() - after.len();
    let text = &text[span.clone()];
    // The library takes an empty line for the end of the headers. etcd allows empty lines in a block that has none.
    let has_headers = text.contains(':');
    let parsed = if has_headers { pem::parse(text) } else { pem::parse(text.replace('\n', "")) };
    let parsed = parsed.ok()?;
    let is_encrypted = parsed.headers().get("Proc-Type").is_some_and(|it| it.contains("ENCRYPTED"));
    let label = parsed.tag().trim().to_owned();
    Some(Block { label, line, span, der: parsed.into_contents(), is_encrypted })
}

/// Rejects the remains of a block in text that starts on `first_line` and is outside all blocks.
fn check_between(text: &str, first_line: usize) -> Result<(), PemError> {
    let has_fragment = |line: &str| {
        let line = line.trim_start().to_ascii_uppercase();
        let words = line.trim_start_matches(|character: char| !character.is_ascii_alphanumeric());
        let is_marker = MARKER_FRAGMENTS.iter().any(|fragment| line.contains(fragment))
            || MARKER_WORDS.iter().any(|marker| words.starts_with(marker));
        is_marker && !line.starts_with(COMMENT_SIGNS)
    };
    match text.lines().position(|line| line.split('\r').any(has_fragment)) {
        Some(index) => Err(PemError::Damaged { line: first_line + index }),
        None => Ok(()),
    }
}

/// Whether only comment signs precede a marker in its line. A comment with words may be the last line of a concatenated file.
fn is_commented_out(before: &str) -> bool {
    let above = before.trim_end_matches(|character| {
        COMMENT_SIGNS.contains(&character) || matches!(character, ' ' | '\t')
    });
    before[above.len()..].contains(COMMENT_SIGNS)
        && (above.is_empty() || above.ends_with(['\r', '\n']))
}
