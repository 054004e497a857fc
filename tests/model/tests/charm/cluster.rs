//! The cluster lifecycle in the charm: deployment, scaling, and the loss of leaders, hooks and machines. Runs real
//! hooks and members in the Juju simulator.

use crate::common::{Suite, is_extended};
use crate::{deploy, faults, leaders, scale, seeds};

pub fn add(suite: &mut Suite<'_>) {
    suite.case("one_unit_becomes_a_cluster", deploy::one);
    suite.case("three_units_at_deploy_become_one_cluster", deploy::three);
    suite.case("two_units_added_at_once_join", deploy::two_added);
    suite.case("scale_1_3_5_3_1_under_load", scale::to_five_and_back);
    suite.case("the_juju_leader_is_removed", scale::without_juju_leader);
    suite.case("the_raft_leader_is_removed_under_load", scale::without_raft_leader);
    suite.case("juju_leader_moves_inside_leader_elected", leaders::in_the_middle_of_leader_elected);
    suite.case("juju_leader_moves_between_hooks", leaders::between_hooks);
    suite.case("juju_leader_moves_after_every_hook", leaders::after_every_hook);
    suite.case("the_bootstrap_unit_is_removed_during_bootstrap", leaders::bootstrap_unit_removed);
    suite.case("a_dead_raft_leader_is_replaced_and_cleaned_up", faults::dead_raft_leader);
    suite.case("a_dead_juju_leader_is_replaced_and_cleaned_up", faults::dead_juju_leader);
    suite.case("a_member_resumes_after_power_loss", faults::power_comes_back);
    suite.case("all_members_resume_after_power_loss", faults::power_fails_everywhere);
    suite.fault("dead_unit_and_leader_are_removed", faults::dead_unit_and_leader_removed);
    suite.fault("lost_quorum_blocks", faults::quorum_lost);
    for place in faults::places() {
        let name = format!("hooks_killed_after_{place:02}_tool_calls_are_repeated");
        suite.case(name, move || faults::killed_hooks(place));
    }
    if !is_extended() {
        let why = "long: set QUORATE_EXTENDED=1";
        suite.skipped("hooks_killed_at_every_place_are_repeated", why);
    }
    for seed in 0..if is_extended() { seeds::SEEDS_EXTENDED } else { seeds::SEEDS } {
        suite.case(format!("seed_{seed:02}"), move || seeds::life(seed));
    }
    if let Some(seed) = seeds::asked() {
        suite.case(format!("seed_asked_{seed}"), move || seeds::life(seed));
    }
}
