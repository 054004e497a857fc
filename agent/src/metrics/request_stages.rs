//! The stages in which a request spends its time.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::time::Duration;

use host::coarse_clock_ms;

/// A stage of a unary call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Stage {
    /// Receiving the request message.
    Message,
    /// Admission checks and authentication.
    Admission,
    /// Decoding the message and checking permissions.
    Checks,
    /// The quota check.
    Quota,
    /// Getting the read index and applying up to it.
    ReadIndex,
    /// From the proposal until it is applied here: queueing, the WAL fsync and replication to a quorum.
    Consensus,
    /// A long read on a blocking thread, including the wait for a permit.
    Read,
    /// Waiting in the fair queue or for a rate limit.
    Queue,
}

const STAGES: usize = 8;

/// Time spent by stage, milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StageTimes([u32; STAGES]);

impl StageTimes {
    /// The time spent in `stage`; `None` if the recorded time is zero.
    pub fn on(&self, stage: Stage) -> Option<u32> {
        Some(self.0[stage as usize]).filter(|spent| *spent > 0)
    }

    /// All stages together.
    pub fn total(&self) -> Duration {
        self.0.iter().map(|spent| Duration::from_millis(u64::from(*spent))).sum()
    }
}

/// The data recorded while a request ran.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestTrace {
    pub(crate) spent: StageTimes,
    /// Whether the request is a transaction without writes.
    pub(crate) only_reads: bool,
    /// Whether the request waited in the fair queue or for a rate limit, however briefly.
    pub(crate) was_queued: bool,
}

/// A request under way.
#[derive(Clone, Copy)]
pub(crate) struct StageClock {
    trace: RequestTrace,
    /// When the last stage ended, milliseconds of the coarse clock.
    last_ms: u64,
}

impl StageClock {
    /// The clock of a request that began at `started_ms` of the coarse clock.
    pub(crate) fn since(started_ms: u64) -> Self {
        Self { trace: RequestTrace::default(), last_ms: started_ms }
    }
}

thread_local! {
    /// The clock of the request that this thread is polling. Outside a request, its value is ignored.
    static CURRENT: Cell<StageClock> = const {
        let trace = RequestTrace { spent: StageTimes([0; STAGES]), only_reads: false, was_queued: false };
        Cell::new(StageClock { trace, last_ms: 0 })
    };
}

/// The time since the last stage ended was spent on this one.
pub fn passed(stage: Stage) {
    let now_ms = coarse_clock_ms();
    CURRENT.with(|current| {
        let mut clock = current.get();
        let since = now_ms.saturating_sub(clock.last_ms);
        let spent = &mut clock.trace.spent.0[stage as usize];
        *spent = spent.saturating_add(u32::try_from(since).unwrap_or(u32::MAX));
        clock.last_ms = now_ms;
        current.set(clock);
    });
}

/// Marks the current request as a read-only transaction, which is counted separately from writes.
pub fn only_reads() {
    CURRENT.with(|current| {
        let mut clock = current.get();
        clock.trace.only_reads = true;
        current.set(clock);
    });
}

/// Marks the current request as slowed, and ends its [`Stage::Queue`]. Call it after the wait.
pub fn queued() {
    CURRENT.with(|current| {
        let mut clock = current.get();
        clock.trace.was_queued = true;
        current.set(clock);
    });
    passed(Stage::Queue);
}

/// Runs a request and returns its output with its stage timings.
pub(crate) async fn timed<F: Future>(
    mut clock: StageClock,
    request: F,
) -> (F::Output, RequestTrace) {
    let mut request = pin!(request);
    let outcome = poll_fn(|context| {
        // One request may be polled within another one's poll, and on another thread the next time.
        let outer = CURRENT.replace(clock);
        let polled = request.as_mut().poll(context);
        clock = CURRENT.replace(outer);
        polled
    });
    (outcome.await, clock.trace)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn timed<F: Future>(request: F) -> (F::Output, RequestTrace) {
        super::timed(StageClock::since(coarse_clock_ms()), request).await
    }

    /// Waits without giving the thread away: the coarse clock must have moved.
    fn pass_ms(ms: u64) {
        let end = coarse_clock_ms() + ms;
        while coarse_clock_ms() < end {
            std::hint::spin_loop();
        }
    }

    #[tokio::test]
    async fn only_the_request_that_waited_is_marked_as_queued() {
        let ((), trace) = timed(async {
            pass_ms(1);
            queued();
        })
        .await;
        assert!(trace.was_queued && trace.spent.on(Stage::Queue).is_some(), "{trace:?}");
        assert!(!timed(async {}).await.1.was_queued);
    }

    #[tokio::test]
    async fn elapsed_time_is_charged_to_the_stage_that_ends() {
        let ((), RequestTrace { spent, .. }) = timed(async {
            pass_ms(20);
            passed(Stage::Checks);
            tokio::task::yield_now().await;
            pass_ms(40);
            passed(Stage::Consensus);
            passed(Stage::Read);
        })
        .await;
        assert!(spent.on(Stage::Checks).is_some_and(|ms| ms >= 20), "{spent:?}");
        assert!(spent.on(Stage::Consensus).is_some_and(|ms| ms >= 40), "{spent:?}");
        assert_eq!(spent.on(Stage::Message), None);
        assert!(spent.total() >= Duration::from_millis(60));
    }

    #[tokio::test]
    async fn interleaved_requests_on_one_thread_keep_separate_times() {
        let one = timed(async {
            tokio::task::yield_now().await;
            passed(Stage::Quota);
        });
        let other = timed(async {
            pass_ms(20);
            passed(Stage::Read);
            tokio::task::yield_now().await;
        });
        let ((_, one), (_, other)) = tokio::join!(one, other);
        let (one, other) = (one.spent, other.spent);
        assert_eq!(one.on(Stage::Read), None);
        assert!(
            one.on(Stage::Quota).is_some_and(|ms| ms >= 20),
            "the request waited while the other one ran"
        );
        assert_eq!(other.on(Stage::Quota), None);
    }

    #[tokio::test]
    async fn nested_request_does_not_change_the_times_of_the_outer_request() {
        let ((), RequestTrace { spent: outer, .. }) = timed(async {
            let ((), RequestTrace { spent: inner, .. }) = timed(async {
                pass_ms(20);
                passed(Stage::Read);
            })
            .await;
            assert!(inner.on(Stage::Read).is_some());
            passed(Stage::Checks);
        })
        .await;
        assert_eq!(outer.on(Stage::Read), None);
        assert!(outer.on(Stage::Checks).is_some_and(|ms| ms >= 20), "{outer:?}");
    }
}
