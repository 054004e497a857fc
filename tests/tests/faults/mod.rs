//! Fault injection with real processes. Quorate only.
//!
//! Every crash test ends with the same checks: each acknowledged write is present with its value, the history is
//! linearizable ([`quorate_tests::History`]), and all members have the same hash.

mod crash;
mod disks;
mod foreign_connections;
mod joining;
mod leaders;
mod leases;
pub mod load;
pub mod membership;
mod refusals;
mod service;

use quorate_tests::{Suite, cannot_mount};

pub fn add(suite: &mut Suite) {
    service::add(suite);
    suite.on_ours("members_killed_in_a_loop_lose_nothing", None, crash::members_killed_in_a_loop);
    suite.on_ours("a_single_member_killed_under_load_loses_nothing", None, crash::single_member);
    suite.on_ours("all_members_killed_at_once_come_back", None, crash::all_at_once);
    suite.on_ours("a_killed_leader_is_replaced", None, leaders::killed);
    suite.on_ours("five_members_survive_the_loss_of_two", None, leaders::five_lose_two);
    suite.on_ours("a_paused_leader_is_replaced_and_steps_down", None, leaders::paused);
    suite.on_ours("terminated_leader_transfers_leadership_at_once", None, leaders::terminated);
    suite.on_ours(
        "a_lease_keeps_its_deadline_across_elections_and_restarts",
        None,
        leases::remaining_ttl_survives,
    );
    suite.on_ours("without_a_quorum_nothing_is_acknowledged", None, leaders::no_majority);
    suite.on_ours("lagging_follower_gets_a_snapshot", None, membership::snapshot_catch_up);
    suite.on_ours("a_member_is_replaced_under_load", None, membership::replaced);
    suite.on_ours("a_learner_joins_under_load_and_is_promoted", None, membership::learner);
    suite.on_ours("removed_member_exits_and_stays_out", None, membership::removed);
    suite.on_ours(
        "removal_that_would_lose_quorum_is_rejected",
        None,
        membership::removal_without_majority,
    );
    suite.on_ours(
        "two_of_three_accept_writes_when_one_dies_before_the_third_starts",
        None,
        joining::two_of_three_write_on,
    );
    suite.on_ours(
        "one_of_five_is_dead_and_its_replacement_is_added",
        None,
        joining::one_of_five_is_replaced,
    );
    suite.on_ours("a_follower_with_a_wiped_disk_does_not_vote", None, membership::wiped);
    suite.on_ours(
        "a_member_of_another_cluster_does_not_join",
        None,
        foreign_connections::other_cluster,
    );
    suite.on_ours("garbage_on_both_ports_does_no_harm", None, foreign_connections::garbage);
    suite.on_ours("partial_frame_blocks_no_other_client", None, foreign_connections::half_a_frame);
    suite.on_ours("wrong_flags_and_variables_are_named", None, refusals::flags);
    suite.on_ours(
        "member_missing_from_initial_cluster_is_rejected",
        None,
        refusals::wrong_initial_cluster,
    );
    suite.on_ours("a_port_in_use_is_named", None, refusals::port_in_use);
    suite.on_ours(
        "a_second_process_on_a_data_directory_is_refused",
        None,
        refusals::second_process,
    );
    suite.on_ours("a_torn_end_of_the_log_is_dropped", None, disks::torn_end);
    suite.on_ours(
        "a_corrupt_middle_of_the_log_is_refused_with_advice",
        None,
        disks::corrupt_middle,
    );
    suite.on_ours("a_read_only_directory_is_named", cannot_mount(), disks::read_only);
    suite.on_ours("a_full_disk_loses_nothing", cannot_mount(), disks::full);
    suite.on_ours(
        "leader_with_a_full_disk_transfers_leadership",
        cannot_mount(),
        disks::full_leader,
    );
    suite.on_ours(
        "snapshot_that_does_not_fit_waits_for_disk_space",
        cannot_mount(),
        disks::snapshot_without_space,
    );
    suite.on_ours("backup_needs_no_disk_space", cannot_mount(), disks::backup_without_space);
}
