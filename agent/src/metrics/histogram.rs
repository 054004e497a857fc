//! A histogram that is kept with relaxed atomics and encoded at the scrape.
//!
//! Unlike [`raft::DurationHistogram`], which only counts durations in doubling buckets, this histogram has the units,
//! irregular bounds and Prometheus encoding that the metrics page needs.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use prometheus_client::encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use raft::DurationCounts;

/// Counts whole numbers of a small unit, exported in a larger one.
#[derive(Debug)]
pub struct Histogram {
    /// Upper bounds, included, ascending.
    bounds: Box<[u64]>,
    /// Which of the bounds are exported.
    exported: Exported,
    /// One per bound, then one for everything above.
    counts: Box<[AtomicU64]>,
    sum: AtomicU64,
    /// Units in one of the exported unit.
    per_exported: f64,
}

/// The exported bounds: every `step`th one starting at `first`, including the last.
#[derive(Clone, Copy, Debug)]
struct Exported {
    first: usize,
    step: usize,
}

const ALL: Exported = Exported { first: 0, step: 1 };

/// Nanoseconds in a second.
const NANOSECONDS: u32 = 1_000_000_000;

impl Histogram {
    /// Creates a histogram with the given upper bounds.
    fn new(bounds: Vec<u64>, exported: Exported, per_exported: u32) -> Self {
        let counts = (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect();
        let per_exported = f64::from(per_exported);
        Self { bounds: bounds.into(), exported, counts, sum: AtomicU64::new(0), per_exported }
    }

    /// `count` bounds, each twice the one before: what etcd uses nearly everywhere.
    fn doubling(first: u64, count: u32, per_exported: u32) -> Self {
        Self::new((0..count).map(|at| first << at).collect(), ALL, per_exported)
    }

    /// Durations, exported in seconds.
    pub fn seconds(first: Duration, count: u32) -> Self {
        Self::doubling(nanoseconds(first), count, NANOSECONDS)
    }

    /// Durations, exported in seconds, with bounds that follow no rule.
    pub fn seconds_up_to(bounds: &[Duration]) -> Self {
        Self::new(bounds.iter().map(|bound| nanoseconds(*bound)).collect(), ALL, NANOSECONDS)
    }

    /// A duration histogram with finer buckets than it exports. `bounds` are in nanoseconds; every `step`th
    /// bound from `first` on is exported, in seconds.
    pub fn fine_seconds(bounds: Vec<u64>, first: usize, step: usize) -> Self {
        assert!((bounds.len() - 1 - first).is_multiple_of(step), "the last bound is exported");
        Self::new(bounds, Exported { first, step }, NANOSECONDS)
    }

    /// Durations, exported in milliseconds.
    pub fn milliseconds(first: Duration, count: u32) -> Self {
        Self::doubling(nanoseconds(first), count, NANOSECONDS / 1000)
    }

    /// Whole numbers, exported as they are.
    pub fn numbers(first: u64, count: u32) -> Self {
        Self::doubling(first, count, 1)
    }

    /// Counts a duration.
    pub fn took(&self, duration: Duration) {
        self.observe(nanoseconds(duration));
    }

    /// Counts a number.
    pub fn observe(&self, number: u64) {
        let bucket = self.bounds.partition_point(|bound| *bound < number);
        self.counts[bucket].fetch_add(1, Relaxed);
        // A sum of nanoseconds wraps only after 584 years of accumulated time.
        self.sum.fetch_add(number, Relaxed);
    }

    /// A snapshot of the counts. A concurrent observation may be in the buckets but not yet in the sum.
    fn counts(&self) -> DurationCounts {
        let Exported { first, step } = self.exported;
        let bounds = self.bounds.iter().skip(first).step_by(step);
        let bounds = bounds.map(|bound| *bound as f64 / self.per_exported);
        let (lowest, others) = self.counts.split_at(first + 1);
        let counts = std::iter::once(lowest).chain(others.chunks(step));
        let counts = counts.map(|finer| finer.iter().map(|count| count.load(Relaxed)).sum());
        DurationCounts {
            buckets: bounds.chain([f64::INFINITY]).zip(counts).collect(),
            sum_s: self.sum.load(Relaxed) as f64 / self.per_exported,
        }
    }

    /// The count of every bucket, including those not exported separately. The last is for values above all
    /// bounds.
    pub fn by_bucket(&self) -> impl Iterator<Item = u64> + '_ {
        self.counts.iter().map(|count| count.load(Relaxed))
    }

    /// Whether nothing has been counted yet.
    pub fn is_empty(&self) -> bool {
        self.counts.iter().all(|count| count.load(Relaxed) == 0)
    }

    /// Writes the samples.
    pub fn encode(&self, metric: MetricEncoder<'_>) -> fmt::Result {
        encode(metric, &self.counts())
    }

    /// Writes the samples with their description.
    pub fn describe(
        &self,
        encoder: &mut DescriptorEncoder<'_>,
        name: &str,
        help: &str,
    ) -> fmt::Result {
        self.encode(encoder.encode_descriptor(name, help, None, MetricType::Histogram)?)
    }
}

fn nanoseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// Writes the samples of a histogram that is kept elsewhere; the encoder adds the buckets up.
pub fn encode(mut encoder: MetricEncoder<'_>, counts: &DurationCounts) -> fmt::Result {
    let count = counts.count();
    encoder.encode_histogram::<NoLabelSet>(counts.sum_s, count, &counts.buckets, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_falls_in_the_first_bucket_that_holds_it() {
        let histogram = Histogram::numbers(1, 3);
        for number in [0, 1, 2, 3, 4, 5, 900] {
            histogram.observe(number);
        }
        let counts = histogram.counts();
        assert_eq!(counts.buckets, [(1.0, 2), (2.0, 1), (4.0, 2), (f64::INFINITY, 2)]);
        assert_eq!((counts.count(), counts.sum_s), (7, 915.0));
    }

    #[test]
    fn finer_buckets_are_exported_together() {
        let histogram = Histogram::fine_seconds(vec![2, 4, 6, 8, 12, 16], 1, 2);
        for nanoseconds in [1, 3, 4, 5, 8, 9, 16, 17, 99] {
            histogram.observe(nanoseconds);
        }
        let counts = histogram.counts().buckets;
        assert_eq!(counts, [(4e-9, 3), (8e-9, 2), (16e-9, 2), (f64::INFINITY, 2)]);
        assert_eq!(histogram.by_bucket().collect::<Vec<_>>(), [1, 2, 1, 1, 1, 1, 2]);
    }

    #[test]
    fn bucket_bounds_are_round_numbers() {
        let bounds = |histogram: Histogram| {
            histogram
                .counts()
                .buckets
                .iter()
                .map(|(bound, _)| bound.to_string())
                .collect::<Vec<_>>()
        };
        let seconds = bounds(Histogram::seconds(Duration::from_millis(1), 14));
        assert_eq!(seconds[..3], ["0.001", "0.002", "0.004"]);
        assert_eq!(seconds[13..], ["8.192", "inf"]);
        let milliseconds = bounds(Histogram::milliseconds(Duration::from_micros(500), 3));
        assert_eq!(milliseconds, ["0.5", "1", "2", "inf"]);
    }
}
