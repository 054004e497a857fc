//! Regression tests for elections that interrupt each other.

use std::time::Duration;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::setup::Setup;

pub const ALL: &[Scenario] =
    &[("member_with_a_fast_disk_waits_for_slow_voters", fast_member_waits_for_slow_voters)];

/// Its next pre-vote reaches the voters while they are still writing their votes. Which response it sees first
/// depends on the timing, so the election is held several times.
fn fast_member_waits_for_slow_voters() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (fast, slow) = (0, 1);
    for sync_ms in [450, 500, 550, 600, 650, 700] {
        script.suffer(Fault::MoveLeader(slow), 2);
        script.begin(Fault::SlowDisk(vec![1, 2], Duration::from_millis(sync_ms)));
        script.suffer(Fault::MoveLeader(fast), 2);
        script.expect_new_leader(5, slow);
        script.end_faults();
        script.expect_healthy(15);
    }
    script
}
