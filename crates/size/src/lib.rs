//! The size parser of the member and `quoratectl`. It accepts the units of Kubernetes (`500M`, `2Gi`) and those with a
//! `B` (`1.5GB`, `2 GiB`), in either case. A unit with `i` is a power of 1024, and one without is a power of 1000.

const PREFIXES: [&str; 5] = ["", "k", "m", "g", "t"];

/// More digits after the point cannot change a number of terabytes by a byte.
const FRACTION_DIGITS_MAX: usize = 13;

/// Bytes, rounded down; `None` if the text is no size, is a fraction without a unit, or exceeds 64 bits.
pub fn parse(text: &str) -> Option<u64> {
    let text = text.trim();
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let factor = factor(&unit.trim_start().to_ascii_lowercase())?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if fraction.len() > FRACTION_DIGITS_MAX || factor == 1 && !fraction.is_empty() {
        return None;
    }
    let digits: u128 = [whole, fraction].concat().parse().ok()?;
    (digits.checked_mul(factor)? / 10_u128.pow(fraction.len() as u32)).try_into().ok()
}

/// As [`parse`], as the value parser of a flag.
///
/// # Errors
/// What was expected.
pub fn of_flag(text: &str) -> Result<u64, &'static str> {
    parse(text).ok_or("expected a size, such as 500MB, 1.5G or 2Gi")
}

fn factor(unit: &str) -> Option<u128> {
    let unit = unit.strip_suffix('b').unwrap_or(unit);
    let (prefix, base) = match unit.strip_suffix('i') {
        Some("") => return None,
        Some(prefix) => (prefix, 1024_u128),
        None => (unit, 1000),
    };
    Some(base.pow(PREFIXES.iter().position(|known| *known == prefix)? as u32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_people_type_them() {
        for (text, bytes) in [
            ("0", 0),
            ("7B", 7),
            ("20 kB", 20_000),
            ("500M", 500_000_000),
            ("500Mi", 500 << 20),
            ("2gib", 2 << 30),
            ("1.5GB", 1_500_000_000),
            (".5Gi", 1 << 29),
            ("18446744073709551615", u64::MAX),
        ] {
            assert_eq!(parse(text), Some(bytes), "{text}");
        }
    }

    #[test]
    fn other_texts_are_no_sizes() {
        for text in
            ["", "MB", ".G", "-1", "+1", "1.5", "1,5GB", "1.2.3G", "1i", "1é", "1e9", "99999999TiB"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
