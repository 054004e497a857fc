//! Delays a member's departure until its clients' commands have completed.
//!
//! The leader stops replicating to a removed member, which then never learns the outcome of its in-flight commands.
//! Leaving therefore waits for those commands, and blocks new ones while the leader handles the removal request.
//! The blocked commands proceed if the leader rejects it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use api::Error;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::time::{Instant, timeout, timeout_at};

/// A lock that in-flight commands share and that leaving takes exclusively, and whether the member has left.
#[derive(Debug, Default)]
pub(crate) struct Departure {
    needed: RwLock<()>,
    is_over: AtomicBool,
}

/// While this guard is held, no command is in flight and new commands block.
pub(crate) struct DepartureGuard<'a> {
    departure: &'a Departure,
    _unneeded: RwLockWriteGuard<'a, ()>,
}

impl Departure {
    /// Prevents the member from leaving during one command. Waits up to `limit` if a departure is in progress.
    ///
    /// # Errors
    /// [`Error::HasLeft`], or [`Error::NotProposed`] on timeout. In both cases the command was not proposed.
    pub(crate) async fn stay(&self, limit: Duration) -> Result<RwLockReadGuard<'_, ()>, Error> {
        let needed = match self.needed.try_read() {
            Ok(needed) => needed,
            Err(_) => Box::pin(timeout(limit, self.needed.read()))
                .await
                .map_err(|_| Error::NotProposed)?,
        };
        if self.is_over() { Err(Error::HasLeft) } else { Ok(needed) }
    }

    /// Waits for in-flight commands and blocks new ones. Returns `None` if they do not finish by `deadline`.
    pub(crate) async fn prepare(&self, deadline: Instant) -> Option<DepartureGuard<'_>> {
        let unneeded = timeout_at(deadline, self.needed.write()).await.ok()?;
        Some(DepartureGuard { departure: self, _unneeded: unneeded })
    }

    pub(crate) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Acquire)
    }
}

impl DepartureGuard<'_> {
    /// Records that the member has left.
    pub(crate) fn complete(self) {
        self.departure.is_over.store(true, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::FutureExt;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(7);

    fn later() -> Instant {
        Instant::now() + Duration::from_secs(60)
    }

    #[tokio::test(start_paused = true)]
    async fn leaving_waits_for_in_flight_commands() {
        let departure = Departure::default();
        let stays = departure.stay(LIMIT).await.expect("a member");
        let mut leaving = pin!(departure.prepare(later()));
        assert!(leaving.as_mut().now_or_never().is_none());
        drop(stays);
        assert!(leaving.await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn blocked_command_resumes_unless_the_member_has_left() {
        let departure = Departure::default();
        let prepared = departure.prepare(later()).await.expect("no command is in flight");
        let mut command = pin!(departure.stay(LIMIT));
        assert!(command.as_mut().now_or_never().is_none());
        drop(prepared);
        drop(command.await.expect("the member has not left"));

        let prepared = departure.prepare(later()).await.expect("no command is in flight");
        let mut command = pin!(departure.stay(LIMIT));
        assert!(command.as_mut().now_or_never().is_none());
        prepared.complete();
        assert_eq!(command.await.err(), Some(Error::HasLeft));
    }

    #[tokio::test(start_paused = true)]
    async fn leaving_and_commands_both_time_out() {
        let departure = Departure::default();
        let prepared = departure.prepare(later()).await.expect("no command is in flight");
        assert_eq!(departure.stay(LIMIT).await.err(), Some(Error::NotProposed));
        drop(prepared);
        let _stays = departure.stay(LIMIT).await.expect("a member");
        assert!(departure.prepare(later()).await.is_none());
    }
}
