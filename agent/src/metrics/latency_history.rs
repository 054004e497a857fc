//! How long writes, reads and syncs of the log took during the last hour: a median and a p99 for every
//! half minute, taken from what is counted anyway.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::latencies::LatencyCounts;

/// A sample is taken this often.
pub const SAMPLE_EVERY: Duration = Duration::from_secs(30);

/// The number of samples kept, which covers one hour.
const SAMPLES: usize = 120;

/// The memory that the samples use.
const SAMPLES_BYTES: usize = 5280;
const _: () = assert!(size_of::<[Sample; SAMPLES]>() == SAMPLES_BYTES);

/// Latency statistics for one sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Latency {
    /// The number of operations. If it is 0, the latencies are meaningless.
    pub count: u32,
    /// The median latency, in microseconds.
    pub median_us: u32,
    /// The 99th percentile latency, in microseconds.
    pub p99_us: u32,
}

/// The measurements of one 30-second interval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// The end of the sample, in seconds after the member began to count.
    pub ended_s: u32,
    /// The length of the sample, in milliseconds. The last sample may still grow.
    pub lasted_ms: u32,
    /// Successful write requests.
    pub writes: Latency,
    /// Successful read requests.
    pub reads: Latency,
    /// Syncs of the raft log, which writes wait for.
    pub log_syncs: Latency,
}

/// Cumulative latency counts since the member started.
#[derive(Clone, Debug, Default)]
pub struct LatencyTotals {
    /// See [`Sample::writes`].
    pub writes: LatencyCounts,
    /// See [`Sample::reads`].
    pub reads: LatencyCounts,
    /// See [`Sample::log_syncs`].
    pub log_syncs: LatencyCounts,
}

/// The samples of an hour; a later one takes the place of the oldest.
#[derive(Debug)]
pub struct LatencyHistory {
    began: Instant,
    /// Locked only for sampling and reading, never by a request.
    ring: Mutex<Ring>,
}

#[derive(Debug)]
struct Ring {
    samples: [Sample; SAMPLES],
    /// The total number of samples ever taken.
    taken: usize,
    last: Instant,
    counted: LatencyTotals,
}

impl LatencyHistory {
    /// Creates an empty history that starts at `now`.
    pub fn new(now: Instant) -> Self {
        let counted = LatencyTotals::default();
        let ring = Ring { samples: [Sample::default(); SAMPLES], taken: 0, last: now, counted };
        Self { began: now, ring: Mutex::new(ring) }
    }

    /// Ends a sample.
    pub fn take(&self, now: Instant, totals: LatencyTotals) {
        let mut ring = self.ring.lock();
        let sample = ring.sample(self.began, now, &totals);
        let place = ring.taken % SAMPLES;
        ring.samples[place] = sample;
        (ring.taken, ring.last, ring.counted) = (ring.taken + 1, now, totals);
    }

    /// The samples, oldest first. The last one is partial and covers the time since the previous sample.
    pub fn read(&self, now: Instant, totals: &LatencyTotals) -> Vec<Sample> {
        let ring = self.ring.lock();
        let oldest = ring.taken.saturating_sub(SAMPLES);
        let taken = (oldest..ring.taken).map(|at| ring.samples[at % SAMPLES]);
        taken.chain([ring.sample(self.began, now, totals)]).collect()
    }
}

impl Ring {
    fn sample(&self, began: Instant, now: Instant, totals: &LatencyTotals) -> Sample {
        let before = &self.counted;
        Sample {
            ended_s: within_u32(now.duration_since(began).as_secs().into()),
            lasted_ms: within_u32(now.duration_since(self.last).as_millis()),
            writes: Latency::of(&totals.writes.since(&before.writes)),
            reads: Latency::of(&totals.reads.since(&before.reads)),
            log_syncs: Latency::of(&totals.log_syncs.since(&before.log_syncs)),
        }
    }
}

impl Latency {
    fn of(counts: &LatencyCounts) -> Self {
        let us = |share| within_u32(counts.quantile(share).as_micros());
        Self { count: within_u32(counts.total().into()), median_us: us(0.5), p99_us: us(0.99) }
    }
}

fn within_u32(number: u128) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::super::latencies::histogram;
    use super::*;

    #[test]
    fn history_keeps_one_hour_and_includes_the_current_interval() {
        let (start, writes) = (Instant::now(), histogram());
        let history = LatencyHistory::new(start);
        let totals =
            || LatencyTotals { writes: LatencyCounts::of([&writes]), ..LatencyTotals::default() };
        let mut now = start;
        for _ in 0..SAMPLES + 5 {
            writes.took(Duration::from_millis(2));
            now += SAMPLE_EVERY;
            history.take(now, totals());
        }
        (0..3).for_each(|_| writes.took(Duration::from_millis(100)));
        let samples = history.read(now + Duration::from_secs(10), &totals());
        assert_eq!(samples.len(), SAMPLES + 1);
        assert_eq!((samples[0].ended_s, samples[0].lasted_ms), (6 * 30, 30_000));
        assert!(samples[..SAMPLES].iter().all(|sample| sample.writes.count == 1));
        let last = samples[SAMPLES];
        assert_eq!((last.ended_s, last.lasted_ms, last.writes.count), (125 * 30 + 10, 10_000, 3));
        assert!((80_000..=128_000).contains(&last.writes.median_us), "{last:?}");
        assert_eq!(last.reads, Latency::default());
    }
}
