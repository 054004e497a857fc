//! Numbers of the v2 API that must not be mixed up.

use std::fmt;

/// The database stores an index as a signed number, and later writes need indexes too.
const SKIPPED_INDEX_MAX: u64 = i64::MAX.cast_unsigned() / 2;

/// Rises by one with each successful write, and jumps in a recovery or restore; 0 before the first write.
/// Clients see it as `X-Etcd-Index`, with 1 for 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Index(pub u64);

impl Index {
    /// The index of the next write.
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The first index of a restored or recovered cluster that skips `revisions` v3 revisions. It skips as many v2
    /// indexes, because clients may have seen the indexes of lost writes.
    ///
    /// `None` if the index stays. That includes a tree that was never written: its first event would raise the
    /// database's format, which releases without the v2 API cannot read.
    pub fn after_skipping(self, revisions: u64) -> Option<Self> {
        let raised = Self(self.0.saturating_add(revisions).min(SKIPPED_INDEX_MAX));
        (self > Self(0) && raised > self).then_some(raised)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// A time in nanoseconds since the Unix epoch, from the clock of the member that proposes the write or serves the read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UnixNanos(pub i64);

const SECOND_NS: i64 = 1_000_000_000;

impl UnixNanos {
    /// This time plus `seconds`; `None` on overflow (past the year 2262), meaning "never".
    pub fn after_s(self, seconds: u64) -> Option<Self> {
        let ns = i64::try_from(seconds).ok()?.checked_mul(SECOND_NS)?;
        self.0.checked_add(ns).map(Self)
    }

    /// Seconds from `now` until this time, rounded up as in etcd. Zero or negative for a past time.
    pub fn seconds_from(self, now: Self) -> i64 {
        let left = self.0.saturating_sub(now.0);
        left / SECOND_NS + i64::from(left % SECOND_NS > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remaining_ttl_rounds_up_to_whole_seconds() {
        let now = UnixNanos(5);
        let left = |ns| UnixNanos(5 + ns).seconds_from(now);
        let cases = [0, 1, SECOND_NS, SECOND_NS + 1, -1, -SECOND_NS, -SECOND_NS - 1].map(left);
        assert_eq!(cases, [0, 1, 1, 2, 0, -1, -1]);
    }

    #[test]
    fn overflowing_ttl_never_expires() {
        let now = UnixNanos(1_797_859_762 * SECOND_NS);
        assert_eq!(now.after_s(0), Some(now));
        assert!(now.after_s(7_000_000_000).is_some());
        for seconds in [8_000_000_000, 10_000_000_000, u64::MAX] {
            assert_eq!(now.after_s(seconds), None);
        }
    }
}
