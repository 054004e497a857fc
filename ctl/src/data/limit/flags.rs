//! The target and the values of a limit on the command line.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use api::limits::{LimitTarget, LimitValues};
use clap::Args;
use client::limits::TargetName;

use crate::flags::{switch, wrong};
use crate::model::failure::Failure;

/// The flag value that removes one value of a limit.
const UNLIMITED: &str = "none";

const SIZE_UNITS: [(&str, u64); 10] = [
    ("", 1),
    ("B", 1),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
];

// Positional, because --user is the global flag for the login.
#[derive(Args, Debug)]
pub struct TargetArgs {
    /// What to limit
    #[arg(value_parser = ["prefix", "user", "address"])]
    kind: String,
    /// The key prefix, the user name or the client's IP address
    name: OsString,
}

#[derive(Args, Debug)]
pub struct ValueFlags {
    /// For a prefix: the size of its live keys and values, such as 500MB or 2GiB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    bytes: Option<Amount>,
    /// For a prefix: the number of its live keys
    #[arg(long, value_name = "N", value_parser = count)]
    keys: Option<Amount>,
    /// For a user or address: the request rate on each member
    #[arg(long, value_name = "N", value_parser = count)]
    calls_per_second: Option<Amount>,
    /// For a user or address: the traffic on each member, such as 10MB
    #[arg(long, value_name = "SIZE", value_parser = size)]
    bytes_per_second: Option<Amount>,
    /// For a user or address: the open watches on each member
    #[arg(long, value_name = "N", value_parser = count)]
    watches: Option<Amount>,
    /// For a user or address: the live leases granted through each member
    #[arg(long, value_name = "N", value_parser = count)]
    leases: Option<Amount>,
    /// Only count the requests above the limit; --report-only=false enforces the limit
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", value_parser = switch)]
    report_only: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Amount {
    Unlimited,
    AtMost(u64),
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum AmountError {
    #[error("expected a whole number, or none")]
    Count,
    #[error("expected a whole number with an optional unit, such as 500MB or 2GiB, or none")]
    Size,
}

impl TargetArgs {
    /// The target, with an address in its canonical form.
    pub fn target(self) -> Result<LimitTarget, Failure> {
        let name = TargetName { kind: self.kind, name: self.name.into_vec() };
        name.parse().map_err(|error| wrong(error.to_string()))
    }
}

impl ValueFlags {
    /// `current` with the values that were given replaced.
    pub fn applied_to(&self, current: LimitValues) -> LimitValues {
        let merged = |given: Option<Amount>, current: Option<u64>| match given {
            None => current,
            Some(Amount::Unlimited) => None,
            Some(Amount::AtMost(number)) => Some(number),
        };
        LimitValues {
            bytes: merged(self.bytes, current.bytes),
            keys: merged(self.keys, current.keys),
            calls_per_s: merged(self.calls_per_second, current.calls_per_s),
            bytes_per_s: merged(self.bytes_per_second, current.bytes_per_s),
            watches: merged(self.watches, current.watches),
            leases: merged(self.leases, current.leases),
            report_only: self.report_only.unwrap_or(current.report_only),
        }
    }
}

fn count(text: &str) -> Result<Amount, AmountError> {
    if text == UNLIMITED {
        return Ok(Amount::Unlimited);
    }
    text.parse().map(Amount::AtMost).map_err(|_| AmountError::Count)
}

fn size(text: &str) -> Result<Amount, AmountError> {
    if text == UNLIMITED {
        return Ok(Amount::Unlimited);
    }
    let (digits, unit) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let number: u64 = digits.parse().map_err(|_| AmountError::Size)?;
    let known = SIZE_UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim_start()));
    let (_, factor) = known.ok_or(AmountError::Size)?;
    number.checked_mul(*factor).map(Amount::AtMost).ok_or(AmountError::Size)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_take_decimal_and_binary_units() {
        for (text, bytes) in [("0", 0), ("7B", 7), ("20 kB", 20_000), ("2gib", 2 << 30)] {
            assert_eq!(size(text), Ok(Amount::AtMost(bytes)), "{text}");
        }
        assert_eq!(size("none"), Ok(Amount::Unlimited));
    }

    #[test]
    fn invalid_amounts_are_rejected() {
        for text in ["", "MB", "-1", "1.5GB", "1M", "1é", "99999999999TiB"] {
            assert_eq!(size(text), Err(AmountError::Size), "{text}");
            assert_eq!(count(text), Err(AmountError::Count), "{text}");
        }
    }
}
