//! The leader's side of lease checkpoints: restoring, writing and clearing them. docs/reference/leases.md has the rules.

use std::time::Duration;

use api::Error;
use raft::Node;
use store::{LeaseCheckpoint, LeaseCheckpoints, LeaseId, Op};

use super::{Lessor, State};

/// Leases named by one log entry, which stays below 200 kB.
const ENTRY_LEASES_MAX: usize = 10_000;

/// Longest time between two readings of the lease clock in the log: what a restart can lose.
const TICK_MAX: Duration = Duration::from_secs(10);

/// When and whether checkpoints are used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointSettings {
    /// How late elections and restarts may make a lease expire.
    pub interval: Duration,
    /// Checkpoints read from disk count, not only those applied by this process.
    pub persists: bool,
}

impl CheckpointSettings {
    /// How long a lease goes without renewal before it gets a checkpoint. The rest of the interval is the
    /// allowance for the tick, the grace period and restarts.
    pub fn idle_time(self) -> Duration {
        self.interval / 4
    }

    /// Time between two readings of the lease clock in the log. Also the grace period: a new leader leaves every
    /// lease this long, so that its client can reconnect and renew it.
    pub fn tick(self) -> Duration {
        self.idle_time().min(TICK_MAX)
    }

    fn tick_ms(self) -> u64 {
        self.tick().as_millis() as u64
    }
}

/// One moment on the lease clock and on this process's monotonic clock.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ClockReading {
    pub lease_ms: u64,
    pub local_ms: u64,
}

impl ClockReading {
    fn lease_time(self, local_ms: u64) -> u64 {
        self.lease_ms.saturating_add(local_ms.saturating_sub(self.local_ms))
    }
}

impl State {
    /// Continues the lease clock and the deadlines of earlier leaders.
    pub(super) fn restore(
        &mut self,
        checkpoints: &LeaseCheckpoints,
        applied: Option<ClockReading>,
        settings: CheckpointSettings,
        now_ms: u64,
        extend_ms: u64,
    ) {
        let Some(clock) = checkpoints.clock else { return };
        if applied.is_none() && !settings.persists {
            return;
        }
        let applied = applied.filter(|applied| applied.lease_ms == clock.now_ms);
        // A longer gap is an outage, during which no client could renew. It does not count.
        let gap_ms_max = 2 * settings.tick_ms() + extend_ms;
        let gap_ms = applied.map_or(0, |it| now_ms.saturating_sub(it.local_ms).min(gap_ms_max));
        self.clock = ClockReading { lease_ms: clock.now_ms + gap_ms, local_ms: now_ms };
        for (&id, &deadline_ms) in &checkpoints.deadlines_ms {
            let left_ms = deadline_ms.saturating_sub(self.clock.lease_ms);
            let left_ms = left_ms.max(settings.tick_ms() + extend_ms);
            self.lessor.restore_checkpoint(id, now_ms.saturating_add(left_ms));
            if deadline_ms == LeaseCheckpoints::PREPARED {
                // The lease's deadline may still be in flight: have the deadline cleared and recorded again.
                self.lessor.mark_stale(id);
            }
        }
    }
}

impl Lessor {
    /// Returns once the log has no checkpoint of the renewed leases `ids`. Concurrent calls share log entries.
    ///
    /// # Errors
    /// `NotPrimaryLessor` when this member no longer leads in `term`; those of a proposal.
    pub async fn clear_checkpoints(
        &self,
        node: &Node,
        term: u64,
        ids: &[LeaseId],
    ) -> Result<(), Error> {
        let _writing = self.writing.lock().await;
        let is_stale =
            |state: &mut State| ids.iter().any(|id| state.lessor.stale_checkpoints().contains(id));
        // Each round clears at least one lease, and no new checkpoint is made meanwhile.
        while self.leading_in(term, is_stale)? {
            self.write(node, term, LeaseCheckpoint::default()).await?;
        }
        Ok(())
    }

