//! Auto-compaction: every member watches the revision, the leader proposes what the policy decides.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::CompactionRequest;
use store::Op;
use tokio::time::Instant;

use super::by_revision;
use super::by_time::Periodic;
use crate::config::AutoCompaction;
use crate::member::Member;

/// Interval between checks for compactable history during a NOSPACE alarm.
const CHECK_INTERVAL_WHEN_FULL: Duration = Duration::from_secs(1);

/// A compaction policy and its state.
enum Policy {
    Periodic(Periodic),
    Revisions(u64),
}

impl Policy {
    fn new(mode: AutoCompaction) -> Option<Self> {
        match mode {
            AutoCompaction::Off => None,
            AutoCompaction::Periodic(retention) => {
                let retention_ms = u64::try_from(retention.as_millis()).unwrap_or(u64::MAX / 2);
                Some(Self::Periodic(Periodic::new(retention_ms)))
            }
            AutoCompaction::Revisions(keep) => Some(Self::Revisions(keep)),
        }
    }

    fn pause(&self) -> Duration {
        Duration::from_millis(match self {
            Self::Periodic(periodic) => periodic.sample_every_ms(),
            Self::Revisions(_) => by_revision::CHECK_EVERY_MS,
        })
    }

    /// Samples the current revision and returns the revision to compact to, if a compaction is due.
    fn look(&mut self, now_ms: u64, current: i64, compacted: i64) -> Option<i64> {
        match self {
            Self::Periodic(periodic) => periodic.sample(now_ms, current, compacted),
            Self::Revisions(keep) => by_revision::target(current, compacted, *keep),
        }
    }

    /// The revision that the retention allows compacting to, whether or not a compaction is due.
    fn allows(&self, now_ms: u64, current: i64, compacted: i64) -> Option<i64> {
        match self {
            Self::Periodic(periodic) => periodic
                .expired(now_ms)
                .map(|(_, target)| target)
                .filter(|it| *it > compacted.max(0)),
            Self::Revisions(keep) => by_revision::target(current, compacted, *keep),
        }
    }

    fn compacted(&mut self, now_ms: u64) {
        if let Self::Periodic(periodic) = self {
            periodic.compacted(now_ms);
        }
    }
}

/// Compacts as configured while this member leads, until the node stops. A member that does not
/// lead wakes up for its samples: ten times in a retention, every six minutes at most.
pub async fn run(member: Arc<Member>, mode: AutoCompaction) {
    let Some(mut policy) = Policy::new(mode) else { return };
    let started = Instant::now();
    let now_ms = || started.elapsed().as_millis() as u64;
    loop {
        let (current, compacted) =
            (member.store.current_revision(), member.store.compact_revision());
        // etcd samples the revision immediately and compacts only after the first interval.
        let target = policy.look(now_ms(), current, compacted);
        if let Policy::Periodic(periodic) = &policy
            && let Some((_, revision)) = periodic.expired(now_ms())
        {
            member.space.compaction.set_expired_revision(revision);
        }
        if let Some(revision) = target
            && member.node.status().is_leader
            && compact(&member, revision).await
        {
            policy.compacted(now_ms());
        }
        // Only the timeout ends this wait.
        let _ = tokio::time::timeout(policy.pause(), compact_on_nospace(&member, &policy, now_ms))
            .await;
    }
}

/// During a NOSPACE alarm, compacts without waiting for the interval, but never into the retention.
async fn compact_on_nospace(member: &Member, policy: &Policy, now_ms: impl Fn() -> u64) {
    let mut alarms = member.applied.alarms.subscribe();
    while alarms.wait_for(|_| member.applied.is_out_of_space()).await.is_ok() {
        let store = &member.store;
        let target = policy.allows(now_ms(), store.current_revision(), store.compact_revision());
        if let Some(revision) = target
            && member.node.status().is_leader
        {
            compact(member, revision).await;
        }
        tokio::time::sleep(CHECK_INTERVAL_WHEN_FULL).await;
    }
}

/// Returns true if history is compacted up to `revision`, by this call or an earlier one.
async fn compact(member: &Member, revision: i64) -> bool {
    let request = CompactionRequest { revision, physical: false };
    match member.node.propose_op(Op::Compact(request)).await {
        Ok(_) => {
            tracing::info!(revision, "compacted as configured by --auto-compaction-mode");
            true
        }
        // Already compacted by someone else.
        Err(Error::Compacted) => true,
        Err(error) => {
            tracing::warn!(revision, %error, "auto compaction failed; retrying later");
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60_000;

    #[test]
    fn check_interval_of_each_mode_matches_etcd() {
        let pause = |mode| Policy::new(mode).map(|policy| policy.pause());
        let minutes = |count| Some(Duration::from_millis(count * MINUTE_MS));
        let periodic = |hours: u64| AutoCompaction::Periodic(Duration::from_secs(hours * 3600));
        assert_eq!(pause(AutoCompaction::Off), None);
        assert_eq!(pause(periodic(1)), minutes(6));
        assert_eq!(pause(periodic(8)), minutes(6));
        let five_minutes = AutoCompaction::Periodic(Duration::from_secs(300));
        assert_eq!(pause(five_minutes), Some(Duration::from_secs(30)));
        assert_eq!(pause(AutoCompaction::Revisions(1000)), minutes(5));
        assert!(pause(AutoCompaction::Periodic(Duration::MAX)).is_some(), "no overflow");
    }

    #[test]
    fn nospace_compacts_early_but_respects_the_retention() {
        let mut policy = Policy::Periodic(Periodic::new(10 * MINUTE_MS));
        policy.look(0, 100, -1);
        policy.look(MINUTE_MS, 200, -1);
        assert_eq!(policy.allows(9 * MINUTE_MS, 900, -1), None);
        policy.compacted(10 * MINUTE_MS);
        assert_eq!(policy.look(11 * MINUTE_MS, 900, 100), None);
        assert_eq!(policy.allows(11 * MINUTE_MS, 900, 100), Some(200));
        assert_eq!(policy.allows(11 * MINUTE_MS, 900, 200), None);
    }

    #[test]
    fn revision_mode_ignores_time() {
        let mut policy = Policy::new(AutoCompaction::Revisions(10)).expect("a policy");
        assert_eq!(policy.look(0, 100, -1), Some(90));
        policy.compacted(0);
        assert_eq!(policy.look(5 * MINUTE_MS, 101, 90), Some(91));
        assert_eq!(policy.look(10 * MINUTE_MS, 101, 91), None);
    }
}
