//! Errors of parsing a flag's value.

use super::url::UrlError;

/// Why a text is not a valid value of a flag. Displays as a clause that can follow a colon.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// The text is none of Go's or YAML's words for a boolean.
    #[error("expected true or false")]
    NotBoolean,
    /// The text is no number of bytes, with or without a unit.
    #[error("expected a size, such as 8589934592, 500MB or 2Gi")]
    NotSize,
    /// The text is not a whole number in any notation that etcd accepts.
    #[error("expected {0}")]
    NotInteger(IntegerKind),
    /// The number has a suffix, as in `4GB` or `100ms`.
    #[error("expected {0}, without a unit")]
    HasUnit(IntegerKind),
    /// The number is outside the flag's range.
    #[error("expected {kind}{}", bounds(*min, *max))]
    OutOfRange {
        /// What the flag counts.
        kind: IntegerKind,
        /// The lower bound, inclusive.
        min: i64,
        /// The upper bound, inclusive; `i64::MAX` if the flag has none.
        max: i64,
    },
    /// The number does not fit the flag's integer type.
    #[error("expected a smaller number")]
    TooLarge,
    /// The text is not a duration in Go's notation.
    #[error("expected a duration with its unit, such as 100ms, 5s or 1h30m")]
    NotDuration,
    /// The duration is well-formed but below zero.
    #[error("a duration cannot be negative")]
    NegativeDuration,
    /// The text is none of these words.
    #[error("expected {}", alternatives(.0))]
    UnknownChoice(&'static [&'static str]),
    /// A URL in the list is invalid.
    #[error(transparent)]
    Url(#[from] UrlError),
}

/// What an integer flag counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntegerKind {
    /// Messages name no unit.
    Plain,
    /// A time, such as `--heartbeat-interval`.
    Milliseconds,
}

impl std::fmt::Display for IntegerKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Plain => "a whole number",
            Self::Milliseconds => "a whole number of milliseconds",
        })
    }
}

fn bounds(min: i64, max: i64) -> String {
    if max == i64::MAX { format!(", at least {min}") } else { format!(" from {min} to {max}") }
}

fn alternatives(words: &[&str]) -> String {
    match words {
        [] => "nothing".to_owned(),
        [only] => (*only).to_owned(),
        [most @ .., last] => format!("{} or {last}", most.join(", ")),
    }
}
