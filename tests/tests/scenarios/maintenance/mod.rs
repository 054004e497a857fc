//! The leader's maintenance work: replacements, address changes, full and slow disks.

mod addresses;
mod crashes;
mod disks;
mod replacements;
mod sizes;
mod status;

use quorate_tests::extended;

use crate::scenarios::list::List;

pub fn register(list: &mut List) {
    list.run(7, "all_resume_on_new_addresses", addresses::all_move);
    list.simulated(12, "address_changes");
    list.run(46, "all_restart_while_dns_is_dead", addresses::dns_dies);
    register_disks(list);
    register_members(list);
    register_crashes(list);
}

fn register_disks(list: &mut List) {
    list.run(15, "a_disk_that_was_rolled_back_does_not_vote", disks::rolled_back);
    list.run_unless(
        15,
        "old_copies_are_kept_and_can_be_recovered",
        extended(),
        disks::two_old_copies,
    );
    list.run(18, "leader_with_a_corrupt_alarm_is_rebuilt", disks::corrupt_leader);
    list.run(20, "a_full_disk_sheds_leadership_and_resumes", disks::one_is_full);
    list.run(21, "full_disks_serve_reads_and_resume", disks::all_are_full);
    list.run(
        22,
        "history_beyond_the_retention_is_compacted_at_the_quota",
        disks::quota_with_retention,
    );
    list.run(22, "without_a_retention_history_stays", disks::quota_without_retention);
    list.run_unless(
        24,
        "slow_leader_transfers_leadership",
        quorate_tests::lacks_strace(),
        disks::slow_leader,
    );
}

fn register_members(list: &mut List) {
    list.run(31, "two_lost_disks_of_five_are_replaced_in_turn", replacements::two_of_five);
    list.run(
        32,
        "new_join_request_evicts_a_dead_joining_member",
        replacements::dies_and_claims_again,
    );
    list.run(33, "a_replacement_that_never_starts_is_evicted", replacements::never_starts);
    list.run(34, "removed_member_rejoins_with_a_new_id", replacements::returns_and_is_wanted);
    list.run(34, "scaled_in_member_stays_out", replacements::returns_and_is_not_wanted);
    list.run(35, "duplicate_member_name_is_rejected", replacements::duplicate_name);
    let name = "member_unreachable_only_from_the_leader_keeps_its_name";
    list.run_unless(35, name, extended(), replacements::duplicate_name_during_partition);
    list.run(37, "a_smaller_size_counts_once_all_agree", sizes::shrinks_once_all_agree);
    list.run(38, "a_member_whose_pod_is_gone_is_removed", sizes::node_is_deleted);
    list.run(42, "standbys_replace_a_minority_that_is_cut_off", replacements::minority_is_replaced);
}

fn register_crashes(list: &mut List) {
    list.run(70, "a_join_survives_every_crash", crashes::join);
    list.run(70, "a_replacement_survives_every_crash", crashes::replace);
    list.run(70, "a_move_survives_every_crash", crashes::change_address);
    list.run(70, "a_removal_survives_every_crash", crashes::remove);
    list.run(70, "a_leave_survives_every_crash", crashes::leave);
    list.run_unless(70, "leaving_member_that_crashes_stays_out", extended(), crashes::leaver);
    list.run_unless(70, "a_rollback_survives_a_crash", extended(), crashes::roll_back);
}
