//! Permanent quorum loss: `quorate recover`, and `--force-new-cluster` on both Quorate and etcd.

mod edge_cases;
mod forced;
mod interrupted;
mod lost;
mod old_data;
mod program;
mod restored;
mod revoked;
mod secured;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    suite.on_ours("two_of_three_are_destroyed_under_writes_and_come_back", None, lost::destroyed);
    suite.on_ours(
        "members_with_old_data_join_and_form_no_second_cluster",
        None,
        old_data::come_back,
    );
    suite.on_ours("archive_is_restored_with_the_writes_in_its_log", None, restored::archive);
    suite.on_ours("same_snapshot_is_restored_again_after_a_recovery", None, restored::twice);
    suite.on_ours("term_does_not_fall_in_a_repeated_restore", None, restored::term);
    suite.on_ours("term_does_not_fall_with_force_new_cluster", None, forced::term);
    suite.on_ours("a_recovery_that_is_killed_is_repeated", None, interrupted::killed);
    suite.on_each("force_new_cluster_restarts_the_survivor_alone", forced::alone);
    suite.on_ours("force_new_cluster_is_refused_while_other_members_run", None, forced::others);
    suite.on_ours("healthy_cluster_is_not_recovered", None, edge_cases::not_lost);
    suite.on_ours("a_learner_may_be_the_survivor", None, edge_cases::learner);
    suite.on_ours("peers_are_queried_over_tls", None, secured::over_tls);
    suite.on_ours("revoked_quorum_learns_of_the_recovery", None, revoked::from_a_member);
    suite.on_ours("revoked_quorum_learns_of_the_recovery_from_a_seed", None, revoked::from_a_seed);
    suite.on_ours("revoked_member_learns_only_of_its_removal", None, revoked::removal);
}
