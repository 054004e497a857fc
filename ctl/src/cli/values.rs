//! Parsers for flag and argument values, with Go's error texts.

use std::num::{IntErrorKind, ParseIntError};
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{OsStringValueParser, TypedValueParser};

/// Parses a path. An empty path is accepted here and rejected later with a specific message.
pub fn path() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}

/// `true` and `false` in the spellings Go knows.
///
/// # Errors
/// On any other word.
pub fn switch(text: &str) -> Result<bool, String> {
    match text {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Ok(true),
        "0" | "f" | "F" | "false" | "FALSE" | "False" => Ok(false),
        _ => Err(format!("strconv.ParseBool: parsing {text:?}: invalid syntax")),
    }
}

/// A time with its unit, as `5s`, `1m30s`, `1.5h` or `2d`.
///
/// # Errors
/// When the text is not a duration, or is negative.
pub fn duration(text: &str) -> Result<Duration, String> {
    let wrong = || format!("time: invalid duration {text:?} (examples: 5s, 100ms, 1m30s)");
    let nanoseconds = duration::parse(text).and_then(|parsed| u64::try_from(parsed).ok());
    nanoseconds.map(Duration::from_nanos).ok_or_else(wrong)
}

/// A whole number; hex and octal ones with `0x` and `0o`.
///
/// # Errors
/// When the text is not an integer, or is out of range.
pub fn number(text: &str) -> Result<i64, String> {
    let (sign, digits) = text.strip_prefix('-').map_or(("", text), |digits| ("-", digits));
    let (digits, base) = match digits.get(..2) {
        Some("0x" | "0X") => (&digits[2..], 16),
        Some("0o" | "0O") => (&digits[2..], 8),
        _ => (digits, 10),
    };
    let parsed = i64::from_str_radix(&format!("{sign}{digits}"), base);
    parsed.map_err(|error| wrong("ParseInt", text, &error))
}

/// Parses a lease ID in hexadecimal, as etcd prints it.
///
/// # Errors
/// When the text is not a hexadecimal `i64`.
pub fn hex(text: &str) -> Result<i64, String> {
    i64::from_str_radix(text, 16).map_err(|error| wrong("ParseInt", text, &error))
}

/// Parses a member ID in hexadecimal, as etcd prints it.
///
/// # Errors
/// When the text is not a hexadecimal `u64`.
pub fn unsigned_hex(text: &str) -> Result<u64, String> {
    u64::from_str_radix(text, 16).map_err(|error| wrong("ParseUint", text, &error))
}

fn wrong(function: &str, text: &str, error: &ParseIntError) -> String {
    let why = match error.kind() {
        IntErrorKind::PosOverflow | IntErrorKind::NegOverflow => "value out of range",
        _ => "invalid syntax",
    };
    format!("strconv.{function}: parsing {text:?}: {why}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_go_syntax() {
        let times = [("5s", 5_000), ("1m30s", 90_000), ("1.5s", 1_500), ("100ms", 100), ("0", 0)];
        for (text, milliseconds) in times {
            assert_eq!(duration(text), Ok(Duration::from_millis(milliseconds)), "{text}");
        }
        assert_eq!(duration("2d"), duration("48h"));
        for text in ["", "5", "x", "-1s", "s", "1..2s", "5 s", "1e400h"] {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn invalid_numbers_give_go_error_messages() {
        assert_eq!((number("0x10"), number("-1")), (Ok(16), Ok(-1)));
        let text = "strconv.ParseInt: parsing \"zz\": invalid syntax";
        assert_eq!(hex("zz"), Err(text.to_owned()));
        assert!(unsigned_hex("11112222333344445").unwrap_err().ends_with("value out of range"));
    }
}
