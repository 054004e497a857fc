//! Parsers for the flag values of etcd's tools, with Go's spellings and error texts.

use std::path::PathBuf;

use clap::builder::{OsStringValueParser, TypedValueParser};

/// Why a flag's value is invalid. Each variant holds the rejected text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// The text is none of Go's spellings of `true` and `false`.
    #[error("strconv.ParseBool: parsing {0:?}: invalid syntax")]
    NotBoolean(String),
    /// The text is not a Go integer literal.
    #[error("strconv.ParseInt: parsing {0:?}: invalid syntax")]
    NotInteger(String),
    /// The integer does not fit the flag's type.
    #[error("strconv.ParseInt: parsing {0:?}: value out of range")]
    OutOfRange(String),
}

/// Parses a path. Unlike clap's parser it accepts an empty one, whose meaning the command decides.
pub fn path() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}

/// `true` and `false` in the spellings Go knows.
///
/// # Errors
/// On any other word.
pub fn switch(text: &str) -> Result<bool, ParseError> {
    match text {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Ok(true),
        "0" | "f" | "F" | "false" | "FALSE" | "False" => Ok(false),
        _ => Err(ParseError::NotBoolean(text.to_owned())),
    }
}

/// A Go integer literal: `1_000`, `0x1f`, `0b11`, `0o17`, or `017`, which is octal too.
///
/// # Errors
/// When the text is not an integer, or does not fit `T`.
pub fn integer<T: TryFrom<i128>>(text: &str) -> Result<T, ParseError> {
    let sign: i128 = if text.starts_with('-') { -1 } else { 1 };
    let literal = text.strip_prefix(['-', '+']).unwrap_or(text).replace('_', "").to_lowercase();
    let (digits, base) = match literal.split_at_checked(2) {
        Some(("0x", digits)) => (digits, 16),
        Some(("0o", digits)) => (digits, 8),
        Some(("0b", digits)) => (digits, 2),
        _ if literal.starts_with('0') => (literal.as_str(), 8),
        _ => (literal.as_str(), 10),
    };
    if digits.is_empty() || !digits.chars().all(|digit| digit.is_digit(base)) {
        return Err(ParseError::NotInteger(text.to_owned()));
    }
    let magnitude = i128::from_str_radix(digits, base).ok();
    let value = magnitude.and_then(|magnitude| T::try_from(sign * magnitude).ok());
    value.ok_or_else(|| ParseError::OutOfRange(text.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_go_literals() {
        for text in ["15", "+15", "1_5", "0xF", "0X_f", "0o17", "017", "0b1111"] {
            assert_eq!(integer::<i64>(text), Ok(15), "{text}");
        }
        assert_eq!(integer::<i64>("-9223372036854775808"), Ok(i64::MIN));
        assert_eq!(integer::<u64>("0"), Ok(0));
        for text in
            ["", "-", "08", "0x", "--1", "0x-1", "1e3", "1.0", " 1", "-1", "18446744073709551616"]
        {
            assert!(integer::<u64>(text).is_err(), "{text}");
        }
    }
}
