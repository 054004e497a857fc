//! The value of `--since`.

use chrono::{DateTime, NaiveDate, NaiveTime, TimeDelta, Utc};

/// Reads a duration before `now`, an RFC 3339 time, or a date, which begins at midnight UTC.
///
/// # Errors
/// What was expected.
pub fn parse(text: &str, now: DateTime<Utc>) -> Result<DateTime<Utc>, String> {
    let ago = duration::parse(text).filter(|ago_ns| *ago_ns >= 0).map(TimeDelta::nanoseconds);
    ago.and_then(|ago| now.checked_sub_signed(ago))
        .or_else(|| Some(DateTime::parse_from_rfc3339(text).ok()?.to_utc()))
        .or_else(|| Some(text.parse::<NaiveDate>().ok()?.and_time(NaiveTime::MIN).and_utc()))
        .ok_or_else(|| {
            "expected a duration such as 90m or 2d, a time such as 2026-01-02T03:04:05Z, or a date"
                .to_owned()
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_time_and_date_are_accepted() {
        let now = "2026-01-02T01:30:00Z".parse().unwrap();
        for text in ["90m", "2026-01-02T00:00:00Z", "2026-01-02T02:00:00+02:00", "2026-01-02"] {
            assert_eq!(
                parse(text, now).unwrap().to_rfc3339(),
                "2026-01-02T00:00:00+00:00",
                "{text}"
            );
        }
        for text in ["", "90", "-1h", "yesterday", "2026-01-02T00:00:00"] {
            assert!(parse(text, now).is_err(), "{text}");
        }
    }
}
