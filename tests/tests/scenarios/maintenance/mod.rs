//! The leader's maintenance work: replacements, address changes, full and slow disks.

mod addresses;
mod crashes;
mod disks;
mod replacements;
mod sizes;
mod status;

use quorate_tests::{cases, extended};

use crate::scenarios::list::List;

pub fn register(list: &mut List) {
    cases!(list.run(7), addresses::all_resume_on_new_addresses);
    list.simulated(12, "address_changes");
    cases!(list.run(46), addresses::all_restart_while_dns_is_dead);
    register_disks(list);
    register_members(list);
    register_crashes(list);
}

fn register_disks(list: &mut List) {
    cases!(list.run(15), disks::a_disk_that_was_rolled_back_does_not_vote);
    cases!(list.run_unless(15, extended()), disks::old_copies_are_kept_and_can_be_recovered);
    cases!(list.run(18), disks::leader_with_a_corrupt_alarm_is_rebuilt);
    cases!(list.run(20), disks::a_full_disk_sheds_leadership_and_resumes);
    cases!(list.run(21), disks::full_disks_serve_reads_and_resume);
    cases!(
        list.run(22),
        disks::history_beyond_the_retention_is_compacted_at_the_quota,
        disks::without_a_retention_history_stays
    );
    cases!(
        list.run_unless(24, quorate_tests::lacks_strace()),
        disks::slow_leader_transfers_leadership
    );
}

fn register_members(list: &mut List) {
    cases!(list.run(31), replacements::two_lost_disks_of_five_are_replaced_in_turn);
    cases!(list.run(32), replacements::new_join_request_evicts_a_dead_joining_member);
    cases!(list.run(33), replacements::a_replacement_that_never_starts_is_evicted);
    cases!(
        list.run(34),
        replacements::removed_member_rejoins_with_a_new_id,
        replacements::scaled_in_member_stays_out
    );
    cases!(list.run(35), replacements::duplicate_member_name_is_rejected);
    cases!(
        list.run_unless(35, extended()),
        replacements::member_unreachable_only_from_the_leader_keeps_its_name
    );
    cases!(list.run(37), sizes::a_smaller_size_counts_once_all_agree);
    cases!(list.run(38), sizes::a_member_whose_pod_is_gone_is_removed);
    cases!(list.run(42), replacements::standbys_replace_a_minority_that_is_cut_off);
}

fn register_crashes(list: &mut List) {
    cases!(
        list.run(70),
        crashes::a_join_survives_every_crash,
        crashes::a_replacement_survives_every_crash,
        crashes::a_move_survives_every_crash,
        crashes::a_removal_survives_every_crash,
        crashes::a_leave_survives_every_crash
    );
    cases!(
        list.run_unless(70, extended()),
        crashes::leaving_member_that_crashes_stays_out,
        crashes::a_rollback_survives_a_crash
    );
}
