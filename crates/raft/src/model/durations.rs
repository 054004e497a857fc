//! Durations counted in buckets, for the histograms of a metrics page.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Counts durations in buckets whose upper bounds double. Observing is two relaxed additions, so it
/// may be done on the threads that write and at every heartbeat.
#[derive(Debug)]
pub struct DurationHistogram {
    first: Duration,
    /// One counter per bound, plus one for longer durations.
    counts: Box<[AtomicU64]>,
    sum_ns: AtomicU64,
}

/// What a [`DurationHistogram`] has counted so far.
#[derive(Clone, Debug, PartialEq)]
pub struct DurationCounts {
    /// Each bucket's inclusive upper bound in seconds, and its count (not cumulative). The last bound is infinite.
    pub buckets: Vec<(f64, u64)>,
    /// The sum of all durations, in seconds.
    pub sum_s: f64,
}

impl DurationHistogram {
    /// `bounds` buckets, the first up to `first`, each twice as long as the one before.
    pub fn new(first: Duration, bounds: usize) -> Self {
        let counts = (0..=bounds).map(|_| AtomicU64::new(0)).collect();
        Self { first, counts, sum_ns: AtomicU64::new(0) }
    }

    /// Counts one duration.
    pub fn observe(&self, took: Duration) {
        let mut bound = self.first;
        let mut bucket = 0;
        while took > bound && bucket + 1 < self.counts.len() {
            bound *= 2;
            bucket += 1;
        }
        self.counts[bucket].fetch_add(1, Relaxed);
        // The sum would wrap after 584 years of waiting.
        self.sum_ns.fetch_add(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX), Relaxed);
    }

    /// Reads the counters. A concurrent observation may appear in the buckets but not yet in the sum.
    pub fn counts(&self) -> DurationCounts {
        let finite = self.counts.len() - 1;
        // Use a single division. Adding whole seconds and the fraction turns 1.6384 into 1.6383999999999999, and
        // bounds are compared as text.
        let seconds = |bound: Duration| bound.as_nanos() as f64 / 1e9;
        let bounds = (0..finite).map(|bucket| seconds(self.first * (1 << bucket)));
        let counts = self.counts.iter().map(|count| count.load(Relaxed));
        DurationCounts {
            buckets: bounds.chain([f64::INFINITY]).zip(counts).collect(),
            sum_s: Duration::from_nanos(self.sum_ns.load(Relaxed)).as_secs_f64(),
        }
    }
}

impl DurationCounts {
    /// The total number of observations.
    pub fn count(&self) -> u64 {
        self.buckets.iter().map(|(_, count)| count).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_falls_in_the_first_bucket_that_holds_it() {
        let histogram = DurationHistogram::new(Duration::from_millis(1), 3);
        for us in [0, 1_000, 1_001, 2_000, 4_000, 4_001, 9_000_000] {
            histogram.observe(Duration::from_micros(us));
        }
        let counts = histogram.counts();
        assert_eq!(counts.buckets, [(0.001, 2), (0.002, 2), (0.004, 1), (f64::INFINITY, 2)]);
        assert_eq!((counts.count(), counts.sum_s), (7, 9.012_002));
    }

    #[test]
    fn bucket_bounds_are_round_numbers() {
        let histogram = DurationHistogram::new(Duration::from_micros(100), 16);
        let bounds = histogram.counts().buckets.into_iter().map(|(bound, _)| bound.to_string());
        let expected = [
            "0.0001", "0.0002", "0.0004", "0.0008", "0.0016", "0.0032", "0.0064", "0.0128",
            "0.0256", "0.0512", "0.1024", "0.2048", "0.4096", "0.8192", "1.6384", "3.2768", "inf",
        ];
        assert_eq!(bounds.collect::<Vec<_>>(), expected);
    }
}
