//! Quota compaction: near the quota, the oldest history is compacted even if the retention covers it.
//!
//! Every member proposes these compactions, not only the leader, which may run a release without them or have a larger
//! quota. Members at the same log index choose the same revision, and a repeated compaction changes nothing.
//!
//! The floor is a share of the quota and not a time. A writer can fill any quota within seconds, so a floor in seconds
//! could only be kept by rejecting writes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use api::etcdserverpb::CompactionRequest;
use host::Instant;
use parking_lot::Mutex;
use store::Op;

use crate::config::AutoCompaction;
use crate::member::admit::space::Space;

/// Compaction starts at this share of the quota. Below the warning for a low quota, which then means live data.
const START_PERCENT: u64 = 75;

/// The newest history is kept up to this share of the quota, for watchers that are behind.
const FLOOR_PERCENT: u64 = 5;

/// From this share on, the floor does not protect a revision that reaches across it, such as one large deletion.
/// NOSPACE clears only below this share.
const URGENT_PERCENT: u64 = 90;

/// One compaction frees this fraction of the history. Smaller steps would make compactions, and their hashes, frequent.
const STEP_DIVISOR: u64 = 3;

/// Compactions in one call of [`run`]. Eight steps take a full quota down to the floor.
const STEPS_MAX: usize = 16;

/// The longest that [`run`] takes, including the wait for other callers.
const RUN_TIME_MAX: Duration = Duration::from_secs(5);

/// How long a shortened history is reported, unless the retention is a duration.
const REPORTED_FOR: Duration = Duration::from_secs(3600);

/// The settings of quota compaction, and what it has done in this process.
#[derive(Debug)]
pub struct QuotaCompaction {
    /// `None` if there is no quota, or quota compaction is off.
    quota_bytes: Option<u64>,
    retention: AutoCompaction,
    /// Held by the one task that compacts, so that waiting writes share its compaction.
    turn: tokio::sync::Mutex<()>,
    history: Mutex<HistoryState>,
    compactions: AtomicU64,
}

#[derive(Debug, Default)]
struct HistoryState {
    /// The newest revision that a periodic retention no longer covers; 0 if none is known.
    expired_revision: i64,
    /// The time and revision of this member's last quota compaction.
    last: Option<(Instant, i64)>,
}

/// How much one compaction frees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Step {
    wanted_bytes: u64,
    /// Revisions are compacted whole, so a step may free more than it wants.
    bytes_max: u64,
}

impl QuotaCompaction {
    /// Off if `quota_bytes` is `None`.
    pub fn new(quota_bytes: Option<u64>, retention: AutoCompaction) -> Self {
        Self {
            quota_bytes,
            retention,
            turn: tokio::sync::Mutex::default(),
            history: Mutex::default(),
            compactions: AtomicU64::new(0),
        }
    }

    /// The bytes in use from which history is compacted; `None` if quota compaction is off.
    pub fn start_bytes(&self) -> Option<u64> {
        self.quota_bytes.map(|quota_bytes| share(quota_bytes, START_PERCENT))
    }

    /// The quota compactions that this member has made since it started.
    pub fn compactions(&self) -> u64 {
        self.compactions.load(Ordering::Relaxed)
    }

    /// Records the newest revision that a periodic retention no longer covers.
    pub fn set_expired_revision(&self, revision: i64) {
        self.history.lock().expired_revision = revision;
    }

    /// Whether this member has compacted revisions that the retention still covers.
    pub fn is_history_shortened(&self, current_revision: i64, now: Instant) -> bool {
        let history = self.history.lock();
        let Some((at, revision)) = history.last else { return false };
        let is_recent = now.saturating_duration_since(at) < REPORTED_FOR;
        match self.retention {
            AutoCompaction::Off => is_recent,
            AutoCompaction::Periodic(_) => revision > history.expired_revision,
            AutoCompaction::Revisions(kept) => {
                is_recent && current_revision.abs_diff(revision) < kept
            }
        }
    }

    fn record(&self, revision: i64, now: Instant) {
        self.history.lock().last = Some((now, revision));
        self.compactions.fetch_add(1, Ordering::Relaxed);
    }
}

/// Whether [`run`] would compact.
pub fn is_due(space: &Space, write_bytes: u64) -> bool {
    target(space, write_bytes).is_some()
}

