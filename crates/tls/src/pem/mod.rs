//! Splits PEM text into its blocks.
//!
//! Either every block is parsed, or the text is rejected with the number of the bad line: a skipped block could be a CA
//! that is then not trusted, or a CRL that is then not enforced. Libraries look for `BEGIN` only at the start of a line
//! and treat other text as comments, so they lose a block when a file without a final newline is concatenated with
//! another. A library still does the base64 decoding.

mod encoding;
mod error;
#[cfg(test)]
mod tests;

use rustls::pki_types::pem::{PemObject, SectionKind};

pub use error::PemError;

const BEGIN: &[u8] = b"-----BEGIN ";
const END: &[u8] = b"-----END ";
/// The dashes on both sides of a `BEGIN` or `END` marker.
const DASHES: &[u8] = b"-----";

/// Labels used to recognize a `BEGIN` marker whose dashes an editor has changed.
const KNOWN: &[&str] = &[
    "CERTIFICATE",
    "X509 CERTIFICATE",
    "TRUSTED CERTIFICATE",
    "X509 CRL",
    "PRIVATE KEY",
    "RSA PRIVATE KEY",
    "EC PRIVATE KEY",
    "PUBLIC KEY",
    "RSA PUBLIC KEY",
];

/// One PEM block. The `Debug` output omits the content, which may be a key.
pub struct Block {
    /// The block's type, such as `CERTIFICATE` or `PRIVATE KEY`.
    pub label: String,
    /// The line number of the block's `BEGIN` marker, counted from 1.
    pub line: usize,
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

/// Returns all blocks of any type, in order; empty if the text has no PEM markers. Text between blocks and
/// commented-out blocks are skipped. Accepts any line endings, blocks that are indented or share a line, and UTF-8 or
/// UTF-16 with or without a byte-order mark.
///
/// # Errors
///
/// When the text is malformed. The message is one line and starts with the line number, where there is one.
pub fn blocks(text: &[u8]) -> Result<Vec<Block>, PemError> {
    let text = encoding::decode(text)?;
    let mut reader = Reader::default();
    for (index, line) in lines(&text).enumerate() {
        reader.read(line, index + 1)?;
    }
    match reader.open {
        Some(open) => Err(open.has_no_end()),
        None => Ok(reader.blocks),
    }
}

/// Whether the text contains a `BEGIN` marker in an ASCII-compatible encoding.
pub(crate) fn has_mark(text: &[u8]) -> bool {
    find(text, BEGIN).is_some()
}

#[derive(Default)]
struct Reader {
    blocks: Vec<Block>,
    open: Option<Open>,
}

/// A block whose end was not seen yet.
struct Open {
    label: String,
    line: usize,
    /// The base64 text so far, without whitespace.
    body: Vec<u8>,
    is_encrypted: bool,
}

impl Reader {
    /// Parses one line. Blocks may begin and end anywhere in a line, even several times.
    fn read(&mut self, line: &[u8], number: usize) -> Result<(), PemError> {
        let mut rest = line;
        loop {
            rest = match self.open.take() {
                None => match begin(rest, number)? {
                    Some((open, rest)) => {
                        self.open = Some(open);
                        rest
                    }
                    None => return Ok(()),
                },
                Some(mut open) => match find(rest, DASHES) {
                    Some(at) => {
                        open.add(&rest[..at], number)?;
                        let behind = open.end(&rest[at..], number)?;
                        self.blocks.push(open.decode()?);
                        behind
                    }
                    None => {
                        open.add(rest, number)?;
                        self.open = Some(open);
                        return Ok(());
                    }
                },
            };
        }
    }
}

/// Looks for a `BEGIN` marker in text outside any block. Returns the opened block and the text after the marker.
fn begin(text: &[u8], number: usize) -> Result<Option<(Open, &[u8])>, PemError> {
    let Some(at) = find(text, BEGIN) else {
        return check_between(text, number).map(|()| None);
    };
    let (before, rest) = (&text[..at], &text[at + BEGIN.len()..]);
    if is_comment_sign(before) {
        return Ok(None);
    }
    check_between(before, number)?;
    let Some(end) = find(rest, DASHES) else { return Err(damaged_mark("BEGIN", number)) };
    let label = String::from_utf8_lossy(&rest[..end]).trim().to_owned();
    let open = Open { label, line: number, body: Vec::new(), is_encrypted: false };
    Ok(Some((open, &rest[end + DASHES.len()..])))
}

impl Open {
    fn add(&mut self, text: &[u8], number: usize) -> Result<(), PemError> {
        // Headers precede the content and contain a colon, which base64 never does.
        if self.body.is_empty() && text.contains(&b':') {
            self.is_encrypted |= find(text, b"ENCRYPTED").is_some();
            return Ok(());
        }
        let is_content = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=".contains(byte);
        if text.iter().any(|byte| !is_content(byte) && !byte.is_ascii_whitespace()) {
            let label = self.label.clone();
            return Err(PemError::InvalidBase64 { line: number, label, begin_line: self.line });
        }
        self.body.extend(text.iter().filter(|byte| is_content(byte)));
        Ok(())
    }

