//! Nonsensical numeric values that etcd accepts. They are harmless, so they do not prevent a start here
//! either: each is replaced by a sensible value, or causes a warning that explains its effect.

use std::ops::RangeInclusive;

use super::error::ConfigError;
use super::flags;
use super::settings::Settings;
use super::value::Value;

/// How to handle a flag value that falls in one of the ranges listed below.
enum Substitute {
    /// Use this value instead: etcd's own substitute, where it has one.
    Use(&'static str),
    /// Keep the value, and warn with this text.
    Warn(&'static str),
}

use Substitute::{Use, Warn};

/// Flag, range of values, and action. Durations are in nanoseconds.
const RULES: [(&str, RangeInclusive<u64>, Substitute); 14] = [
    ("snapshot-count", 0..=0, Use("100000")),
    ("max-concurrent-streams", 0..=0, Use("4294967295")),
    ("compaction-batch-limit", 0..=0, Use("1000")),
    ("compaction-batch-limit", 1_000_001..=u64::MAX, Use("1000000")),
    ("bcrypt-cost", 0..=3, Use("10")),
    ("bcrypt-cost", 32..=u64::MAX, Use("10")),
    ("self-signed-cert-validity", 0..=0, Use("1")),
    // X.509 has four digits for a year.
    ("self-signed-cert-validity", 1001..=u64::MAX, Use("1000")),
    ("watch-progress-notify-interval", 0..=0, Use("10m")),
    ("watch-progress-notify-interval", 1..=99_999_999, Use("100ms")),
    ("downgrade-check-time", 0..=0, Use("5s")),
    ("max-request-bytes", (1 << 30) + 1..=u64::MAX, Use("1073741824")),
    (
        "max-request-bytes",
        0..=0,
        Warn("rejects every write; omit the setting to use the default, 1572864"),
    ),
    (
        "max-txn-ops",
        0..=0,
        Warn("rejects every non-empty transaction; omit the setting to use the default, 128"),
    ),
];

/// Applies the rules to settings whose earlier names are resolved.
///
/// # Errors
/// When a value is malformed.
pub(super) fn apply(settings: &mut Settings) -> Result<(), ConfigError> {
    for (name, numbers, substitute) in &RULES {
        let Some(flag) = flags::find(name).filter(|flag| settings.is_given(flag.name)) else {
            continue;
        };
        let number = match settings.value(flag)? {
            Value::Integer(number) => u64::try_from(number).ok(),
            Value::Duration(nanoseconds) => Some(nanoseconds),
            _ => None,
        };
        if !number.is_some_and(|number| numbers.contains(&number)) {
            continue;
        }
        let (place, text) = (settings.place(name), settings.text(name).unwrap_or_default());
        let warning = match substitute {
            Use(other) => format!("{place}: {text} is out of range, using {other}"),
            Warn(effect) => format!("{place}: {text} {effect}"),
        };
        settings.warnings.push(warning);
        if let Use(other) = substitute {
            settings.replace(name, other);
        }
    }
    Ok(())
}
