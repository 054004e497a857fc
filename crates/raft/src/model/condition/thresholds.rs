//! Every time and count that the judge uses, with its reason.

use std::time::Duration;

use crate::model::timers::Timers;

const SECOND: Duration = Duration::from_secs(1);

/// The pause between two samples.
pub(crate) const SAMPLE_PAUSE: Duration = Duration::from_millis(250);

/// The judge's thresholds for one member. [`Thresholds::new`] has the values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Thresholds {
    pub(crate) suspended_after: Duration,
    pub(crate) pause_counted_max: Duration,

    pub(crate) stalled_after: Duration,
    pub(crate) copy_bytes_per_second: u64,
    pub(crate) copy_allowance_max: Duration,
    pub(crate) slow_sync: Duration,
    pub(crate) slow_sync_gap: Duration,
    pub(crate) slow_sync_remembered: Duration,

    pub(crate) silent_after: Duration,
    pub(crate) leaderless_after: Duration,
    pub(crate) cut_off_after: Duration,
    pub(crate) lagging_after: Duration,
    pub(crate) prompt_commit: Duration,
    pub(crate) prompt_write: Duration,
    pub(crate) slow_write: Duration,
    pub(crate) light_writes_max: usize,
    pub(crate) light_bytes_max: usize,

    pub(crate) stalled_leader_after: Duration,
    pub(crate) slow_leader_after: Option<Duration>,
    pub(crate) link_bytes_per_second: u64,
    pub(crate) link_allowance_max: Duration,
    pub(crate) blocking_leader_after: Duration,
    pub(crate) blocking_forgotten_slower: u32,
    pub(crate) reach_pause: Duration,
    pub(crate) drain_above_sync: Duration,
    pub(crate) drain: Duration,
    pub(crate) handover_takes: Duration,
    pub(crate) handover_pause: Duration,
    pub(crate) preferred_after: Duration,
    pub(crate) tiebreaker_leads: Duration,
    pub(crate) backoff: Duration,
    pub(crate) links_backoff: Duration,

    pub(crate) steady_after: Duration,
    pub(crate) streams_end_after: Duration,
    pub(crate) without_others_max: Duration,
    pub(crate) hold: Duration,
    pub(crate) relapse_within: Duration,
    pub(crate) hold_after_relapse: Duration,
    pub(crate) probes_needed: u32,
}