/// Compacts until the store, with `write_bytes` more, is below [`START_PERCENT`] or its history is near the floor.
///
/// # Errors
/// Those of a linearizable read and of a proposal; `Timeout` after [`RUN_TIME_MAX`].
pub async fn run(space: &Space, write_bytes: u64) -> Result<(), Error> {
    let steps = async {
        let _turn = space.compaction.turn.lock().await;
        for _ in 0..STEPS_MAX {
            if !is_due(space, write_bytes) {
                break;
            }
            // A member that is behind, as after a restart, sees a usage that others have already reduced.
            space.core.node.read_index().await?;
            let Some(revision) = target(space, write_bytes) else { break };
            compact(space, revision).await?;
        }
        Ok(())
    };
    tokio::time::timeout(RUN_TIME_MAX, steps).await.unwrap_or(Err(Error::Timeout))
}

fn target(space: &Space, write_bytes: u64) -> Option<i64> {
    let quota_bytes = space.compaction.quota_bytes?;
    space.core.store.read(|store| {
        let step = step(quota_bytes, store.bytes_in_use(), store.history_bytes(), write_bytes)?;
        store.revision_that_frees(step.wanted_bytes, step.bytes_max)
    })
}

fn step(quota_bytes: u64, in_use_bytes: u64, history_bytes: u64, write_bytes: u64) -> Option<Step> {
    let floor_bytes = share(quota_bytes, FLOOR_PERCENT);
    let spare_bytes = history_bytes.saturating_sub(floor_bytes);
    let needed_bytes = in_use_bytes.saturating_add(write_bytes);
    if needed_bytes < share(quota_bytes, START_PERCENT) {
        return None;
    }
    // A write that cannot fit must not cost the history.
    if write_bytes > 0 && needed_bytes - spare_bytes > quota_bytes {
        return None;
    }
    let wanted_bytes = history_bytes / STEP_DIVISOR;
    if wanted_bytes == 0 || wanted_bytes > spare_bytes {
        return None;
    }
    let is_urgent = needed_bytes >= share(quota_bytes, URGENT_PERCENT);
    Some(Step { wanted_bytes, bytes_max: if is_urgent { history_bytes } else { spare_bytes } })
}

fn share(bytes: u64, percent: u64) -> u64 {
    (u128::from(bytes) * u128::from(percent) / 100) as u64
}

async fn compact(space: &Space, revision: i64) -> Result<(), Error> {
    let request = CompactionRequest { revision, physical: false };
    match space.core.node.propose_op(Op::Compact(request)).await {
        Ok(_) => {}
        // Another member was first.
        Err(Error::Compacted) => return Ok(()),
        Err(error) => return Err(error),
    }
    let (state, now) = (&space.compaction, Instant::now());
    let was_shortened = space.is_history_shortened();
    state.record(revision, now);
    if !was_shortened && space.is_history_shortened() {
        tracing::warn!(
            revision,
            "history is shorter than configured, because the database is near its quota: see quorate admin \
             usage, or raise --quota-backend-bytes"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_third_is_compacted_from_three_quarters_of_the_quota() {
        assert_eq!(step(1000, 749, 600, 0), None);
        assert_eq!(step(1000, 750, 600, 0), Some(Step { wanted_bytes: 200, bytes_max: 550 }));
        assert_eq!(step(1000, 500, 300, 600), Some(Step { wanted_bytes: 100, bytes_max: 300 }));
    }

    #[test]
    fn floor_is_kept_however_full_the_quota_is() {
        assert_eq!(step(1000, 800, 75, 0), Some(Step { wanted_bytes: 25, bytes_max: 25 }));
        assert_eq!(step(1000, 800, 72, 0), None);
        assert_eq!(step(1000, 1200, 72, 0), None);
    }

    #[test]
    fn write_that_cannot_fit_costs_no_history() {
        assert!(step(1000, 500, 300, 750).is_some());
        assert_eq!(step(1000, 500, 300, 751), None);
    }

    #[test]
    fn history_is_reported_as_shortened_until_the_retention_has_passed_the_compaction() {
        let now = Instant::now();
        let compacted = |retention| {
            let state = QuotaCompaction::new(Some(1000), retention);
            assert!(!state.is_history_shortened(100, now));
            state.record(90, now);
            state
        };
        let periodic = compacted(AutoCompaction::Periodic(8 * REPORTED_FOR));
        periodic.set_expired_revision(89);
        assert!(periodic.is_history_shortened(100, now + 2 * REPORTED_FOR));
        periodic.set_expired_revision(90);
        assert!(!periodic.is_history_shortened(100, now));

        let by_revision = compacted(AutoCompaction::Revisions(20));
        assert!(by_revision.is_history_shortened(109, now));
        assert!(!by_revision.is_history_shortened(110, now));

        let unlimited = compacted(AutoCompaction::Off);
        assert!(unlimited.is_history_shortened(9_000, now));
        assert!(!unlimited.is_history_shortened(9_000, now + REPORTED_FOR));
    }
}
