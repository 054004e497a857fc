//! Human-readable formatting of times and sizes.

use std::fmt::{self, Display};

use chrono::{DateTime, Utc};
pub use duration::span;

/// Units of bytes, each 1024 of the one before.
const SIZES: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];

/// A number of bytes: `1.5 GiB`.
pub fn size(bytes: u64) -> String {
    let (mut number, mut unit) = (bytes as f64, 0);
    while number >= 1024.0 && unit + 1 < SIZES.len() {
        (number, unit) = (number / 1024.0, unit + 1);
    }
    format!("{} {}", Short(number), SIZES[unit])
}

/// Formats a latency given in microseconds: `410 µs`, `2.3 ms`.
pub fn latency(us: u32) -> String {
    match us {
        0..1000 => format!("{us} µs"),
        1000..1_000_000 => format!("{} ms", Short(f64::from(us) / 1e3)),
        _ => format!("{} s", Short(f64::from(us) / 1e6)),
    }
}

/// Formats a rate given in events per second.
pub fn rate(each_s: f64) -> String {
    if each_s < 1.0 {
        "Less than 1 per second".to_owned()
    } else {
        format!("{each_s:.0} per second")
    }
}

/// A day: `2027-01-15`.
pub fn day(seconds: i64) -> String {
    at(seconds).date_naive().to_string()
}

/// A moment: `2027-01-15 08:00:00 UTC`.
pub fn moment(seconds: i64) -> String {
    at(seconds).to_string()
}

fn at(seconds: i64) -> DateTime<Utc> {
    DateTime::from_timestamp(seconds, 0).unwrap_or_default()
}

/// Displays a number with one decimal if it is below 10 and not whole.
struct Short(f64);

impl Display for Short {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tenths = (self.0 * 10.0).round();
        let is_whole = self.0 >= 10.0 || tenths % 10.0 == 0.0;
        if is_whole { write!(f, "{:.0}", self.0) } else { write!(f, "{:.1}", tenths / 10.0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_latencies_rates_and_durations_are_rounded() {
        let sizes = [0, 1023, 1024, 1536, 2 << 30, u64::MAX].map(size);
        assert_eq!(sizes, ["0 B", "1023 B", "1 KiB", "1.5 KiB", "2 GiB", "16777216 TiB"]);
        let latencies = [0, 410, 1000, 2340, 23_400, 1_000_000, 8_192_000].map(latency);
        assert_eq!(latencies, ["0 µs", "410 µs", "1 ms", "2.3 ms", "23 ms", "1 s", "8.2 s"]);
        assert_eq!(
            [0.99, 1.0, 12.4].map(rate),
            ["Less than 1 per second", "1 per second", "12 per second"]
        );
    }

    #[test]
    fn times_are_formatted_in_utc() {
        assert_eq!(moment(951_782_405), "2000-02-29 00:00:05 UTC");
        assert_eq!(day(1_735_689_600), "2025-01-01");
        assert_eq!(day(i64::MAX), "1970-01-01", "an out-of-range expiry must not break the page");
    }
}