    /// Advances the lease clock in the log, if any lease has a checkpoint. The first entry of a term also keeps
    /// the checkpoints valid for the next leader.
    ///
    /// # Errors
    /// As [`Self::clear_checkpoints`].
    pub async fn tick(&self, node: &Node, term: u64) -> Result<(), Error> {
        let _writing = self.writing.lock().await;
        if self.leading_in(term, |state| state.lessor.has_checkpoints())? {
            self.write(node, term, LeaseCheckpoint::default()).await?;
        }
        Ok(())
    }

    /// Records the deadlines of leases that have not been renewed for `idle_time`. Leases whose TTL is within the
    /// grace period would gain nothing.
    ///
    /// # Errors
    /// As [`Self::clear_checkpoints`].
    pub async fn checkpoint_idle(
        &self,
        node: &Node,
        term: u64,
        idle_time: Duration,
        settings: CheckpointSettings,
    ) -> Result<(), Error> {
        let Some(renewed_by_ms) = self.now_ms().checked_sub(idle_time.as_millis() as u64) else {
            return Ok(());
        };
        let mut after = None;
        loop {
            let _writing = self.writing.lock().await;
            let (idle, reset) = self.leading_in(term, |state| {
                let idle = state.lessor.idle(after, renewed_by_ms, settings.tick_ms());
                (idle.take(ENTRY_LEASES_MAX).collect::<Vec<_>>(), !state.lessor.has_checkpoints())
            })?;
            let Some(&last) = idle.last() else { return Ok(()) };
            after = Some(last);
            let prepared = idle.iter().map(|id| id.0).collect();
            self.write(node, term, LeaseCheckpoint { reset, prepared, ..Default::default() })
                .await?;
            let deadlines_ms = self.leading_in(term, |state| {
                let deadline = |&id| {
                    let deadline_ms = state.lessor.checkpoint(id, renewed_by_ms)?;
                    Some((id.0, state.clock.lease_time(deadline_ms)))
                };
                idle.iter().filter_map(deadline).collect()
            })?;
            let entry = LeaseCheckpoint { deadlines_ms, ..Default::default() };
            if let Err(error) = self.write(node, term, entry).await {
                // The outcome is unknown: have these cleared and recorded again.
                self.leading_in(term, |state| {
                    idle.iter().for_each(|id| state.lessor.mark_stale(*id))
                })?;
                return Err(error);
            }
        }
    }

    /// Proposes `entry` with the current clock and the stale checkpoints. The caller holds `writing`.
    async fn write(&self, node: &Node, term: u64, entry: LeaseCheckpoint) -> Result<(), Error> {
        let (clock_ms, cleared) = self.leading_in(term, |state| {
            // Clearing is applied first, so a lease that gets its deadline in this entry stays stale.
            let stale = state.lessor.stale_checkpoints().iter().map(|id| id.0);
            let stale = stale.filter(|id| !entry.deadlines_ms.contains_key(id));
            (
                state.clock.lease_time(self.now_ms()),
                stale.take(ENTRY_LEASES_MAX).collect::<Vec<_>>(),
            )
        })?;
        let entry = LeaseCheckpoint { clock_ms, cleared: cleared.clone(), ..entry };
        match node.propose_as_leader(Op::LeaseCheckpoint(entry), term).await {
            Err(Error::NotLeader) => return Err(Error::NotPrimaryLessor),
            outcome => outcome?,
        };
        self.leading_in(term, |state| {
            cleared.into_iter().for_each(|id| state.lessor.checkpoint_cleared(LeaseId(id)));
        })
    }

    fn leading_in<T>(&self, term: u64, work: impl FnOnce(&mut State) -> T) -> Result<T, Error> {
        let mut state = self.state.lock();
        if state.leads_in == Some(term) {
            Ok(work(&mut state))
        } else {
            Err(Error::NotPrimaryLessor)
        }
    }
}
