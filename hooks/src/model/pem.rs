//! Splits, compares and joins PEM text without decoding its contents.

use sha2::{Digest, Sha256};

/// Prefix of a block's BEGIN marker.
const BEGIN: &str = "-----BEGIN ";
/// Prefix of a block's END marker.
const END: &str = "-----END ";
/// Suffix of both markers.
const DASHES: &str = "-----";

/// Fragments that indicate a truncated marker.
const MARKER_FRAGMENTS: [&str; 3] = ["-----B", "-----E", "BEGIN CERTIFICATE"];

/// Label of the blocks to extract. Keys and CSRs in the same text are ignored.
const CERTIFICATE: &str = "CERTIFICATE";

/// Length of a fingerprint; enough to distinguish the few CAs of one application.
const FINGERPRINT_BYTES: usize = 16;

/// Maximum number of certificates in a text; more than any real chain or bundle has.
const BLOCKS_MAX: usize = 64;

/// Why PEM text cannot be split into certificates.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// A BEGIN marker lacks its closing dashes.
    #[error("damaged PEM, line {line}: the BEGIN line is incomplete")]
    IncompleteBegin {
        /// The line of the BEGIN marker, counted from 1.
        line: usize,
    },
    /// A block has no END marker with the same label.
    #[error("damaged PEM, line {line}: the {label} has no END line")]
    MissingEnd {
        /// The line of the BEGIN marker, counted from 1.
        line: usize,
        /// The block's label, such as `CERTIFICATE`.
        label: String,
    },
    /// A certificate has a character outside the base64 alphabet.
    #[error("damaged PEM, line {line}: the CERTIFICATE is not base64")]
    NotBase64 {
        /// The line of the BEGIN marker, counted from 1.
        line: usize,
    },
    /// The text between blocks has a fragment of a marker.
    #[error("damaged PEM, line {line}: unmatched BEGIN or END marker")]
    UnmatchedMarker {
        /// The line of the fragment, counted from 1.
        line: usize,
    },
    /// The text has more certificates than any real chain or bundle.
    #[error("{count} certificates: more than {BLOCKS_MAX}")]
    TooManyCertificates {
        /// The number of certificates in the text.
        count: usize,
    },
}

/// Returns the certificates in a text, in order, each as one block that ends with a newline.
///
/// # Errors
///
/// One line that says where the text is damaged. Skipping a truncated certificate would silently drop a trusted CA.
pub fn blocks(text: &str) -> Result<Vec<String>, PemError> {
    let mut blocks = Vec::new();
    let mut at = 0;
    while let Some(start) = text[at..].find(BEGIN).map(|start| at + start) {
        let line = || line_number(text, start);
        check_between(text, at, start)?;
        let (label, body) = text[start + BEGIN.len()..]
            .split_once(DASHES)
            .filter(|(label, _)| !label.contains('\n'))
            .ok_or_else(|| PemError::IncompleteBegin { line: line() })?;
        let end = format!("{END}{label}{DASHES}");
        let length = body.find(DASHES).filter(|length| body[*length..].starts_with(&end));
        let length =
            length.ok_or_else(|| PemError::MissingEnd { line: line(), label: label.to_owned() })?;
        if !body[..length].chars().all(is_content) && label == CERTIFICATE {
            return Err(PemError::NotBase64 { line: line() });
        }
        at = text.len() - body.len() + length + end.len();
        if label == CERTIFICATE {
            blocks.push(tidy(&text[start..at]));
        }
    }
    check_between(text, at, text.len())?;
    if blocks.len() <= BLOCKS_MAX {
        Ok(blocks)
    } else {
        Err(PemError::TooManyCertificates { count: blocks.len() })
    }
}

/// Any text is allowed between blocks, except fragments of a marker.
fn check_between(text: &str, from: usize, to: usize) -> Result<(), PemError> {
    let found = MARKER_FRAGMENTS.iter().filter_map(|mark| text[from..to].find(mark)).min();
    match found {
        Some(at) => Err(PemError::UnmatchedMarker { line: line_number(text, from + at) }),
        None => Ok(()),
    }
}

fn line_number(text: &str, at: usize) -> usize {
    text[..at].matches('\n').count() + 1
}

fn is_content(c: char) -> bool {
    c.is_ascii_alphanumeric() || "+/=".contains(c) || c.is_whitespace()
}

/// Normalizes PEM text: removes spaces around lines, empty lines and carriage returns.
pub fn tidy(text: &str) -> String {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.fold(String::new(), |text, line| text + line + "\n")
}

/// A short hash of PEM text that does not depend on line breaks.
pub fn fingerprint(text: &str) -> String {
    let bare: String = text.split_whitespace().collect();
    let digest = Sha256::digest(bare.as_bytes());
    digest[..FINGERPRINT_BYTES].iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(content: &str) -> String {
        format!("{BEGIN}CERTIFICATE-----\n{content}\n{END}CERTIFICATE-----\n")
    }

    #[test]
    fn bundle_is_split_into_certificates_and_other_blocks_are_ignored() {
        let (one, two) = (block("AAAA"), block("BBBB"));
        let key = one.replace("CERTIFICATE", "PRIVATE KEY");
        let text = format!("subject=x - y\r\n{}\n{key}{two}", one.replace('\n', "\r\n"));
        assert_eq!(blocks(&text).unwrap(), [one.clone(), two.clone()]);
        let joined = format!("{}{}", one.trim(), two.trim());
        assert_eq!(blocks(&joined).unwrap(), [one, two], "`cat` of files without a last line end");
        assert!(blocks("nothing").unwrap().is_empty() && blocks("").unwrap().is_empty());
    }

    #[test]
    fn damaged_pem_is_rejected_with_reason_and_line() {
        let one = block("AAAA");
        let cut = &one[..one.len() - 10];
        for (text, why) in [
            (format!("{one}{cut}"), "line 4: the CERTIFICATE has no END line"),
            (format!("{cut}{one}"), "line 1: the CERTIFICATE has no END line"),
            (format!("{one}{BEGIN}CERT"), "line 4: the BEGIN line is incomplete"),
            (format!("{one}-----BEG"), "line 4: unmatched BEGIN or END marker"),
            (one[5..].to_owned(), "line 1: unmatched BEGIN or END marker"),
            (format!("\n{}", block("AA\u{fffd}A")), "line 2: the CERTIFICATE is not base64"),
            (block("AAAA").replace("END C", "END X509 C"), "no END line"),
            (one.repeat(BLOCKS_MAX + 1), "65 certificates"),
        ] {
            let error = blocks(&text).unwrap_err().to_string();
            assert!(error.contains(why), "{why}: {error}");
        }
    }

    #[test]
    fn a_fingerprint_does_not_depend_on_line_ends() {
        let text = block("AAAA");
        assert_eq!(fingerprint(&text), fingerprint(text.trim()));
        assert_eq!(fingerprint(&text), fingerprint(&text.replace('\n', "\r\n")));
        assert_ne!(fingerprint(&text), fingerprint(&text.replace('A', "B")));
        assert_eq!(fingerprint(&text).len(), 2 * FINGERPRINT_BYTES);
    }
}
