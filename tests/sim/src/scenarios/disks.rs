//! Disks that are missing, old, full, slow or failing.

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::setup::{Platform, Setup};

pub const ALL: &[Scenario] = &[
    ("row_10_leaders_disk_is_lost", leaders_disk_is_lost),
    ("row_14_volume_is_not_mounted", volume_is_not_mounted),
    ("row_15_disk_is_reverted", disk_is_reverted),
    ("row_19_database_lacks_entries", database_lacks_entries),
    ("row_21_all_disks_are_full", all_disks_are_full),
    ("row_23_disk_fails", disk_fails),
    ("row_24_leaders_disk_is_slow", leaders_disk_is_slow),
    ("row_30_all_disks_are_lost", all_disks_are_lost),
    ("row_31_two_of_five_disks_are_lost", two_of_five_disks_are_lost),
    ("operator_resolves_a_fork", || history_forks(Setup::of_size(3))),
    ("operator_resolves_a_fork_of_plain_members", || {
        history_forks(Setup {
            is_self_healing: false,
            platform: Platform::Hosts,
            ..Setup::of_size(3)
        })
    }),
];

/// A rolled-back disk elects a lagging member. The end of the run demands that following the advice heals the cluster.
fn history_forks(setup: Setup) -> Script {
    let mut script = Script::running(setup);
    let (leader, [lagging, rolled_back]) =
        (script.leader(), script.followers().try_into().expect("two"));
    script.begin(Fault::PowerCut(vec![lagging]));
    script.begin(Fault::RollBackDisk(rolled_back));
    script.wait(5);
    script.expect_writes();
    script.cluster.servers[leader].cut_power();
    script.end_faults();
    script.begin(Fault::PowerCut(vec![leader]));
    script.expect_writes();
    script.end_faults();
    script.expect_wait(30, "this member is fenced");
    let excuse = script.damage.excuse.expect("writes are lost");
    assert!(excuse.kept_revision > 1, "the writes before the faults are excused");
    script
}

fn leaders_disk_is_lost() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader) = (script.member_ids(), script.leader());
    script.suffer(Fault::WipeDisk(vec![leader]), 0);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn volume_is_not_mounted() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let before = script.member_ids();
    script.begin(Fault::Stop(vec![1, 2]));
    script.suffer(Fault::WipeDisk(vec![0]), 0);
    script.expect_no_writes(40);
    script.end_faults();
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn disk_is_reverted() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, victim) = (script.member_ids(), script.followers()[0]);
    script.suffer(Fault::RollBackDisk(victim), 15);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    assert!(!script.damage.has_excused());
    script
}

/// Without snapshots the database is hardly ever synced, so the power cut takes most of it.
fn database_lacks_entries() -> Script {
    let mut script = Script::running(Setup {
        snapshot_count: 100_000,
        batch_interval_ms: 3000,
        ..Setup::of_size(3)
    });
    let before = script.member_ids();
    script.suffer(Fault::PowerCut(vec![0, 1, 2]), 1);
    script.expect_same_members(15, &before)
}

fn all_disks_are_full() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let before = script.member_ids();
    script.begin(Fault::FullDisk(vec![0, 1, 2]));
    script.wait(5);
    script.expect_no_writes(10);
    let mut reading = script.cluster.members().into_iter();
    assert_eq!(reading.try_for_each(|id| script.read_all(id)), Ok(()));
    script.expect_same_members(15, &before)
}

fn disk_fails() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader) = (script.member_ids(), script.leader());
    script.begin(Fault::FailingDisk(leader));
    script.expect(10, "the member exits", |it| it.cluster.servers[leader].exit_error.is_some());
    script.wait(100);
    script.expect_writes();
    assert_eq!(script.member_ids(), before);
    script.end_faults();
    script.suffer(Fault::WipeDisk(vec![leader]), 0);
    script.expect_healthy(60);
    script
}

fn leaders_disk_is_slow() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader) = (script.member_ids(), script.leader());
    script.begin(Fault::SlowDisk(vec![leader], std::time::Duration::from_millis(400)));
    script.expect_new_leader(20, leader);
    script.expect_same_members(15, &before)
}

fn all_disks_are_lost() -> Script {
    let mut script = Script::running(Setup { has_witness: true, ..Setup::of_size(3) });
    script.suffer(Fault::WipeDisk(vec![0, 1, 2]), 0);
    script.expect_no_writes(90);
    script.expect_wait(1, "cluster");
    script
}

fn two_of_five_disks_are_lost() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let (before, victims) = (script.member_ids(), vec![script.leader(), script.followers()[0]]);
    script.suffer(Fault::WipeDisk(victims), 0);
    script.expect_writes();
    script.expect_healthy(180);
    assert_eq!(script.replaced_since(&before), 2);
    script
}
