//! A value of a flag, read from its text.

use std::time::Duration;

use super::flags::Kind;
use super::url::Url;
use super::value_error::{IntegerKind, ValueError};

/// One value, typed by the flag's [`Kind`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Value {
    Text(String),
    Bool(bool),
    Integer(i64),
    /// Nanoseconds, never negative.
    Duration(u64),
    Urls(Vec<Url>),
    List(Vec<String>),
}

impl Value {
    /// Reads a value.
    ///
    /// # Errors
    /// What was expected, as a clause that can follow a colon.
    pub(super) fn parse(kind: Kind, text: &str) -> Result<Self, ValueError> {
        if kind == Kind::Text {
            return Ok(Self::Text(text.to_owned()));
        }
        let text = text.trim();
        match kind {
            Kind::Text => Ok(Self::Text(text.to_owned())),
            Kind::Bool => boolean(text).map(Self::Bool),
            Kind::Integer { min, max } => integer(text, min, max, IntegerKind::Plain),
            Kind::Bytes { min } => bytes(text, min),
            Kind::Milliseconds { min, max } => integer(text, min, max, IntegerKind::Milliseconds),
            Kind::Duration => nanoseconds(text).map(Self::Duration),
            Kind::Urls => Ok(Self::Urls(Url::parse_list(text)?)),
            Kind::Choice(words) => choice(text, words),
            Kind::List => Ok(Self::List(list(text))),
        }
    }
}

/// The words of Go's flags and those of YAML files, in any case.
///
/// # Errors
/// What was expected.
pub fn boolean(text: &str) -> Result<bool, ValueError> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" | "y" | "yes" | "on" => Ok(true),
        "0" | "f" | "false" | "n" | "no" | "off" => Ok(false),
        _ => Err(ValueError::NotBoolean),
    }
}

/// Whether the text is wrapped in quotes that a shell would normally have removed.
pub(super) fn is_quoted(text: &str) -> bool {
    let inner = |quote: char| text.strip_prefix(quote).and_then(|text| text.strip_suffix(quote));
    inner('"').or_else(|| inner('\'')).is_some()
}

/// A number without a unit keeps Go's rules.
fn bytes(text: &str, min: i64) -> Result<Value, ValueError> {
    if whole(text).is_some() {
        return integer(text, min, i64::MAX, IntegerKind::Plain);
    }
    let bytes = size::parse(text).and_then(|bytes| bytes.try_into().ok());
    bytes.map(Value::Integer).ok_or(ValueError::NotSize)
}

fn integer(text: &str, min: i64, max: i64, kind: IntegerKind) -> Result<Value, ValueError> {
    let number = whole(text).ok_or_else(|| {
        // People write sizes as 4GB, times as 100ms.
        let has_unit = text.ends_with(|last: char| last.is_ascii_alphabetic())
            && text.starts_with(|first: char| first.is_ascii_digit());
        if has_unit { ValueError::HasUnit(kind) } else { ValueError::NotInteger(kind) }
    })?;
    match i64::try_from(number) {
        Ok(number) if (min..=max).contains(&number) => Ok(Value::Integer(number)),
        _ => Err(ValueError::OutOfRange { kind, min, max }),
    }
}

/// From here on Go writes a floating-point number with an exponent, which no whole number has.
const FLOAT_MAX: f64 = 1e21;

/// Parses a whole number as etcd does: by Go's rules (a leading zero means octal, and underscores may group
/// digits), or else as a float without a fraction.
pub(super) fn whole(text: &str) -> Option<i128> {
    let digits = text.replace('_', "");
    let (sign, digits) = match digits.strip_prefix(['-', '+']) {
        Some(rest) if digits.starts_with('-') => (-1, rest),
        Some(rest) => (1, rest),
        None => (1, digits.as_str()),
    };
    let number = by_radix(digits).or_else(|| without_fraction(digits))?;
    Some(sign * number)
}

fn by_radix(digits: &str) -> Option<i128> {
    let (radix, digits) = match digits.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &digits[2..]),
        [b'0', b'o' | b'O', ..] => (8, &digits[2..]),
        [b'0', b'b' | b'B', ..] => (2, &digits[2..]),
        [b'0', _, ..] => (8, &digits[1..]),
        _ => (10, digits),
    };
    // Rust would take another sign here.
    let is_number = digits.starts_with(|first: char| first.is_ascii_alphanumeric());
    is_number.then(|| i128::from_str_radix(digits, radix).ok()).flatten()
}

fn without_fraction(digits: &str) -> Option<i128> {
    let is_number = digits.starts_with(|first: char| first.is_ascii_digit() || first == '.');
    let number: f64 = is_number.then(|| digits.parse().ok()).flatten()?;
    (number < FLOAT_MAX && number.fract() == 0.0).then_some(number as i128)
}

/// A whole number as Go writes it, for the proxies' flags. A negative number counts as 0.
///
/// # Errors
/// What was expected.
pub fn read_count<T: TryFrom<i128>>(text: &str) -> Result<T, ValueError> {
    let number = whole(text).ok_or(ValueError::NotInteger(IntegerKind::Plain))?;
    T::try_from(number.max(0)).map_err(|_| ValueError::TooLarge)
}

