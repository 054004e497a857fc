//! The cluster lifecycle in the charm: deployment, scaling, and the loss of leaders, hooks and machines. Runs real
//! hooks and members in the Juju simulator.

use crate::common::Suite;
use crate::{deploy, faults, scale, seeds};

pub fn add(suite: &mut Suite<'_>) {
    suite.case("one_unit_becomes_a_cluster", deploy::one);
    suite.case("three_units_at_deploy_become_one_cluster", deploy::three);
    suite.case("two_units_added_at_once_join", deploy::two_added);
    suite.case("scale_1_3_5_3_1_under_load", scale::to_five_and_back);
    suite.case("the_juju_leader_is_removed", scale::without_juju_leader);
    suite.case("the_raft_leader_is_removed_under_load", scale::without_raft_leader);

    suite.case("a_member_resumes_after_power_loss", faults::power_comes_back);
    suite.case("all_members_resume_after_power_loss", faults::power_fails_everywhere);
    suite.fault("lost_quorum_blocks", faults::quorum_lost);
    suite.case("hooks_killed_after_19_tool_calls_are_repeated", || faults::killed_hooks(19));
    suite.case("seed_00", || seeds::life(0));
    if let Some(seed) = seeds::asked() {
        suite.case(format!("seed_asked_{seed}"), move || seeds::life(seed));
    }
}
