//! Disks that are missing, old, full, slow or failing.

use super::{Scenario, Script};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::image::Image;
use crate::setup::{Platform, Setup};
use crate::simulation::{SMALL_DISK_FREE_BYTES, Simulation};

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
    ("log_disk_is_lost", log_disk_is_lost),
    ("log_disk_is_mounted_late", log_disk_is_mounted_late),
    ("unmounted_log_disks_cause_no_recovery", unmounted_log_disks_cause_no_recovery),
    ("member_moves_while_a_disk_is_lost", || member_moves_while_a_disk_is_lost(false)),
    ("all_members_move_while_a_disk_is_lost", || member_moves_while_a_disk_is_lost(true)),
    ("recovery_does_not_fit", recovery_does_not_fit),
    ("snapshot_does_not_fit", snapshot_does_not_fit),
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
    script.begin(Fault::FullDisk(vec![0, 1, 2], Disks::Both));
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
    script.begin(Fault::SlowDisk(vec![leader], Disks::Both, std::time::Duration::from_millis(400)));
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

fn with_log_disks(setup: Setup) -> Script {
    let mut script = Script::starting(setup);
    script.cluster.has_log_disks = true;
    script.expect_healthy(30);
    script.expect_writes();
    script
}

fn log_disk_is_lost() -> Script {
    let mut script = with_log_disks(Setup::of_size(3));
    let (before, lost) = (script.member_ids(), script.leader());
    script.cluster.servers[lost].kill();
    let image = script.cluster.servers[lost].image().without_log_disk();
    script.cluster.servers[lost].replace_disk(&image);
    script.damage.lose(lost, LossKind::Destroyed);
    script.wait(1);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

/// The only copy is neither archived nor given up, even under `auto`.
fn log_disk_is_mounted_late() -> Script {
    let setup = Setup { has_witness: true, recovers_automatically: true, ..Setup::of_size(1) };
    let mut script = with_log_disks(setup);
    let before = script.member_ids();
    script.damage.allow_operator("a disk is not mounted");
    script.cluster.servers[0].kill();
    let whole = script.cluster.servers[0].image();
    let unmounted = script.cluster.servers[0].image().without_log_disk();
    script.cluster.servers[0].replace_disk(&unmounted);
    script.expect_wait(45, "mount that disk");
    script.cluster.servers[0].replace_disk(&whole);
    script.expect_same_members(30, &before)
}

fn unmounted_log_disks_cause_no_recovery() -> Script {
    let mut script = with_log_disks(Setup { recovers_automatically: true, ..Setup::of_size(3) });
    let before = script.member_ids();
    script.damage.allow_operator("disks are not mounted");
    let whole = [0, 1].map(|id| {
        let server = &mut script.cluster.servers[id];
        server.kill();
        let (whole, unmounted) = (server.image(), server.image().without_log_disk());
        server.replace_disk(&unmounted);
        whole
    });
    script.expect_wait(45, "no automatic recovery because the --wal-dir disk of");
    whole.iter().zip(0..).for_each(|(image, id)| script.cluster.servers[id].replace_disk(image));
    script.expect_same_members(30, &before)
}

/// The lost member can never confirm the move, and cannot be replaced without the moved one.
fn member_moves_while_a_disk_is_lost(all_move: bool) -> Script {
    let mut script = Script::running(Setup { uses_names: false, ..Setup::of_size(3) });
    let before = script.member_ids();
    script.begin(Fault::WipeDisk(vec![2]));
    script.begin(Fault::NewAddress(if all_move { vec![0, 1, 2] } else { vec![1] }));
    script.end_faults();
    script.wait(1);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn recovery_does_not_fit() -> Script {
    let setup = Setup { has_witness: true, recovers_automatically: true, ..Setup::of_size(3) };
    let mut script = Script::running(setup);
    let survivor = script.leader();
    let server = &script.cluster.servers[survivor];
    server.hardware.disk.shrink(&server.data_dir(), SMALL_DISK_FREE_BYTES);
    for id in script.followers() {
        script.cluster.servers[id].replace_disk(&Image::default());
        script.damage.lose(id, LossKind::Removed);
    }
    script.expect_wait(90, "not enough disk space");
    assert!(script.cluster.servers[survivor].exit_error.is_none());
    script.cluster.servers[survivor].hardware.disk.enlarge();
    script.expect_healthy(60);
    let origin = script.cluster.servers[survivor].with_member(|it| it.node.origin());
    assert_eq!(origin, Some(Some(raft::ClusterOrigin::Recovered)));
    script
}

fn snapshot_does_not_fit() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader, follower) = (script.member_ids(), script.leader(), script.followers()[0]);
    script.begin(Fault::Kill(vec![follower]));
    let server = &script.cluster.servers[follower];
    server.hardware.disk.shrink(&server.data_dir(), 7 << 20);
    script.damage.allow_operator("a disk is too small for the data");
    let writing = script.clients.write_megabytes(leader, 9);
    script.expect(40, "the data has grown", |_| writing.is_finished());
    let log = |it: &Simulation| it.cluster.servers[leader].with_member(|it| it.node.log().state());
    let (_, last) = log(&script).expect("the leader runs");
    script.expect(90, "the log is purged", |it| log(it).is_some_and(|(purged, _)| purged >= last));
    script.end_faults();
    script.expect_wait(30, "for the leader's snapshot");
    script.cluster.servers[follower].hardware.disk.enlarge();
    script.expect_same_members(30, &before)
}
