//! Splits, compares and joins PEM text.

use sha2::{Digest, Sha256};

/// Label of the blocks to extract. Keys and CSRs in the same text are ignored.
const CERTIFICATE: &str = "CERTIFICATE";

/// Length of a fingerprint; enough to distinguish the few CAs of one application.
const FINGERPRINT_BYTES: usize = 16;

/// Maximum number of certificates in a text; more than any real chain or bundle has.
const BLOCKS_MAX: usize = 64;

/// Why PEM text cannot be split into certificates.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// A block is damaged.
    #[error(transparent)]
    Damaged(#[from] tls::pem::PemError),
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
    let certificates =
        tls::pem::parse(text)?.into_iter().filter(|block| block.label == CERTIFICATE);
    let blocks: Vec<String> = certificates.map(|block| tidy(&text[block.span])).collect();
    if blocks.len() <= BLOCKS_MAX {
        Ok(blocks)
    } else {
        Err(PemError::TooManyCertificates { count: blocks.len() })
    }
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
    base16ct::lower::encode_string(&digest[..FINGERPRINT_BYTES])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(content: &str) -> String {
        format!("-----BEGIN CERTIFICATE-----\n{content}\n-----END CERTIFICATE-----\n")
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
            (format!("{one}{cut}"), "line 4: damaged PEM"),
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
