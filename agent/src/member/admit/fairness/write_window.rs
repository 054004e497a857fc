//! How many bytes of writes a member keeps in raft, where nothing can overtake them.
//!
//! Distant members and slow disks need many writes in flight, and a busy CPU needs few. So the window grows while writes
//! take about as long as they do without load, and shrinks while they take longer. As in CoDel (RFC 8289), only the
//! quickest write of a period counts: a standing queue delays all writes, and a slow fsync only some.

use std::time::Duration;

use host::memory::Buffer;
use tokio::time::Instant;

/// The smallest window: about 150 small writes, which is enough for group commit.
const BYTES_MIN: usize = 384 << 10;

/// An unused window holds what a member writes in one round trip at this rate, so that it delays no burst.
const RESTING_BYTES_PER_S: f64 = 80e6;

/// The accepted queueing time, unless a quarter of the latency without load is more.
const QUEUEING_MAX: Duration = Duration::from_millis(3);

/// The shortest time between two changes of the window.
const PERIOD_MIN: Duration = Duration::from_millis(25);

pub(super) struct WriteWindow {
    bytes: usize,
    bytes_min: usize,
    /// The estimated latency without load.
    base: Duration,
    period: Period,
}

struct Period {
    start: Instant,
    quickest: Duration,
    has_queued: bool,
}

impl Period {
    fn new(start: Instant) -> Self {
        Self { start, quickest: Duration::MAX, has_queued: false }
    }
}

impl WriteWindow {
    pub(super) fn new(now: Instant) -> Self {
        let bytes_min = host::limit("write window bytes", BYTES_MIN, 8_192..=65_536);
        Self { bytes: bytes_min, bytes_min, base: Duration::MAX, period: Period::new(now) }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Records a write that was applied at `now`. Returns the new window at the end of a period.
    pub(super) fn record(
        &mut self,
        proposed: Instant,
        now: Instant,
        was_queued: bool,
    ) -> Option<usize> {
        self.period.has_queued |= was_queued;
        // An earlier write says nothing about the current window.
        if proposed < self.period.start {
            return None;
        }
        self.period.quickest = self.period.quickest.min(now - proposed);
        if now - self.period.start < PERIOD_MIN {
            return None;
        }
        self.bytes = self.next_bytes().clamp(self.bytes_min, Buffer::WriteWindow.bytes());
        self.period = Period::new(now);
        Some(self.bytes)
    }

    fn next_bytes(&mut self) -> usize {
        self.base = self.base.min(self.period.quickest);
        let queueing = self.period.quickest - self.base;
        if queueing > QUEUEING_MAX.max(self.base / 4) {
            if self.bytes == self.bytes_min {
                // This member's writes are not the cause: the disk or the network may have become slower.
                self.base += queueing / 16;
            }
            return self.bytes / 4 * 3;
        }
        if self.period.has_queued {
            return self.bytes + self.bytes / 4;
        }
        // A larger unused window would let the next burst build a queue in raft.
        let resting = (self.base.as_secs_f64() * RESTING_BYTES_PER_S) as usize;
        resting.max(self.bytes - self.bytes / 32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BYTES_PER_S: f64 = 100e6;

    /// Keeps the window full for 300 rounds on a path of [`BYTES_PER_S`]. Returns the share of that rate and the longest
    /// latency in the last 100.
    fn saturate(window: &mut WriteWindow, now: &mut Instant, path_ms: u64) -> (f64, u128) {
        let mut rounds = Vec::new();
        for _ in 0..300 {
            let work = Duration::from_secs_f64(window.bytes() as f64 / BYTES_PER_S);
            let latency = work.max(Duration::from_millis(path_ms));
            window.record(*now, *now + latency, true);
            *now += latency;
            rounds.push((work.div_duration_f64(latency), latency.as_millis()));
        }
        let last = &rounds[200..];
        let share = last.iter().map(|(share, _)| share).sum::<f64>() / 100.0;
        (share, last.iter().map(|(_, latency)| *latency).max().expect("100 rounds"))
    }

    #[test]
    fn window_fills_a_path_whose_latency_changes_and_keeps_the_queue_short() {
        let mut now = Instant::now();
        let mut window = WriteWindow::new(now);
        for (path_ms, latency_ms_max) in [(3, 15), (80, 150)] {
            let (share, latency_ms) = saturate(&mut window, &mut now, path_ms);
            assert!(share > 0.8, "{share} of the rate at {path_ms} ms");
            assert!(latency_ms <= latency_ms_max, "{latency_ms} ms at {path_ms} ms");
        }
    }

    #[test]
    fn unused_window_holds_one_round_trip() {
        for (path_ms, bytes) in [(2, BYTES_MIN), (60, 4_800_000)] {
            let mut now = Instant::now();
            let mut window = WriteWindow::new(now);
            window.bytes = Buffer::WriteWindow.bytes();
            for _ in 0..5000 {
                let proposed = now;
                now += Duration::from_millis(path_ms);
                window.record(proposed, now, false);
            }
            assert!(window.bytes().abs_diff(bytes) < 100, "{} at {path_ms} ms", window.bytes());
        }
    }
}
