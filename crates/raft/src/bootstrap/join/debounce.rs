//! Delays an action until the same condition has been seen in every round for some time.

use std::time::Duration;

use tokio::time::Instant;

/// The condition seen in consecutive rounds, and when it was first seen.
#[derive(Default)]
pub(super) struct Debounce {
    before: Option<(String, Instant)>,
    now: Option<(String, Instant)>,
}

impl Debounce {
    /// Starts a round. A condition that the previous round did not see is forgotten.
    pub(super) fn next_round(&mut self) {
        self.before = self.now.take();
    }

    /// Records this round's condition and returns whether it has lasted for `limit`.
    pub(super) fn has_lasted(&mut self, found: &str, limit: Duration) -> bool {
        let same = self.before.take().filter(|(before, _)| before == found);
        let (_, since) =
            self.now.insert(same.unwrap_or_else(|| (found.to_owned(), Instant::now())));
        since.elapsed() >= limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn different_or_missing_condition_restarts_the_timer() {
        let (mut debounce, limit) = (Debounce::default(), Duration::from_secs(1));
        for (found, has_lasted) in
            [("a", false), ("a", true), ("b", false), ("", false), ("b", false)]
        {
            debounce.next_round();
            assert_eq!(!found.is_empty() && debounce.has_lasted(found, limit), has_lasted);
            tokio::time::advance(limit).await;
        }
    }
}
