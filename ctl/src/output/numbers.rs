//! Sizes and times as etcdctl writes them.

use std::time::Duration;

pub use backup::size;

/// A time as Go writes it: `1.5s`, `11.974344ms`, `970.417µs`.
pub fn duration(time: Duration) -> String {
    let nanoseconds = time.as_nanos();
    let (unit, name) = match nanoseconds {
        0 => return "0s".to_owned(),
        1..1_000 => (1, "ns"),
        1_000..1_000_000 => (1_000, "µs"),
        1_000_000..1_000_000_000 => (1_000_000, "ms"),
        _ => return seconds(time),
    };
    format!("{}{name}", decimal(nanoseconds, unit))
}

/// The time until a certificate expires, for a table: `3 days`, or `expired`.
pub fn time_left(expiry_s: i64, now_s: i64) -> String {
    if expiry_s < now_s {
        "expired".to_owned()
    } else {
        ::duration::span(expiry_s.saturating_sub(now_s))
    }
}

fn seconds(time: Duration) -> String {
    let whole = time.as_secs();
    let (hours, minutes) = (whole / 3600, whole / 60 % 60);
    let rest = time - Duration::from_secs(hours * 3600 + minutes * 60);
    let rest = format!("{}s", decimal(rest.as_nanos(), 1_000_000_000));
    match (hours, minutes) {
        (0, 0) => rest,
        (0, _) => format!("{minutes}m{rest}"),
        _ => format!("{hours}h{minutes}m{rest}"),
    }
}

/// Formats `value / unit` without trailing zeros.
fn decimal(value: u128, unit: u128) -> String {
    let digits = unit.ilog10() as usize;
    let text = format!("{}.{:0digits$}", value / unit, value % unit);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_two_significant_digits() {
        let sizes = [(9, "9 B"), (999, "999 B"), (20_480, "20 kB"), (1_100_000, "1.1 MB")];
        for (bytes, expected) in sizes {
            assert_eq!(size(bytes), expected);
        }
    }

    #[test]
    fn time_left_is_neither_negative_nor_zero_days() {
        let left = [-1, 7200, 86_400].map(|expiry_s| time_left(expiry_s, 0));
        assert_eq!(left, ["expired", "2 hours", "1 day"]);
    }

    #[test]
    fn durations_use_the_largest_unit() {
        let times = [
            (0, "0s"),
            (7, "7ns"),
            (970_417, "970.417µs"),
            (11_974_344, "11.974344ms"),
            (1_500_000_000, "1.5s"),
            (10_000_000_000, "10s"),
            (3_690_000_000_000, "1h1m30s"),
        ];
        for (nanoseconds, expected) in times {
            assert_eq!(duration(Duration::from_nanos(nanoseconds)), expected);
        }
    }
}