/// As [`read_count`], and with a unit of size.
///
/// # Errors
/// What was expected.
pub fn read_bytes(text: &str) -> Result<usize, ValueError> {
    if whole(text).is_some() {
        return read_count(text);
    }
    size::parse(text).and_then(|bytes| bytes.try_into().ok()).ok_or(ValueError::NotSize)
}

/// A duration as Go writes it, such as `1h30m`, for the proxies' flags. A negative duration counts as 0.
///
/// # Errors
/// What was expected.
pub fn read_duration(text: &str) -> Result<Duration, ValueError> {
    if duration::parse(text).is_some_and(i64::is_negative) {
        return Ok(Duration::ZERO);
    }
    nanoseconds(text).map(Duration::from_nanos)
}

fn nanoseconds(text: &str) -> Result<u64, ValueError> {
    let nanoseconds = duration::parse(text).ok_or(ValueError::NotDuration)?;
    u64::try_from(nanoseconds).map_err(|_| ValueError::NegativeDuration)
}

/// Matches case-insensitively and returns the table's spelling.
fn choice(text: &str, words: &'static [&'static str]) -> Result<Value, ValueError> {
    if let Some(word) = words.iter().find(|word| word.eq_ignore_ascii_case(text)) {
        return Ok(Value::Text((*word).to_owned()));
    }
    Err(ValueError::UnknownChoice(words))
}

fn list(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: Kind = Kind::Integer { min: 1, max: 9 };

    #[test]
    fn accepts_the_values_that_go_accepts() {
        assert_eq!(Value::parse(Kind::Bool, "T"), Ok(Value::Bool(true)));
        assert_eq!(Value::parse(Kind::Bytes { min: 0 }, "2Gi"), Ok(Value::Integer(2 << 30)));
        assert_eq!(Value::parse(Kind::Bytes { min: 0 }, "010"), Ok(Value::Integer(8)));
        assert_eq!(Value::parse(SMALL, "0x9"), Ok(Value::Integer(9)));
        assert_eq!(Value::parse(Kind::Duration, "1ms"), Ok(Value::Duration(1_000_000)));
        let words = Value::List(vec!["a".into(), "b".into()]);
        assert_eq!(Value::parse(Kind::List, "a, b,"), Ok(words));
    }

    /// etcd 3.5.1 accepts each of these notations in a configuration file.
    #[test]
    fn integers_accept_every_notation_of_etcd_config_files() {
        for (text, number) in [
            ("8.589934592e+09", 8_589_934_592),
            ("4_294_967_296", 4_294_967_296),
            ("4e9", 4_000_000_000),
            ("4294967296.0", 4_294_967_296),
            ("+4294967296", 4_294_967_296),
            ("-1", -1),
            ("0x100000000", 4_294_967_296),
            ("0o400", 256),
            ("0400", 256),
            ("0800", 800),
            ("0b101", 5),
            ("0", 0),
        ] {
            assert_eq!(whole(text), Some(number), "{text}");
        }
        for text in
            ["4294967296.5", "1e22", "4GB", "4,294,967,296", "12:30", "", "-", "inf", "NaN", "1-"]
        {
            assert_eq!(whole(text), None, "{text}");
        }
    }

    #[test]
    fn keywords_are_case_insensitive() {
        for word in ["yes", "Yes", "ON", "y", "TRUE", "t", "1"] {
            assert_eq!(boolean(word), Ok(true), "{word}");
        }
        for word in ["no", "No", "OFF", "n", "False", "f", "0"] {
            assert_eq!(boolean(word), Ok(false), "{word}");
        }
        let levels = Kind::Choice(&["debug", "info"]);
        assert_eq!(Value::parse(levels, "INFO"), Ok(Value::Text("info".into())));
    }

    #[test]
    fn error_says_what_was_expected() {
        let cases = [
            (SMALL, "10", "expected a whole number from 1 to 9"),
            (SMALL, "", "expected a whole number"),
            (SMALL, "--1", "expected a whole number"),
            (SMALL, "0x", "expected a whole number, without a unit"),
            (SMALL, "4GB", "expected a whole number, without a unit"),
            (SMALL, "1.5", "expected a whole number"),
            (SMALL, "99999999999999999999", "expected a whole number from 1 to 9"),
            (Kind::Integer { min: 0, max: i64::MAX }, "-1", "expected a whole number, at least 0"),
            (Kind::Bool, "maybe", "expected true or false"),
            (Kind::Duration, "5", "expected a duration with its unit, such as 100ms, 5s or 1h30m"),
            (Kind::Duration, "-5s", "a duration cannot be negative"),
            (Kind::Choice(&["a", "b", "c"]), "d", "expected a, b or c"),
            (Kind::Choice(&["zap"]), "capnslog", "expected zap"),
        ];
        for (kind, text, expected) in cases {
            assert_eq!(Value::parse(kind, text).unwrap_err().to_string(), expected, "{text:?}");
        }
    }
}
