//! Prints a time span in its largest unit.

/// Units of time with their seconds, the longest first.
const UNITS: [(i64, &str); 4] = [(86_400, "day"), (3600, "hour"), (60, "minute"), (1, "second")];

/// A time in its largest unit, rounded down: `3 days`. A negative time counts as zero.
pub fn span(seconds: i64) -> String {
    let unit = UNITS.iter().find(|(length, _)| seconds >= *length);
    let (length, name) = unit.copied().unwrap_or((1, "second"));
    let count = seconds.max(0) / length;
    format!("{count} {name}{}", if count == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn span_has_the_largest_unit_and_is_never_negative() {
        let spans = [-5, 0, 1, 59, 60, 7200, 86_400, 30 * 86_400].map(span);
        let expected = "0 seconds,0 seconds,1 second,59 seconds,1 minute,2 hours,1 day,30 days";
        assert_eq!(spans.join(","), expected);
    }
}
