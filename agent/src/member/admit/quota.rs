//! The storage quota, checked before a write is proposed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use api::Error;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmRequest, AlarmType};
use health::QuotaUsage;
use host::memory::Buffer;
use store::Op;
use store::v2::Write;

use crate::member::admit::quorum_space::Reservation;
use crate::member::admit::space::Space;
use crate::member::admit::{quorum_space, quota_compaction};
use crate::member::model::core::Core;
use crate::metrics::request_stages::{self, Stage};

/// The alarm is cleared once the store is below this share of the quota, so that it does not come
/// back with the next write.
const CLEAR_PERCENT: u64 = 90;

/// The warning of [`Quota::is_low`] is repeated only after usage has dropped below this percentage.
const WARN_RESET_PERCENT: u64 = 75;

/// Compacted rows no longer count towards the quota, and stay in the database until they are deleted. Writes wait for that
/// deletion while the database uses more than this many times the quota, or than [`DATABASE_BYTES_UNBOUNDED`] if greater.
const DATABASE_IN_QUOTAS_MAX: u64 = 3;
const DATABASE_BYTES_UNBOUNDED: u64 = 192 << 20;

/// How long a write waits for the deletion of compacted rows, and how often it checks.
const DELETION_WAIT_MAX: Duration = Duration::from_secs(3);
const DELETION_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Up to this size of new v2 directories the tree is not consulted, which keeps the lock off the path of usual writes.
const DIRECTORY_BYTES_UNCOUNTED: usize = 4 << 10;

/// The quota of this member.
#[derive(Debug)]
pub struct Quota {
    bytes: Option<u64>,
    /// Set while a NOSPACE alarm is being proposed, to avoid duplicates.
    raising: AtomicBool,
    /// This member ran out of space and has not recovered. Stays false for an alarm that an operator raised
    /// manually, so that such an alarm is not cleared automatically.
    full: AtomicBool,
    /// The warning has been given.
    warned: AtomicBool,
}

impl Quota {
    /// `bytes` is `None` when there is no quota.
    pub fn new(bytes: Option<u64>) -> Self {
        Self {
            bytes,
            raising: AtomicBool::new(false),
            full: AtomicBool::new(false),
            warned: AtomicBool::new(false),
        }
    }

    /// The quota, bytes; 0 when there is none.
    pub fn bytes(&self) -> u64 {
        self.bytes.unwrap_or(0)
    }

    /// The quota as its metric has it: -1 when there is none, as in etcd.
    pub fn gauge(&self) -> f64 {
        self.bytes.map_or(-1.0, |bytes| bytes as f64)
    }

    /// Whether `in_use` bytes are few enough to clear the NOSPACE alarm.
    pub fn can_clear_alarm(&self, in_use: u64) -> bool {
        !self.reaches(in_use, CLEAR_PERCENT)
    }

    /// `in_use_bytes` in relation to this quota.
    pub fn usage(&self, in_use_bytes: u64) -> QuotaUsage {
        QuotaUsage { in_use_bytes, quota_bytes: self.bytes() }
    }

    /// Whether usage is so high that a warning is logged and the metric `quorate_quota_low` is 1.
    pub fn is_low(&self, in_use: u64) -> bool {
        self.usage(in_use).is_low()
    }

    /// Whether `in_use` bytes are at least this share of the quota; never without one.
    fn reaches(&self, in_use: u64, percent: u64) -> bool {
        self.usage(in_use).percent() >= percent
    }

    /// Whether the warning is due now: once on the way up.
    fn warns(&self, in_use: u64) -> bool {
        if self.is_low(in_use) {
            return !self.warned.swap(true, Ordering::Relaxed);
        }
        if !self.reaches(in_use, WARN_RESET_PERCENT) {
            self.warned.store(false, Ordering::Relaxed);
        }
        false
    }

    /// Says that this member has run out of space, or has recovered.
    pub fn set_full(&self, is_full: bool) {
        self.full.store(is_full, Ordering::Release);
    }

    /// Whether the disk ran out of space and has not recovered.
    pub fn is_full(&self) -> bool {
        self.full.load(Ordering::Acquire)
    }

    /// Whether a database that uses `used_bytes` of its file is too large to take more before compacted rows are deleted.
    fn is_overgrown(&self, used_bytes: u64) -> bool {
        let limit =
            |quota: u64| quota.saturating_mul(DATABASE_IN_QUOTAS_MAX).max(DATABASE_BYTES_UNBOUNDED);
        self.bytes.is_some_and(|quota| used_bytes > limit(quota))
    }

    /// Whether a database that uses `used_bytes` is too large to keep compacted rows for readers. That is so at two thirds
    /// of the size from which writes wait, so that the rows are deleted before then.
    pub fn is_nearly_overgrown(&self, used_bytes: u64) -> bool {
        self.is_overgrown(used_bytes.saturating_add(used_bytes / 2))
    }

