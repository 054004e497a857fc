//! Regression tests for elections that interrupt each other or a leader.

use std::time::Duration;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::restrictions::check_leader_leases;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("member_with_a_fast_disk_waits_for_slow_voters", fast_member_waits_for_slow_voters),
    ("restarted_voter_keeps_its_promise", restarted_voter_keeps_its_promise),
];

/// Its next pre-vote reaches the voters while they are still writing their votes. Which response it sees first
/// depends on the timing, so the election is held several times.
fn fast_member_waits_for_slow_voters() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (fast, slow) = (0, 1);
    for sync_ms in [450, 500, 550, 600, 650, 700] {
        script.suffer(Fault::MoveLeader(slow), 2);
        script.begin(Fault::SlowDisk(vec![1, 2], Disks::Both, Duration::from_millis(sync_ms)));
        script.suffer(Fault::MoveLeader(fast), 2);
        script.expect_new_leader(5, slow);
        script.end_faults();
        script.expect_healthy(15);
    }
    script
}

/// The leader relies on the voter's last acknowledgement, while the third member asks for votes twice a second. The
/// restart must fall just before such a request, so it is repeated at different times.
fn restarted_voter_keeps_its_promise() -> Script {
    let setup = Setup { is_self_healing: false, restarts_at_once: true, ..Setup::of_size(3) };
    let mut script = Script::running(setup);
    // Otherwise the candidate's log would fall behind.
    script.clients.set_read_only(true);
    for round in 0..12 {
        script.wait(1);
        let (leader, followers) = (script.leader(), script.followers());
        let (voter, candidate) = (followers[0], followers[1]);
        script.begin(Fault::Partition(vec![leader], vec![candidate]));
        script.run_for(Duration::from_millis(1500 + 50 * round));
        script.begin(Fault::Partition(vec![leader], vec![voter]));
        script.inject(Fault::Kill(vec![voter]), Duration::ZERO);
        script.run_until(Duration::from_secs(1), |it| check_leader_leases(&it.cluster).is_err());
        assert_eq!(check_leader_leases(&script.cluster), Ok(()));
        script.end_faults();
        script.expect_healthy(20);
    }
    script.clients.set_read_only(false);
    script
}