impl Thresholds {
    /// The table. A leader keeps a log that is merely slow unless it `is_self_healing`.
    pub(crate) fn new(election_timeout: Duration, timers: Timers, is_self_healing: bool) -> Self {
        // Operators raise the election timeout where writes take longer.
        let unit = election_timeout.max(SECOND);
        Self {
            // A sample this late means that the process did not run, which says nothing about its disks.
            suspended_after: 2 * SAMPLE_PAUSE,
            // The most that one pause adds to a time: a suspended process has had no chance to find its leader.
            pause_counted_max: 3 * SAMPLE_PAUSE,

            // Less than the 5 s after which many clients give up.
            stalled_after: (3 * SECOND).max(2 * election_timeout),
            // A slow but sound disk, and the longest that one large checkpoint may take on it.
            copy_bytes_per_second: 20 << 20,
            copy_allowance_max: 60 * SECOND,
            // Ten times what a busy cloud volume needs.
            slow_sync: SECOND / 4,
            // Slow fsyncs that are further apart are spikes, and no run.
            slow_sync_gap: 2 * SECOND,
            // Keeps leadership from rotating among slow disks.
            slow_sync_remembered: timers.scaled(60 * SECOND).max(10 * SECOND),

            // Eight echoes in a row.
            silent_after: 2 * election_timeout,
            // Counted from the leader's silence. Longer than an election.
            leaderless_after: 2 * unit,
            // Also counted from the leader's silence. Outlasts a network outage of 4 s and the reconnection after it,
            // and ends before the first client that found no leader gives up.
            cut_off_after: 6 * unit - 2 * election_timeout,
            // Less than the 5 s after which many clients give up.
            lagging_after: 4 * SECOND,
            // How long a leader's entry may wait.
            prompt_commit: unit,
            // How long a probe may take. A leader that cannot commit a write has reported that by then.
            prompt_write: unit.mul_f64(1.5),
            // Half of the clients' 5 s. The other half is left for the writes in flight.
            slow_write: unit.mul_f64(2.5),
            // With more in flight, the member's own clients may be the cause, and would overload any other member too.
            light_writes_max: 256,
            light_bytes_max: 1 << 20,

            // Heartbeats do not touch the disk, so raft would keep such a leader (etcd issue 13527).
            stalled_leader_after: 2 * election_timeout,
            // Such a leader still commits with its followers' disks, so there is no hurry.
            slow_leader_after: is_self_healing.then(|| timers.scaled(10 * SECOND).max(3 * SECOND)),
            // A slow but sound link. A client's write has timed out after the longest allowance.
            link_bytes_per_second: 100_000,
            link_allowance_max: 4 * SECOND + 2 * election_timeout,
            // Longer than a dead connection takes to be replaced once the network is back.
            blocking_leader_after: unit.mul_f64(1.5),
            // A link that loses packets lets some entries through promptly.
            blocking_forgotten_slower: 8,
            // Each measurement opens a connection to every voter.
            reach_pause: 2 * unit,
            // To follow a successor, a leader syncs its pending entries and two votes. That then outlasts 5 s.
            drain_above_sync: 3 * SECOND / 4,
            // One pause to steer the clients away, and two for their last writes.
            drain: 3 * SAMPLE_PAUSE,
            // A transfer that fails, and the election after it.
            handover_takes: 4 * unit,
            // Keeps leadership from rotating while all members have the same fault.
            handover_pause: 10 * unit,
            // A member that has just started or recovered may fail again at once.
            preferred_after: timers.scaled(10 * SECOND).max(3 * unit),
            // The clients have written again by then, and the others have told of any backoff.
            tiebreaker_leads: 2 * unit,
            // Every transfer costs the clients a short pause, and extends their leases.
            backoff: timers
                .scaled(host::limit::<u32>("leader backoff seconds", 600, 60..=600) * SECOND),
            // If the clients overload every link, an idle follower passes the measurement and then leads no better.
            links_backoff: 30 * unit,

            // A member behind a link that loses packets serves for moments at a time.
            steady_after: 2 * SECOND,
            // A short fault ends no watch.
            streams_end_after: 5 * SECOND,
            // Longer than an election among the others.
            without_others_max: 3 * SECOND,
            hold: 2 * SECOND,
            // A disk that stalls every few seconds does not move the clients back and forth.
            relapse_within: 10 * SECOND,
            hold_after_relapse: 8 * SECOND,
            // One quick write can be luck.
            probes_needed: 3,
        }
    }

    /// The longest that a check waits for the disks: enough for the judge to find a stall.
    pub(crate) fn disk_check_max(&self) -> Duration {
        self.stalled_after + 3 * SAMPLE_PAUSE
    }

    /// The extra time for a step of a disk's writer that copies or frees this many bytes.
    pub(super) fn copy_allowance(&self, bytes: u64) -> Duration {
        self.copy_allowance_max.min(Duration::from_secs(bytes / self.copy_bytes_per_second))
    }

    /// The extra time for sending this many bytes to the followers.
    pub(super) fn link_allowance(&self, bytes: u64) -> Duration {
        let seconds = bytes as f64 / self.link_bytes_per_second as f64;
        self.link_allowance_max.min(Duration::from_secs_f64(seconds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The simulator's scripts shorten this pause, and show that it is kept.
    #[test]
    fn priorities_pause_for_ten_minutes_at_any_election_timeout() {
        for election_timeout in [SECOND / 10, SECOND, 5 * SECOND] {
            let limits = Thresholds::new(election_timeout, Timers::default(), true);
            assert_eq!(limits.backoff, Duration::from_mins(10));
        }
    }
}
