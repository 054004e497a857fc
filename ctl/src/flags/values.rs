//! Parsers for flag and argument values, with Go's error texts.

use std::num::{IntErrorKind, ParseIntError};
use std::time::Duration;

use backup::command::values::ParseError;
pub use backup::command::values::{integer, path, switch};

/// An effectively infinite timeout, for calls that wait for a lock, an election or an unavailable member.
pub const NO_TIMEOUT: Duration = Duration::from_secs(365 * 24 * 3600);

/// The request size limit of etcd's client.
const REQUEST_BYTES_DEFAULT: usize = 2 << 20;

/// The keepalive timeout of gRPC.
const KEEPALIVE_TIMEOUT_DEFAULT: Duration = Duration::from_secs(20);

/// Why a flag value or an argument cannot be parsed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    #[error("time: invalid duration {text:?} (examples: 5s, 100ms, 1m30s)")]
    Duration { text: String },
    /// `function` is the Go function that etcdctl names in its message.
    #[error("strconv.{function}: parsing {text:?}: invalid syntax")]
    NotAnInteger { function: &'static str, text: String },
    #[error("strconv.{function}: parsing {text:?}: value out of range")]
    OutOfRange { function: &'static str, text: String },
}

/// A time with its unit, as `5s`, `1m30s`, `1.5h` or `2d`.
///
/// # Errors
/// When the text is not a duration, or is negative.
pub fn duration(text: &str) -> Result<Duration, ValueError> {
    let wrong = || ValueError::Duration { text: text.to_owned() };
    let nanoseconds = duration::parse(text).and_then(|parsed| u64::try_from(parsed).ok());
    nanoseconds.map(Duration::from_nanos).ok_or_else(wrong)
}

/// A timeout, which may be negative as in Go. That counts as 0.
///
/// # Errors
/// When the text is not a duration.
pub fn timeout(text: &str) -> Result<Duration, ValueError> {
    match duration::parse(text) {
        Some(..0) => Ok(Duration::ZERO),
        _ => duration(text),
    }
}

/// As [`timeout`], where 0 means never.
///
/// # Errors
/// When the text is not a duration.
pub fn timeout_or_never(text: &str) -> Result<Duration, ValueError> {
    timeout(text).map(|time| if time.is_zero() { NO_TIMEOUT } else { time })
}

/// As [`timeout`], where 0 selects gRPC's default.
///
/// # Errors
/// When the text is not a duration.
pub fn keepalive_timeout(text: &str) -> Result<Duration, ValueError> {
    timeout(text).map(|time| if time.is_zero() { KEEPALIVE_TIMEOUT_DEFAULT } else { time })
}

/// A request size limit. 0, the default of etcdctl's flag, and negative values select the default of etcd's client.
///
/// # Errors
/// As [`number`].
pub fn request_bytes(text: &str) -> Result<usize, ParseError> {
    let bytes = usize::try_from(bytes(text)?).ok();
    Ok(bytes.filter(|bytes| *bytes > 0).unwrap_or(REQUEST_BYTES_DEFAULT))
}

/// A number of bytes: an integer as etcdctl reads it, or a size with a unit.
///
/// # Errors
/// As [`number`].
pub fn bytes(text: &str) -> Result<i64, ParseError> {
    number(text).or_else(|error| size::parse(text).and_then(|it| it.try_into().ok()).ok_or(error))
}

/// The integer value of a flag, as [`integer`] reads it.
///
/// # Errors
/// When the text is not an integer, or is out of range.
pub fn number(text: &str) -> Result<i64, ParseError> {
    integer(text)
}

/// An integer argument. Unlike in a flag, `010` is ten; hex and octal need `0x` and `0o`.
///
/// # Errors
/// When the text is not an integer, or is out of range.
pub fn decimal(text: &str) -> Result<i64, ValueError> {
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
pub fn hex(text: &str) -> Result<i64, ValueError> {
    i64::from_str_radix(text, 16).map_err(|error| wrong("ParseInt", text, &error))
}

/// Parses a member ID in hexadecimal, as etcd prints it.
///
/// # Errors
/// When the text is not a hexadecimal `u64`.
pub fn unsigned_hex(text: &str) -> Result<u64, ValueError> {
    u64::from_str_radix(text, 16).map_err(|error| wrong("ParseUint", text, &error))
}

fn wrong(function: &'static str, text: &str, error: &ParseIntError) -> ValueError {
    let text = text.to_owned();
    match error.kind() {
        IntErrorKind::PosOverflow | IntErrorKind::NegOverflow => {
            ValueError::OutOfRange { function, text }
        }
        _ => ValueError::NotAnInteger { function, text },
    }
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
        assert_eq!((number("010"), decimal("010")), (Ok(8), Ok(10)));
        let text = "strconv.ParseInt: parsing \"zz\": invalid syntax";
        assert_eq!(hex("zz").unwrap_err().to_string(), text);
        assert!(
            unsigned_hex("11112222333344445")
                .unwrap_err()
                .to_string()
                .ends_with("value out of range")
        );
    }
}
