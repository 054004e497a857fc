//! Reports a join that has waited so long that it probably needs an operator.

use std::time::Duration;

use tokio::time::Instant;

use crate::model::controller_config::ControllerConfig;
use crate::model::waits::Advice;

const KIND: &str = "join";

/// Unscaled: longer than a restart of the other members or an election takes.
pub(super) const STUCK_AFTER: Duration = Duration::from_secs(30);

/// Unscaled: how long a leader may defer a join request, while other members catch up.
pub(super) const DEFERRED_FOR: Duration = Duration::from_secs(30 * 60);

/// Minimum delay before a report. Elections do not get faster with the time scale.
const REPORTED_AFTER_MIN: Duration = Duration::from_secs(3);

/// Time without progress. Dropping it clears the report.
pub(super) struct LongWait<'a> {
    controller_config: &'a ControllerConfig,
    since: Option<Instant>,
    /// The remedy of the reasons that are noted next.
    pub(super) advice: Advice,
}

impl<'a> LongWait<'a> {
    pub(super) fn new(controller_config: &'a ControllerConfig) -> Self {
        Self { controller_config, since: None, advice: Advice::Investigate }
    }

    /// Notes a round that ended in a wait, and reports `reason` once waits have lasted `limit`, unscaled.
    pub(super) fn note(&mut self, reason: &str, limit: Duration) {
        let waited = self.since.get_or_insert_with(Instant::now).elapsed();
        let is_long = waited >= self.controller_config.timers.scaled(limit).max(REPORTED_AFTER_MIN);
        self.controller_config.waits.set_advised(
            KIND,
            self.advice,
            is_long.then(|| reason.to_owned()),
        );
    }

    /// Records a round that did not end in a wait, and clears the report.
    pub(super) fn end(&mut self) {
        self.since = None;
        self.controller_config.waits.clear(KIND);
    }
}

impl Drop for LongWait<'_> {
    fn drop(&mut self) {
        self.end();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_wait_is_reported_once_it_is_long_and_until_the_join_ends() {
        let controller_config = ControllerConfig::default();
        let mut wait = LongWait::new(&controller_config);
        wait.note("no seeds", STUCK_AFTER);
        assert_eq!(controller_config.waits.list(), []);
        tokio::time::advance(STUCK_AFTER).await;
        wait.note("no quorum", STUCK_AFTER);
        assert_eq!(controller_config.waits.messages(), ["no quorum"]);
        drop(wait);
        assert_eq!(controller_config.waits.list(), []);
    }
}
