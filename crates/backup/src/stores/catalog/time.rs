//! The spellings of `--time`.

use chrono::DateTime;

/// With or without seconds; `%#z` takes `Z`, `+01`, `+0100` and `+01:00`. The last is the form in backup names.
const FORMATS: [&str; 3] = ["%Y-%m-%dT%H:%M:%S%.f%#z", "%Y-%m-%dT%H:%M%#z", "%Y%m%dT%H%M%S%.f%#z"];

/// Digits of the Unix seconds in the name of an archived data directory.
const UNIX_DIGITS: usize = 10;

/// Parses a time to Unix milliseconds. A zone is required: guessing one would restore the wrong hour's data.
pub fn parse_ms(text: &str) -> Result<i64, &'static str> {
    let text = text.trim().to_ascii_uppercase();
    if text.len() == UNIX_DIGITS
        && let Ok(seconds) = text.parse::<u32>()
    {
        return Ok(i64::from(seconds) * 1000);
    }
    let named = text.strip_suffix("UTC").or_else(|| text.strip_suffix("GMT"));
    // Go prints both an offset and a name: `+0000 UTC`.
    let named = named.map(|rest| format!("{}Z", rest.trim_end().trim_end_matches("+0000")));
    let text = named.unwrap_or(text);
    let separated = if text.contains('T') { text } else { text.replacen(' ', "T", 1) };
    let text = separated.replace(' ', "");
    let time = FORMATS.iter().find_map(|format| DateTime::parse_from_str(&text, format).ok());
    time.map(|time| time.timestamp_millis()).ok_or(
        "expected a time with its zone, such as 2026-01-31T12:00:00Z or '2026-01-31 13:00 +0100'",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_names_its_zone() {
        for text in [
            "2026-01-31T12:00:00Z",
            "2026-01-31t12:00:00z",
            "2026-01-31T13:00:00+01:00",
            "2026-01-31T13:00:00+0100",
            "2026-01-31 06:30:00 -0530",
            "2026-01-31 13:00+01",
            "2026-01-31 12:00:00 UTC",
            "2026-01-31T12:00:00UTC",
            "2026-01-31 12:00:00 +0000 UTC",
            "20260131T120000.000Z",
            "20260131T120000Z",
            " 1769860800\r\n",
        ] {
            assert_eq!(parse_ms(text), Ok(1_769_860_800_000), "{text}");
        }
        assert_eq!(parse_ms("20260131T120000.123Z"), Ok(1_769_860_800_123));
        for text in [
            "2026-01-31T12:00:00",
            "2026-01-31 12:00 CET",
            "2026-01-31 12:00 +0100 UTC",
            "20260131",
            "",
        ] {
            assert!(parse_ms(text).is_err(), "{text}");
        }
    }
}
