//! Detects that the leader's disk is slow, so that the guard transfers leadership to a member with a fast one.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use store::MemberId;
use tokio::time::Instant;

use super::Controller;
use crate::consensus::guard::resign_for_slow_log;
use crate::model::observers::Observers;

/// An fsync of the log that takes longer than this is slow.
const SLOW_SYNC: Duration = Duration::from_millis(250);

/// Slow fsyncs that are further apart than this do not belong to the same run.
const GAP_MAX: Duration = Duration::from_secs(2);

/// When the first and the last fsync of the latest run of slow fsyncs ended. Fast fsyncs take no lock.
#[derive(Debug, Default)]
pub(crate) struct SlowSyncs(Mutex<Option<(Instant, Instant)>>);

impl SlowSyncs {
    /// Observes the log's fsyncs, and keeps calling any existing observer.
    pub(crate) fn observe(observers: &mut Observers) -> Arc<Self> {
        let syncs = Arc::<Self>::default();
        let (own, other) = (syncs.clone(), observers.log_synced.take());
        observers.log_synced = Some(Arc::new(move |took| {
            if took > SLOW_SYNC {
                own.note(took, Instant::now());
            }
            if let Some(other) = &other {
                other(took);
            }
        }));
        syncs
    }

    fn note(&self, took: Duration, now: Instant) {
        let mut run = self.0.lock();
        let goes_on = run.filter(|(_, last)| now <= *last + GAP_MAX + took);
        *run = Some((goes_on.map_or(now, |(first, _)| first), now));
    }

    fn have_lasted(&self, limit: Duration, now: Instant) -> bool {
        self.0.lock().is_some_and(|(first, last)| last - first >= limit && now <= last + GAP_MAX)
    }

    pub(super) fn any_within(&self, span: Duration, now: Instant) -> bool {
        self.0.lock().is_some_and(|(_, last)| now.saturating_duration_since(last) <= span)
    }
}

impl Controller {
    /// Skips members that were slow recently, so that leadership does not rotate among slow disks.
    pub(super) async fn transfer_if_slow(&self) {
        if !self.slow_syncs.have_lasted(self.config.timers.slow_after(), Instant::now()) {
            return;
        }
        let reports = self.reports().await;
        let is_unfit = |id: &u64| {
            reports.get(id).is_none_or(|report| report.was_slow) || !self.has_caught_up(*id)
        };
        let unfit: Vec<_> =
            self.shared.membership().voter_ids().filter(is_unfit).map(MemberId).collect();
        resign_for_slow_log(&self.shared, &unfit).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn slow_at(start: Instant, seconds: impl Iterator<Item = u32>) -> SlowSyncs {
        let syncs = SlowSyncs::default();
        seconds.for_each(|second| syncs.note(SECOND / 2, start + second * SECOND));
        syncs
    }

    #[test]
    fn disk_is_slow_after_a_long_run_of_slow_fsyncs_but_not_after_spikes() {
        let start = Instant::now();
        let is_slow =
            |syncs: SlowSyncs, at: u32| syncs.have_lasted(10 * SECOND, start + at * SECOND);
        assert!(is_slow(slow_at(start, 0..=10), 10));
        assert!(!is_slow(slow_at(start, 0..=9), 10));
        assert!(!is_slow(slow_at(start, 0..=10), 13), "the slow period has ended");
        assert!(!is_slow(slow_at(start, (0..=30).step_by(5)), 30));
    }

    #[test]
    fn a_slow_sync_is_remembered_for_a_while() {
        let start = Instant::now();
        let syncs = slow_at(start, 0..1);
        assert!(syncs.any_within(60 * SECOND, start + 60 * SECOND));
        assert!(!syncs.any_within(60 * SECOND, start + 61 * SECOND));
    }
}
