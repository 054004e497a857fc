//! The prefixes that the advice names for an exceeded quota or a shortened history.

use std::time::Duration;

use host::Instant;
pub use json_types::status::PrefixSize;
use parking_lot::Mutex;

/// How long the result of a scan is reused, so that polling the status does not scan all keys each time.
const AGE_MAX: Duration = Duration::from_secs(30);

/// The result of a scan; empty if the scan took too long.
#[derive(Clone, Debug, Default)]
pub struct NamedPrefixes {
    /// The three largest prefixes, largest first.
    pub largest: Vec<PrefixSize>,
    /// The prefix with the most history, and the size of that history.
    pub most_history: Option<PrefixSize>,
}

/// The result of the last scan.
#[derive(Default)]
pub struct LargestPrefixes(Mutex<Option<(Instant, NamedPrefixes)>>);

impl LargestPrefixes {
    /// `None` if there is no result from the last 30 seconds.
    pub fn recent(&self) -> Option<NamedPrefixes> {
        self.0.lock().clone().filter(|(at, _)| at.elapsed() <= AGE_MAX).map(|(_, found)| found)
    }

    /// Replaces the result.
    pub fn set(&self, prefixes: NamedPrefixes) {
        *self.0.lock() = Some((Instant::now(), prefixes));
    }
}
