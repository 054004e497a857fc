//! Single values of a JSON request: numbers, names and bytes, as protobuf's JSON mapping reads them.

use api::schema::{Enum, Kind};
use base64::Engine;
use base64::alphabet::{Alphabet, STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde_json::Number;

/// A JSON value that does not fit the field's type.
#[derive(Debug, PartialEq, Eq)]
pub struct InvalidValue;

/// The number as it stands on the wire.
pub type Result = std::result::Result<u64, InvalidValue>;

/// Integers up to this are exact in a double; larger ones may have been rounded.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// Describes the expected value, for error messages.
pub fn expected(kind: Kind) -> &'static str {
    match kind {
        Kind::Bool => "true or false",
        Kind::Int32 => "a 32-bit integer",
        Kind::Int64 => "a 64-bit integer",
        Kind::Uint32 => "an unsigned 32-bit integer",
        Kind::Uint64 => "an unsigned 64-bit integer",
        Kind::String => "text",
        Kind::Bytes => "base64",
        Kind::Enum(_) => "an enum name or number",
        Kind::Message(_) => "an object",
    }
}

/// A JSON number.
///
/// # Errors
/// When it is not whole, out of range, or the field is no number.
pub fn number(kind: Kind, number: &Number) -> Result {
    match (number.as_u64(), number.as_i64(), number.as_f64()) {
        (Some(number), _, _) => unsigned(kind, number),
        (_, Some(number), _) => signed(kind, number),
        (_, _, Some(number)) => whole(kind, number),
        _ => Err(InvalidValue),
    }
}

/// A number that was written with a point or an exponent, such as `1e3`.
///
/// # Errors
/// As [`number`], and when it is too large to be exact.
pub fn whole(kind: Kind, number: f64) -> Result {
    if number.fract() != 0.0 || number.abs() > EXACT_MAX {
        return Err(InvalidValue);
    }
    signed(kind, number as i64)
}

fn unsigned(kind: Kind, number: u64) -> Result {
    let fits = match kind {
        Kind::Int64 => i64::try_from(number).is_ok(),
        Kind::Uint64 => true,
        Kind::Int32 | Kind::Enum(_) => i32::try_from(number).is_ok(),
        Kind::Uint32 => u32::try_from(number).is_ok(),
        _ => false,
    };
    fits.then_some(number).ok_or(InvalidValue)
}

fn signed(kind: Kind, number: i64) -> Result {
    let fits = match kind {
        _ if number >= 0 => return unsigned(kind, number as u64),
        Kind::Int64 => true,
        Kind::Int32 | Kind::Enum(_) => i32::try_from(number).is_ok(),
        _ => false,
    };
    // Negative numbers of any width are extended to 64 bits on the wire.
    fits.then_some(number as u64).ok_or(InvalidValue)
}

/// Text where a number belongs: the number as JSON writes it.
///
/// # Errors
/// As [`number`].
pub fn number_in_text(kind: Kind, text: &str) -> Result {
    // Reject surrounding whitespace, which the parser would skip.
    if text.trim_ascii().len() != text.len() {
        return Err(InvalidValue);
    }
    let parsed: Number = serde_json::from_str(text).map_err(|_| InvalidValue)?;
    number(kind, &parsed)
}

/// The number for an enum name. `None` for an unknown name, which protobuf's JSON mapping ignores like an
/// unknown field.
pub fn named(names: &Enum, name: &str) -> Option<u64> {
    names.number_of(name).map(|number| number as i64 as u64)
}

/// Base64 in the standard or the URL-safe alphabet, with or without padding; line ends within are
/// skipped, as Go does.
///
/// # Errors
/// When it is neither.
pub fn bytes(text: &str) -> std::result::Result<Vec<u8>, InvalidValue> {
    let engine = if text.contains(['-', '_']) { &LENIENT_URL_SAFE } else { &LENIENT_STANDARD };
    if text.contains(['\r', '\n']) {
        return engine.decode(text.replace(['\r', '\n'], "")).map_err(|_| InvalidValue);
    }
    engine.decode(text).map_err(|_| InvalidValue)
}

static LENIENT_STANDARD: GeneralPurpose = lenient(&STANDARD);
static LENIENT_URL_SAFE: GeneralPurpose = lenient(&URL_SAFE);

const fn lenient(alphabet: &Alphabet) -> GeneralPurpose {
    let config = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    GeneralPurpose::new(alphabet, config)
}

#[cfg(test)]
mod tests {
    use api::schema::ETCDSERVERPB_RANGEREQUEST_SORTORDER as SORT_ORDER;

    use super::*;

    #[test]
    fn out_of_range_numbers_are_rejected() {
        let cases: &[(Kind, &str, Option<u64>)] = &[
            (Kind::Int64, "-9223372036854775808", Some(1 << 63)),
            (Kind::Int64, "9223372036854775807", Some(i64::MAX as u64)),
            (Kind::Int64, "9223372036854775808", None),
            (Kind::Uint64, "18446744073709551615", Some(u64::MAX)),
            (Kind::Uint64, "18446744073709551616", None),
            (Kind::Uint64, "-1", None),
            (Kind::Uint32, "4294967295", Some(4_294_967_295)),
            (Kind::Uint32, "4294967296", None),
            (Kind::Int32, "-2147483648", Some(-2_147_483_648i64 as u64)),
            (Kind::Int32, "-2147483649", None),
            (Kind::Int64, "1e3", Some(1000)),
            (Kind::Int64, "1.0", Some(1)),
            (Kind::Int64, "1.5", None),
            (Kind::Int64, "1e30", None),
            (Kind::Bool, "1", None),
        ];
        for (kind, text, expected) in cases {
            assert_eq!(number_in_text(*kind, text).ok(), *expected, "{kind:?} {text}");
        }
    }

    #[test]
    fn quoted_numbers_follow_json_number_syntax() {
        for garbage in ["", " 1", "1 ", "+1", "01", "0x1", "1_0", "one", "NaN", "Infinity", "1,"] {
            assert_eq!(number_in_text(Kind::Int64, garbage), Err(InvalidValue), "{garbage:?}");
        }
    }

    #[test]
    fn enums_have_names_and_numbers() {
        assert_eq!(named(&SORT_ORDER, "DESCEND"), Some(2));
        assert_eq!(number(Kind::Enum(&SORT_ORDER), &77.into()), Ok(77));
        for unknown in ["descend", "2", ""] {
            assert_eq!(named(&SORT_ORDER, unknown), None, "{unknown}");
        }
    }

    #[test]
    fn all_base64_variants_are_accepted() {
        for (text, expected) in [
            ("", &b""[..]),
            ("Zm9v", b"foo"),
            ("+/+/", b"\xfb\xff\xbf"),
            ("-_-_", b"\xfb\xff\xbf"),
            ("Zg==", b"f"),
            ("Zg", b"f"),
            ("Zh==", b"f"),
            ("Zm\n9v\r\n", b"foo"),
        ] {
            assert_eq!(bytes(text).as_deref(), Ok(expected), "{text:?}");
        }
        for garbage in ["Z", "Zm9v!", "Zm9 v", "+-+-", "=", "Zg==Zg=="] {
            assert_eq!(bytes(garbage), Err(InvalidValue), "{garbage:?}");
        }
    }
}
