//! The duration parser of the member, `quoratectl` and the charm. It accepts what Go accepts (`300ms`, `1.5h`, `2h45m`,
//! a bare `0`), and days of 24 hours (`2d`). [`span`] prints a time for people.

mod span;

pub use span::span;

const UNITS: [(&str, f64); 9] = [
    ("ns", 1.0),
    ("us", 1e3),
    ("\u{b5}s", 1e3),
    ("\u{3bc}s", 1e3),
    ("ms", 1e6),
    ("s", 1e9),
    ("m", 60e9),
    ("h", 3600e9),
    ("d", 86_400e9),
];

/// Nanoseconds; `None` when the text is not a duration or beyond what 64 bits hold (292 years).
pub fn parse(text: &str) -> Option<i64> {
    let (negative, mut rest) = match text.as_bytes().first()? {
        b'-' => (true, &text[1..]),
        b'+' => (false, &text[1..]),
        _ => (false, text),
    };
    if rest == "0" {
        return Some(0);
    }
    if rest.is_empty() {
        return None;
    }
    let mut total = 0i64;
    while !rest.is_empty() {
        let (nanoseconds, after) = part(rest)?;
        total = total.checked_add(nanoseconds)?;
        rest = after;
    }
    Some(if negative { -total } else { total })
}

/// One number with its unit, and what follows.
fn part(text: &str) -> Option<(i64, &str)> {
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '.')?;
    let (number, rest) = text.split_at(digits);
    let letters = rest.find(|c: char| c.is_ascii_digit() || c == '.').unwrap_or(rest.len());
    let (unit, rest) = rest.split_at(letters);
    let (_, scale) = UNITS.iter().find(|(name, _)| *name == unit)?;
    Some((scaled(number, *scale)?, rest))
}

/// Whole part in integers, so that no nanosecond is lost to rounding; only the fraction floats.
fn scaled(number: &str, scale: f64) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let has_no_digits = whole.is_empty() && fraction.is_empty();
    if has_no_digits || fraction.contains('.') {
        return None;
    }
    let whole: i64 = if whole.is_empty() { 0 } else { whole.parse().ok()? };
    let fraction: f64 = format!("0.{fraction}0").parse().ok()?;
    whole.checked_mul(scale as i64)?.checked_add((fraction * scale) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_the_durations_that_go_accepts() {
        let cases = [
            ("0", 0),
            ("0s", 0),
            ("1ns", 1),
            ("5us", 5_000),
            ("5\u{b5}s", 5_000),
            ("100ms", 100_000_000),
            ("1.5s", 1_500_000_000),
            (".5s", 500_000_000),
            ("1.s", 1_000_000_000),
            ("1h30m", 5_400_000_000_000),
            ("-2m", -120_000_000_000),
            ("+1s", 1_000_000_000),
            ("2540400h10m10s", 9_145_440_610_000_000_000),
        ];
        for (text, nanoseconds) in cases {
            assert_eq!(parse(text), Some(nanoseconds), "{text}");
        }
    }

    #[test]
    fn a_day_has_24_hours() {
        assert_eq!(parse("2d"), Some(172_800_000_000_000));
        assert_eq!(parse("1d12h"), parse("36h"));
    }

    #[test]
    fn rejects_malformed_and_overflowing_durations() {
        for text in ["", "5", "s", ".s", "1..5s", "5 s", "5x", "-", "1h5", "9999999999h", "1w", "é"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
