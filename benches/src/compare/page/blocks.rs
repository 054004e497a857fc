//! The generated blocks of a hand-written Markdown file.

use anyhow::{Context as _, Result, ensure};

const END: &str = "<!-- end -->";
const BEGIN_PREFIX: &str = "<!-- measured: ";

/// The document with `lines` as the content of the block `name`.
///
/// # Errors
/// When the document lacks the block's first or last line.
pub fn replace(document: &str, name: &str, lines: &str) -> Result<String> {
    let begin = format!("{BEGIN_PREFIX}{name} -->");
    let (before, rest) = document.split_once(&begin).with_context(|| format!("no line {begin}"))?;
    let no_end = || format!("no line {END} after {begin}");
    let (old, after) = rest.split_once(END).with_context(no_end)?;
    // Otherwise the text up to the next block's end would be lost.
    ensure!(!old.contains(BEGIN_PREFIX), no_end());
    Ok(format!("{before}{begin}\n\n{lines}\n{END}{after}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOCUMENT: &str =
        "a\n<!-- measured: x -->\nold\n<!-- end -->\nb\n<!-- measured: y -->\n<!-- end -->\n";

    #[test]
    fn only_the_named_block_changes_and_can_be_replaced_again() {
        let once = replace(DOCUMENT, "x", "new\n").unwrap();
        assert_eq!(once, DOCUMENT.replace("old\n", "\nnew\n\n"));
        assert_eq!(replace(&once, "x", "new\n").unwrap(), once);
    }

    #[test]
    fn a_block_without_its_first_or_last_line_is_an_error() {
        assert!(replace(DOCUMENT, "z", "").is_err());
        assert!(replace(&DOCUMENT.replacen(END, "", 1), "x", "").is_err());
    }
}
