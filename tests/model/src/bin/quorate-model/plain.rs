//! Condenses a command-line error to one line that says what to type.

use clap::error::{Error, ErrorKind};

/// Formats the error as one newline-terminated line.
pub fn line(error: &Error) -> String {
    let text = error.to_string();
    let words = |part: &str| part.split_whitespace().collect::<Vec<_>>().join(" ");
    let what = words(text.split("\n\n").next().unwrap_or_default());
    let what = what.strip_prefix("error: ").unwrap_or(&what);
    let with = |start: &str| text.lines().find_map(|line| line.trim().strip_prefix(start));
    let is_unknown = error.kind() == ErrorKind::InvalidSubcommand;
    match (with("tip: "), with("Usage: ")) {
        (Some(tip), _) if is_unknown => format!("{what}: {tip}\n"),
        (_, Some(usage)) if !is_unknown => format!("{what}; type: {usage}\n"),
        _ => format!("{what}; type `help` for all commands\n"),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::Line;

    fn said(words: &str) -> String {
        let error = Line::try_parse_from(words.split(' ')).err().expect("it is refused");
        super::line(&error)
    }

    #[test]
    fn a_usage_error_is_one_line_that_says_what_to_type() {
        for (words, parts) in [
            ("run etcd/0", ["<ACTION>", "type: run <UNIT> <ACTION>"]),
            ("statsu", ["'statsu'", "'status'"]),
            ("frobnicate", ["'frobnicate'", "type `help`"]),
            ("log many", ["'many'", "invalid digit"]),
            ("kill --hard etcd/0", ["'--hard'", "type: kill"]),
        ] {
            let said = said(words);
            assert_eq!(said.lines().count(), 1, "{said}");
            assert!(parts.iter().all(|part| said.contains(part)), "{words}: {said}");
            assert!(!said.contains("error:"), "{said}");
        }
    }
}