    /// Whether adding `cost` bytes would exceed the quota.
    pub fn would_overflow(&self, in_use: u64, cost: u64) -> bool {
        self.bytes.is_some_and(|quota| in_use.saturating_add(cost) > quota)
    }
}

/// Admits a command according to the bytes that it may add. A command that adds none always passes; any other may wait.
/// The caller keeps the reservation until the command is applied.
///
/// # Errors
/// `RequestTooLarge` beyond [`Buffer::CopiedValues`]. `NoSpace` while the alarm is on, when the disk is full and no
/// other voter serves or this member lags, and when the write would cross the quota; the last raises the alarm for the
/// whole cluster.
/// `TooManyRequests` while the deletion of compacted rows stays far behind.
/// Those of [`quorum_space::reserve`], and of [`quota_compaction::run`] if the write has to wait for a compaction.
pub(crate) async fn admit<'a>(space: &'a Space, op: &Op) -> Result<Option<Reservation<'a>>, Error> {
    let core = &*space.core;
    let cost = cost(core, op)?;
    if cost == 0 {
        return Ok(None);
    }
    if !core.disk_has_space() {
        // Log now, not at the next periodic check: the operator will look for the cause of this error.
        core.note_disk_space(false);
        // The client would not repeat the write, and the follower gets the entry whoever proposes it. Once the
        // follower lags, the client would not learn the outcome.
        if !core.node.another_voter_serves() || core.node.condition().is_lagging {
            return Err(Error::NoSpace);
        }
    }
    let reservation = quorum_space::reserve(space, cost).await?;
    if is_deletion_behind(space) {
        Box::pin(wait_for_deletion(space)).await?;
    }
    // Another member may have acknowledged the deletion, the compaction or the clearing of the alarm.
    if core.applied.is_out_of_space()
        || space.quota.would_overflow(core.applied.bytes_in_use(), cost)
    {
        core.catch_up().await;
    }
    if core.applied.is_out_of_space() {
        return Err(Error::NoSpace);
    }
    // A compaction and the alarm affect every member, and a replica's quota may be smaller than the voters'.
    let is_replica = || core.voting_status() == raft::VotingStatus::Replica;
    let mut in_use = core.applied.bytes_in_use();
    if space.quota.would_overflow(in_use, cost) {
        if quota_compaction::is_due(space, cost) && !is_replica() {
            Box::pin(quota_compaction::run(space, cost)).await?;
        }
        // The store knows of a compaction before `applied` does.
        in_use = core.store.read(|store| store.bytes_in_use());
    }
    if space.quota.warns(in_use) {
        tracing::warn!(
            quota_bytes = space.quota.bytes(),
            in_use_bytes = in_use,
            "database is close to its quota: delete keys and compact history, or raise --quota-backend-bytes"
        );
    }
    if !space.quota.would_overflow(in_use, cost) {
        return Ok(Some(reservation));
    }
    request_stages::passed(Stage::Checks);
    if !is_replica() {
        Box::pin(raise(space)).await;
    }
    request_stages::passed(Stage::Quota);
    Err(Error::NoSpace)
}

fn is_deletion_behind(space: &Space) -> bool {
    let backend = space.core.node.backend();
    let used_bytes = backend.size_bytes().saturating_sub(backend.reclaimable_bytes());
    space.quota.is_overgrown(used_bytes) && space.core.applied.has_rows_to_remove()
}

async fn wait_for_deletion(space: &Space) -> Result<(), Error> {
    let deletion = async {
        while is_deletion_behind(space) {
            tokio::time::sleep(DELETION_CHECK_INTERVAL).await;
        }
    };
    tokio::time::timeout(DELETION_WAIT_MAX, deletion).await.map_err(|_| Error::TooManyRequests)
}

/// The bytes that `op` may add to the store.
fn cost(core: &Core, op: &Op) -> Result<u64, Error> {
    Ok(match op {
        Op::Put(put) => store::put_cost(put) + copied_bytes(core, op)?,
        Op::Txn(txn) => store::txn_cost(txn) + copied_bytes(core, op)?,
        Op::LeaseGrant(_) => store::LEASE_COST_BYTES,
        Op::V2(request) => request.write.cost() + directory_bytes(core, &request.write) as u64,
        _ => 0,
    })
}

/// The bytes that the `ignore_value` puts of `op` write in addition to the request's own content.
fn copied_bytes(core: &Core, op: &Op) -> Result<u64, Error> {
    if !op.copies_values() {
        return Ok(0);
    }
    let bytes = core.store.read(|store| store.copied_bytes(op));
    if bytes > Buffer::CopiedValues.bytes() as u64 {
        Err(Error::RequestTooLarge)
    } else {
        Ok(bytes)
    }
}

