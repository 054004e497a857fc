//! Latencies, counted finely enough to tell a median of microseconds.
//!
//! The buckets subdivide those that etcd exports, so one count per request serves both purposes.

use std::time::Duration;

use super::histogram::Histogram;

/// Upper bound of the first of etcd's buckets for requests and syncs; the last one ends at 8.2 s.
const FIRST_NS: u64 = 1_000_000;
const BOUNDS: usize = 14;

/// Buckets from one doubling to the next: a quantile is off by less than an eighth.
const PARTS: usize = 4;

/// Doublings below [`FIRST_NS`]: the finest bucket ends at 16 us.
const FINER: usize = 6;

/// The number of buckets, including one for all values above the highest bound.
const BUCKETS: usize = (FINER + BOUNDS - 1) * PARTS + 2;

/// Upper bound of a bucket, nanoseconds.
const fn bound_ns(bucket: usize) -> u64 {
    let (doublings, part) = (bucket / PARTS, bucket % PARTS);
    ((FIRST_NS >> FINER) << doublings) * (PARTS + part) as u64 / PARTS as u64
}

/// A histogram that exports etcd's buckets and counts in these.
pub fn histogram() -> Histogram {
    Histogram::fine_seconds((0..BUCKETS - 1).map(bound_ns).collect(), FINER * PARTS, PARTS)
}

/// Counts per latency bucket, since startup or for an interval.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatencyCounts([u64; BUCKETS]);

impl Default for LatencyCounts {
    fn default() -> Self {
        Self([0; BUCKETS])
    }
}

impl LatencyCounts {
    /// Of several histograms together, each made by [`histogram`].
    pub fn of<'a>(histograms: impl IntoIterator<Item = &'a Histogram>) -> Self {
        let mut sum = Self::default();
        for histogram in histograms {
            let counts = sum.0.iter_mut().zip(histogram.by_bucket());
            counts.for_each(|(sum, count)| *sum += count);
        }
        sum
    }

    /// The counts added since the `earlier` reading of the same histograms.
    pub fn since(&self, earlier: &Self) -> Self {
        Self(std::array::from_fn(|bucket| self.0[bucket].saturating_sub(earlier.0[bucket])))
    }

    /// The total count.
    pub fn total(&self) -> u64 {
        self.0.iter().sum()
    }

    /// The latency at quantile `share`, interpolated within its bucket; zero without data. Latencies above
    /// the last bound count as that bound.
    pub fn quantile(&self, share: f64) -> Duration {
        let rank = self.total() as f64 * share;
        let mut below = 0.0;
        for (bucket, count) in self.0.iter().enumerate().filter(|(_, count)| **count > 0) {
            let count = *count as f64;
            if below + count >= rank {
                let from = bucket.checked_sub(1).map_or(0, bound_ns) as f64;
                let to = bound_ns(bucket.min(BUCKETS - 2)) as f64;
                let within = (rank - below) / count;
                return Duration::from_nanos((from + (to - from) * within) as u64);
            }
            below += count;
        }
        Duration::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(took: impl IntoIterator<Item = Duration>) -> LatencyCounts {
        let histogram = histogram();
        took.into_iter().for_each(|took| histogram.took(took));
        LatencyCounts::of([&histogram])
    }

    #[test]
    fn quantiles_are_off_by_less_than_a_bucket() {
        let all = counts((1..=1000).map(|at| Duration::from_micros(at * 10)));
        for (share, expected_us) in [(0.1, 1000.0), (0.5, 5000.0), (0.99, 9900.0), (1.0, 10_000.0)]
        {
            let found_us = all.quantile(share).as_secs_f64() * 1e6;
            let off = (found_us / expected_us - 1.0).abs();
            assert!(off < 0.125, "{share}: {found_us} us, not {expected_us}");
        }
        assert_eq!(all.total(), 1000);
    }

    #[test]
    fn out_of_range_values_go_to_the_first_and_last_buckets() {
        assert_eq!(counts([]).quantile(0.5), Duration::ZERO);
        assert!(counts([Duration::from_nanos(1)]).quantile(0.99) < Duration::from_micros(16));
        assert_eq!(counts([Duration::from_secs(60)]).quantile(0.5).as_millis(), 8192);
    }

    #[test]
    fn difference_of_counts_covers_only_the_interval() {
        let ms = |ms: &[u64]| counts(ms.iter().copied().map(Duration::from_millis));
        assert_eq!(ms(&[1, 9, 9]).since(&ms(&[1])), ms(&[9, 9]));
    }
}