    /// Consumes the `END` marker at the start of `text` and returns the rest.
    fn end<'a>(&self, text: &'a [u8], number: usize) -> Result<&'a [u8], PemError> {
        let Some(rest) = text.strip_prefix(END) else { return Err(self.has_no_end()) };
        let Some(end) = find(rest, DASHES) else { return Err(damaged_mark("END", number)) };
        let label = String::from_utf8_lossy(&rest[..end]);
        if label.trim() != self.label {
            return Err(PemError::LabelMismatch {
                line: number,
                end_label: label.trim().to_owned(),
                begin_line: self.line,
                begin_label: self.label.clone(),
            });
        }
        Ok(&rest[end + DASHES.len()..])
    }

    fn has_no_end(&self) -> PemError {
        PemError::MissingEnd { line: self.line, label: self.label.clone() }
    }

    /// Decodes with the library's constant-time base64 decoder. The library knows only some labels, so keys are passed
    /// as `PRIVATE KEY` and everything else as `CERTIFICATE`.
    fn decode(self) -> Result<Block, PemError> {
        let Self { label, line, body, is_encrypted } = self;
        let kind: &[u8] = if label.ends_with("KEY") { b"PRIVATE KEY" } else { b"CERTIFICATE" };
        let text = [BEGIN, kind, DASHES, b"\n", &body, b"\n", END, kind, DASHES].concat();
        match <(SectionKind, Vec<u8>)>::from_pem_slice(&text) {
            Ok((_, der)) => Ok(Block { label, line, der, is_encrypted }),
            Err(_) => Err(PemError::Incomplete { line, label }),
        }
    }
}

/// Rejects a damaged marker in text outside any block: its block would otherwise be skipped as a comment.
fn check_between(text: &[u8], number: usize) -> Result<(), PemError> {
    if let Some(at) = find(text, END)
        && !is_comment_sign(&text[..at])
    {
        return Err(PemError::MissingBegin { line: number });
    }
    if is_changed_mark(text) { Err(damaged_mark("BEGIN", number)) } else { Ok(()) }
}

fn damaged_mark(marker: &'static str, line: usize) -> PemError {
    PemError::DamagedMarker { line, marker }
}

/// Whether the text is a `BEGIN` marker with a known label but altered dashes, as mail programs and word processors
/// produce.
fn is_changed_mark(text: &[u8]) -> bool {
    const WORD: &[u8] = b"BEGIN ";
    let is_dash = |byte: &u8| *byte == b'-' || !byte.is_ascii();
    if !text.iter().any(is_dash) {
        return false;
    }
    let text = text.to_ascii_uppercase();
    let Some(at) = find(&text, WORD) else { return false };
    let (before, rest) = (text[..at].trim_ascii_end(), &text[at + WORD.len()..]);
    let Some(end) = rest.iter().position(is_dash) else { return false };
    let label = rest[..end].trim_ascii();
    before.last().is_some_and(is_dash) && KNOWN.iter().any(|known| known.as_bytes() == label)
}

/// Whether the text before a marker comments it out. Ordinary words do not: they may be the last line of a concatenated
/// file.
fn is_comment_sign(before: &[u8]) -> bool {
    let signs = before.trim_ascii();
    !signs.is_empty() && signs.iter().all(|byte| b"#;/ \t".contains(byte))
}

/// Lines that end with LF, CR LF or CR.
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = text;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let end = rest.iter().position(|byte| b"\r\n".contains(byte)).unwrap_or(rest.len());
        let (line, behind) = rest.split_at(end);
        let line_end = if behind.starts_with(b"\r\n") { 2 } else { 1 };
        rest = behind.get(line_end..).unwrap_or_default();
        Some(line)
    })
}

fn find(text: &[u8], part: &[u8]) -> Option<usize> {
    let first = part.first()?;
    // Search for the first byte only: most lines have no dash, and a CRL can have hundreds of thousands of lines.
    let mut from = 0;
    while let Some(at) = text[from..].iter().position(|byte| byte == first) {
        if text[from + at..].starts_with(part) {
            return Some(from + at);
        }
        from += at + 1;
    }
    None
}