/// The bytes of the paths of the directories that a v2 write would create; 0 if there can be only a few.
pub fn directory_bytes(core: &Core, write: &Write) -> usize {
    if write.directory_bytes_max() <= DIRECTORY_BYTES_UNCOUNTED {
        return 0;
    }
    core.store.read(|store| store.v2().missing_directory_bytes(write))
}

/// Marks the alarm as being raised until dropped, which includes cancellation by the client.
struct RaiseGuard<'a>(&'a AtomicBool);

impl<'a> RaiseGuard<'a> {
    /// Returns `None` if another task is already raising the alarm.
    fn begin(flag: &'a AtomicBool) -> Option<Self> {
        (!flag.swap(true, Ordering::AcqRel)).then(|| Self(flag))
    }
}

impl Drop for RaiseGuard<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Release);
    }
}

async fn raise(space: &Space) {
    let Some(_raising) = RaiseGuard::begin(&space.quota.raising) else { return };
    space.quota.set_full(true);
    tracing::warn!(
        quota_bytes = space.quota.bytes(),
        in_use_bytes = space.core.applied.bytes_in_use(),
        "database quota exceeded (alarm NOSPACE): writes are refused until keys are deleted and history is \
         compacted"
    );
    if let Err(error) = propose(&space.core, AlarmAction::Activate).await {
        tracing::warn!(%error, "cannot raise the NOSPACE alarm");
    }
}

/// Raises or clears this member's NOSPACE alarm.
///
/// # Errors
/// Those of a proposal.
pub async fn propose(core: &Core, action: AlarmAction) -> Result<(), Error> {
    propose_for(core, core.id(), action).await
}

/// Raises or clears the NOSPACE alarm of the member `member_id`.
///
/// # Errors
/// Those of a proposal.
pub async fn propose_for(core: &Core, member_id: u64, action: AlarmAction) -> Result<(), Error> {
    let request =
        AlarmRequest { action: action.into(), member_id, alarm: AlarmType::Nospace.into() };
    core.node.propose_op(Op::Alarm(request)).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nospace_alarm_clears_only_well_below_the_quota() {
        let quota = Quota::new(Some(1000));
        assert!(!quota.would_overflow(900, 100));
        assert!(quota.would_overflow(900, 101));
        assert!(!quota.can_clear_alarm(900));
        assert!(quota.can_clear_alarm(899));
        assert!(!Quota::new(None).would_overflow(u64::MAX, 1));
        assert!(Quota::new(None).can_clear_alarm(u64::MAX));
        let small = Quota::new(Some(50));
        assert!(!small.can_clear_alarm(45));
        assert!(small.can_clear_alarm(44), "a percentage of a small quota must not round to zero");
    }

    #[tokio::test]
    async fn cancelled_request_does_not_block_raising_the_alarm() {
        let quota = Quota::new(Some(1));
        let mut raising = Box::pin(async {
            let _raising =
                RaiseGuard::begin(&quota.raising).expect("the alarm is not being raised");
            std::future::pending::<()>().await;
        });
        assert!(futures::poll!(&mut raising).is_pending());
        assert!(RaiseGuard::begin(&quota.raising).is_none(), "one at a time");
        assert!(
            RaiseGuard::begin(&quota.raising).is_none(),
            "a rejected attempt must not release the guard"
        );
        drop(raising);
        assert!(RaiseGuard::begin(&quota.raising).is_some());
    }

    #[test]
    fn database_is_bounded_by_a_multiple_of_the_quota() {
        let is_overgrown = |quota, used_bytes| Quota::new(quota).is_overgrown(used_bytes);
        assert_eq!(
            [3 << 30, (3 << 30) + 1].map(|it| is_overgrown(Some(1 << 30), it)),
            [false, true]
        );
        assert!(!is_overgrown(Some(1000), DATABASE_BYTES_UNBOUNDED));
        assert!(!is_overgrown(None, u64::MAX));
        let quota = Quota::new(Some(1 << 30));
        assert_eq!([2 << 30, (2 << 30) + 1].map(|it| quota.is_nearly_overgrown(it)), [false, true]);
    }

    #[test]
    fn quota_warning_is_logged_once_as_usage_crosses_the_threshold() {
        let quota = Quota::new(Some(1000));
        assert!(!quota.warns(799));
        assert!(quota.warns(800));
        assert!(!quota.warns(999), "already warned");
        assert!(!quota.warns(760), "a small drop does not reset the warning");
        assert!(!quota.warns(800));
        assert!(!quota.warns(749));
        assert!(quota.warns(800), "usage dropped enough to reset the warning");
        assert!(!Quota::new(None).warns(u64::MAX));
    }
}
