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

use quorate_tests::{Suite, cases};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        lost::two_of_three_are_destroyed_under_writes_and_come_back,
        old_data::members_with_old_data_join_and_form_no_second_cluster,
        restored::archive_is_restored_with_the_writes_in_its_log,
        restored::same_snapshot_is_restored_again_after_a_recovery,
        restored::term_does_not_fall_in_a_repeated_restore,
        forced::term_does_not_fall_with_force_new_cluster,
        interrupted::a_recovery_that_is_killed_is_repeated
    );
    cases!(suite.on_each(), forced::force_new_cluster_restarts_the_survivor_alone);
    cases!(
        suite.on_ours(None),
        forced::force_new_cluster_is_refused_while_other_members_run,
        edge_cases::healthy_cluster_is_not_recovered,
        edge_cases::a_learner_may_be_the_survivor,
        secured::peers_are_queried_over_tls,
        revoked::revoked_quorum_learns_of_the_recovery,
        revoked::revoked_quorum_learns_of_the_recovery_from_a_seed,
        revoked::revoked_member_learns_only_of_its_removal
    );
}
