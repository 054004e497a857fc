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

use quorate_tests::{Suite, cannot_mount, cases};

pub fn add(suite: &mut Suite) {
    service::add(suite);
    cases!(
        suite.on_ours(None),
        crash::members_killed_in_a_loop_lose_nothing,
        crash::a_single_member_killed_under_load_loses_nothing,
        crash::all_members_killed_at_once_come_back,
        leaders::a_killed_leader_is_replaced,
        leaders::five_members_survive_the_loss_of_two,
        leaders::a_paused_leader_is_replaced_and_steps_down,
        leaders::terminated_leader_transfers_leadership_at_once,
        leases::a_lease_keeps_its_deadline_across_elections_and_restarts,
        leaders::without_a_quorum_nothing_is_acknowledged,
        membership::lagging_follower_gets_a_snapshot,
        membership::a_member_is_replaced_under_load,
        membership::a_learner_joins_under_load_and_is_promoted,
        membership::removed_member_exits_and_stays_out,
        membership::removal_that_would_lose_quorum_is_rejected,
        joining::two_of_three_accept_writes_when_one_dies_before_the_third_starts,
        joining::one_of_five_is_dead_and_its_replacement_is_added,
        membership::a_follower_with_a_wiped_disk_does_not_vote,
        foreign_connections::a_member_of_another_cluster_does_not_join,
        foreign_connections::garbage_on_both_ports_does_no_harm,
        foreign_connections::partial_frame_blocks_no_other_client,
        refusals::wrong_flags_and_variables_are_named,
        refusals::member_missing_from_initial_cluster_is_rejected,
        refusals::a_port_in_use_is_named,
        refusals::a_second_process_on_a_data_directory_is_refused,
        disks::a_torn_end_of_the_log_is_dropped,
        disks::a_corrupt_middle_of_the_log_is_refused_with_advice
    );
    cases!(
        suite.on_ours(cannot_mount()),
        disks::a_read_only_directory_is_named,
        disks::a_full_disk_loses_nothing,
        disks::leader_with_a_full_disk_transfers_leadership,
        disks::two_full_disks_of_three_still_serve_deletions,
        disks::snapshot_that_does_not_fit_waits_for_disk_space,
        disks::backup_needs_no_disk_space
    );
}
