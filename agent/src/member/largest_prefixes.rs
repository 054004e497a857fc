//! The prefixes that the advice for an exceeded quota names.

use std::fmt;
use std::time::Duration;

use host::Instant;
use parking_lot::Mutex;
use serde::Serialize;

/// How long the result of a scan is reused, so that polling the status does not scan all keys each time.
const AGE_MAX: Duration = Duration::from_secs(30);

/// A prefix and the bytes that it counts towards the quota.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PrefixSize {
    /// Escaped for terminals.
    pub prefix: String,
    /// The prefix is a directory of the v2 API.
    pub is_v2: bool,
    /// Live and history bytes, without those of the listed prefixes below this one.
    pub bytes: u64,
}

/// The result of the last scan.
#[derive(Default)]
pub struct LargestPrefixes(Mutex<Option<(Instant, Vec<PrefixSize>)>>);

impl LargestPrefixes {
    /// `None` if there is no result from the last 30 seconds.
    pub fn recent(&self) -> Option<Vec<PrefixSize>> {
        self.0.lock().clone().filter(|(at, _)| at.elapsed() <= AGE_MAX).map(|(_, found)| found)
    }

    /// Replaces the result.
    pub fn set(&self, prefixes: Vec<PrefixSize>) {
        *self.0.lock() = Some((Instant::now(), prefixes));
    }
}

impl fmt::Display for PrefixSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let api = if self.is_v2 { "v2, " } else { "" };
        write!(f, "{} ({api}{} bytes)", self.prefix, self.bytes)
    }
}
