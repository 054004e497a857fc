//! The charm's timeouts.

use std::time::Duration;

/// Timeouts of a hook's waits.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// A restarted member must be ready within this time, or the change is rolled back.
    pub ready_max: Duration,
    /// How long a voter that has just restarted may stay unreachable before it counts as a fault.
    pub settle_max: Duration,
    /// How long an action waits for the restart lock. Longer than [`LOCK_TTL`], so that a dead holder's lock expires first.
    pub lock_max: Duration,
    /// Without a quorum the lock cannot be acquired. After this time the restart proceeds anyway, because it may
    /// restore the quorum.
    pub no_quorum_max: Duration,
    /// How long a unit's last hook keeps trying to leave the cluster. After that the Juju leader must remove the member.
    pub leave_max: Duration,
    /// How long to keep asking a unit that is not yet a member to leave. Its join may be just completing.
    pub no_member_max: Duration,
    /// After this time a member has reloaded its trusted CAs even without a signal, because it checks every 5 s.
    pub reload: Duration,
    /// Interval between retries.
    pub poll: Duration,
}

/// TTL of a lock that its holder does not release. It exceeds the longest downtime: stopping the old process, waiting
/// for and stopping the new one, and waiting for the old one again.
pub const LOCK_TTL: Duration = Duration::from_secs(240);

impl Default for Limits {
    fn default() -> Self {
        Self {
            ready_max: Duration::from_secs(60),
            settle_max: Duration::from_secs(10),
            lock_max: Duration::from_secs(270),
            no_quorum_max: Duration::from_secs(20),
            leave_max: Duration::from_secs(120),
            no_member_max: Duration::from_secs(15),
            reload: Duration::from_secs(7),
            poll: Duration::from_millis(200),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::trial::TRIAL_TTL;

    /// The stop timeout in the systemd unit file.
    fn stop_max() -> Duration {
        let unit = include_str!("../../../deploy/quorate.service.in");
        let mut settings = unit.lines().filter_map(|line| line.strip_prefix("TimeoutStopSec="));
        Duration::from_secs(settings.next().unwrap().parse().unwrap())
    }

    #[test]
    fn restart_lock_outlasts_a_hanging_release_and_its_rollback() {
        let limits = Limits::default();
        assert!(LOCK_TTL >= 2 * (stop_max() + limits.ready_max));
        assert!(limits.lock_max > LOCK_TTL, "the wait must outlast the lock of a dead holder");
    }

    /// A hook that started before the failed unit wrote its databag learns of the failure only from the trial lock.
    #[test]
    fn trial_lock_outlasts_hooks_that_have_not_seen_the_failure() {
        assert!(TRIAL_TTL > LOCK_TTL + Limits::default().lock_max);
    }
}
