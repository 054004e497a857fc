//! The cluster lifecycle in the charm: deployment, scaling, and the loss of leaders, hooks and machines. Runs real
//! hooks and members in the Juju simulator.

use quorate_tests::cases;

use crate::common::Suite;
use crate::{deploy, faults, scale, seeds};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.case(),
        deploy::one_unit_becomes_a_cluster,
        deploy::three_units_at_deploy_become_one_cluster,
        deploy::two_units_added_at_once_join,
        scale::scale_1_3_5_3_1_under_load,
        scale::the_juju_leader_is_removed,
        scale::the_raft_leader_is_removed_under_load
    );

    cases!(
        suite.case(),
        faults::a_member_resumes_after_power_loss,
        faults::all_members_resume_after_power_loss
    );
    cases!(suite.fault(), faults::lost_quorum_blocks);
    suite.case("hooks_killed_after_19_tool_calls_are_repeated", || faults::killed_hooks(19));
    suite.case("seed_00", || seeds::life(0));
    if let Some(seed) = seeds::asked() {
        suite.case(format!("seed_asked_{seed}"), move || seeds::life(seed));
    }
}
