//! Finds a checksum in operator input: bare, or as checksum tools print it.
//!
//! ```text
//! 0A1B...                          also with `sha256:` in front
//! 0a1b...  quorate.tar.gz          sha256sum, shasum; ` *` before the name for binary mode
//! SHA256 (quorate.tar.gz) = 0a1b...    sha256sum --tag, BSD, openssl
//! ```
//!
//! A list of several files is searched for the line of the one that is wanted.

use std::collections::BTreeSet;

/// Hex digits of SHA-1, SHA-256 and SHA-512.
const DIGITS: [usize; 3] = [40, 64, 128];

/// Why a text yields no checksum. Each message is phrased to follow a name for the input.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FindError {
    #[error("is empty")]
    Empty,
    #[error("has {digits} digits")]
    WrongLength { digits: usize },
    #[error("has {0:?}, which is not a hex digit")]
    NotHex(char),
    #[error("has no sum in it")]
    NotFound,
    #[error("has several sums")]
    Ambiguous,
}

/// Returns the checksum in `text` in lower case; if there are several, the one for `file`.
pub(crate) fn find(text: &str, file: Option<&str>) -> Result<String, FindError> {
    let lines: Vec<(&str, String)> =
        text.lines().filter_map(|line| Some((line, sum_of(line)?))).collect();
    let different = |sums: Vec<&String>| sums.into_iter().cloned().collect::<BTreeSet<String>>();
    let mut sums = different(lines.iter().map(|(_, sum)| sum).collect());
    if sums.len() > 1 {
        let is_of_file = |line: &str| file.is_some_and(|file| names(line, file));
        let of_file = lines.iter().filter(|(line, _)| is_of_file(line)).map(|(_, sum)| sum);
        sums = different(of_file.collect());
    }
    match (sums.len(), lines.len()) {
        (1, _) => Ok(sums.pop_first().unwrap_or_default()),
        (_, 0) => Err(fault(text)),
        _ => Err(FindError::Ambiguous),
    }
}

/// The first word of a line that is a valid checksum.
fn sum_of(line: &str) -> Option<String> {
    let mut words = line.split_whitespace().map(bare);
    let sum = words.find(|word| DIGITS.contains(&word.len()) && is_hex(word))?;
    Some(sum.to_ascii_lowercase())
}

/// Strips what may directly precede a checksum: the hash function's name, the backslash with which `sha256sum` marks an
/// escaped file name, or a byte-order mark.
fn bare(word: &str) -> &str {
    let rest = word.rsplit([':', '=']).next().unwrap_or(word);
    bounded::text::without_bom(rest).trim_start_matches('\\')
}

fn is_hex(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a line is about the file of that name, in whatever folder.
fn names(line: &str, file: &str) -> bool {
    let name = |word: &str| {
        let word = word.rsplit('(').next().unwrap_or(word).trim_end_matches([')', '=']);
        word.trim_start_matches('*').rsplit(['/', '\\']).next() == Some(file)
    };
    line.split_whitespace().any(name)
}

/// Explains why a text contains no checksum.
fn fault(text: &str) -> FindError {
    let mut words = text.split_whitespace();
    let Some(first) = words.next().map(bare) else { return FindError::Empty };
    let wrong = first.chars().find(|c| !c.is_ascii_hexdigit());
    match (wrong, words.next()) {
        (None, _) if !first.is_empty() => FindError::WrongLength { digits: first.len() },
        (Some(wrong), None) => FindError::NotHex(wrong),
        _ => FindError::NotFound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_is_extracted_from_the_output_of_common_tools() {
        let hex = "0123456789abcdef".repeat(4);
        let upper = hex.to_uppercase();
        for text in [
            hex.clone(),
            format!("\u{a0}{upper}\r\n"),
            format!("\u{feff}{hex}  quorate.tar.gz\r\n"),
            format!("{hex}  quorate-1.0.0-linux-x86_64.tar.gz\n"),
            format!("{hex} *C:\\files\\quorate.tar.gz\r\n"),
            format!("\\{hex}  new\\nline.tar.gz"),
            format!("{hex}  {}", "ab".repeat(20)),
            format!("SHA256 (quorate.tar.gz) = {hex}\n"),
            format!("SHA2-256(quorate.tar.gz)= {hex}"),
            format!("sha256:{hex}"),
            format!("SHA256:{upper}"),
            format!(
                "SHA256 hash of quorate.tar.gz:\r\n{hex}\r\nCertUtil: -hashfile completed.\r\n"
            ),
            format!("Algorithm  Hash  Path\n---------  ----  ----\nSHA256  {upper}  C:\\q.tar.gz"),
        ] {
            assert_eq!(find(&text, None).as_ref(), Ok(&hex), "{text:?}");
        }
    }

    #[test]
    fn a_checksum_list_is_searched_by_file_name() {
        let (one, two) = ("1".repeat(64), "2".repeat(64));
        for list in [
            format!("{one}  quorate-arm64.tar.gz\n{two}  ./quorate-amd64.tar.gz\n"),
            format!("SHA256 (quorate-arm64.tar.gz) = {one}\nSHA256 (quorate-amd64.tar.gz) = {two}"),
            format!("SHA256(quorate-arm64.tar.gz)= {one}\nSHA256(quorate-amd64.tar.gz)= {two}"),
        ] {
            assert_eq!(find(&list, Some("quorate-amd64.tar.gz")).as_ref(), Ok(&two), "{list}");
            for file in [None, Some("amd64.tar.gz"), Some("another.tar.gz")] {
                let fault = find(&list, file).unwrap_err().to_string();
                assert!(fault.contains("several sums"), "{fault}");
            }
        }
    }

    #[test]
    fn text_without_a_checksum_is_rejected_with_the_reason() {
        let short = "a".repeat(63);
        for (text, why) in [
            ("", "is empty"),
            (" \n", "is empty"),
            ("abc", "has 3 digits"),
            (short.as_str(), "has 63 digits"),
            (format!("{short}  quorate.tar.gz").as_str(), "has 63 digits"),
            ("g".repeat(64).as_str(), "has 'g', which is not a hex digit"),
            ("sha256sum: quorate.tar.gz: No such file or directory", "has no sum in it"),
        ] {
            assert_eq!(find(text, None).unwrap_err().to_string(), why, "{text:?}");
        }
    }
}
