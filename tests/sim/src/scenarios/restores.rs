//! Clusters that begin from a snapshot, a backup or a survivor.

use std::collections::BTreeSet;
use std::fs;

use raft::{ClusterOrigin, REVISIONS_SKIPPED, Recovered, StartError};

use super::{Scenario, Script};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::health;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::operator::{recovery, restore};
use crate::setup::Setup;
use crate::simulation::{Disaster, RestoreMethod, Simulation};

pub const ALL: &[Scenario] = &[
    ("all_members_restore_one_file", || restore_by(RestoreMethod::FileOnAll, witnessed(3))),
    ("all_members_restore_one_file_without_a_witness", || {
        restore_by(RestoreMethod::FileOnAll, Setup::of_size(3))
    }),
    ("cluster_starts_from_a_snapshot", || restore_by(RestoreMethod::InitialSnapshot, witnessed(3))),
    ("cluster_starts_from_a_backup", || restore_by(RestoreMethod::InitialBackup, witnessed(3))),
    ("restored_minority_acknowledges_no_write", restored_minority_acknowledges_no_write),
    ("members_with_different_files_wait", members_with_different_files_wait),
    ("restore_supersedes_a_hung_cluster", restore_supersedes_a_hung_cluster),
    ("restore_spares_a_running_cluster", restore_spares_a_running_cluster),
    ("late_member_spares_the_restored_cluster", late_member_spares_the_restored_cluster),
    ("member_restored_alone_acknowledges_no_write", member_restored_alone_acknowledges_no_write),
    ("restore_with_a_new_witness_repeats_no_revision", || restore_twice(Some(Fault::WitnessWiped))),
    ("second_restore_repeats_no_revision", || restore_twice(None)),
    ("second_recovery_does_not_start", second_recovery_does_not_start),
    ("second_recovery_repeats_no_revision", second_recovery_repeats_no_revision),
];

fn witnessed(size: usize) -> Setup {
    Setup { has_witness: true, ..Setup::of_size(size) }
}

fn cluster_ids(simulation: &Simulation) -> BTreeSet<u64> {
    let servers = simulation.cluster.servers.iter();
    servers.filter_map(|it| it.with_member(|member| member.node.cluster_id())).collect()
}

fn back_up(script: &Script) {
    restore::back_up(&script.cluster.servers[script.leader()]).expect("the leader runs");
}

/// Backs the cluster up and empties all disks.
fn lose_all_disks(script: &mut Script) {
    back_up(script);
    let simulation: &mut Simulation = script;
    restore::discard_cluster(&mut simulation.cluster, &mut simulation.damage, LossKind::Removed);
}

#[track_caller]
fn expect_one_new_cluster(mut script: Script, old: &BTreeSet<u64>) -> Script {
    script.end_faults();
    script.wait(1);
    script.expect_healthy(90);
    let new = cluster_ids(&script);
    assert!(new.len() == 1 && new.is_disjoint(old), "the clusters {old:x?} became {new:x?}");
    assert!(script.cluster.servers.iter().all(|it| !it.restore_file().exists()), "a file is left");
    script
}

fn restore_by(method: RestoreMethod, setup: Setup) -> Script {
    let mut script = Script::running(setup);
    let old = cluster_ids(&script);
    Disaster::Restore(method).strike(&mut script).expect("the backup can be taken");
    expect_one_new_cluster(script, &old)
}

/// The second of five members has joined and votes, and must not forward writes either.
fn restored_minority_acknowledges_no_write() -> Script {
    let mut script = Script::running(witnessed(5));
    let old = cluster_ids(&script);
    lose_all_disks(&mut script);
    script.begin(Fault::PowerCut(vec![2, 3, 4]));
    restore::place_restore_file(&script.cluster.servers[0]);
    script.expect_voters(40, 2);
    let origin = |id: usize| script.cluster.servers[id].with_member(|it| it.node.origin());
    assert_eq!([origin(0), origin(1)], [Some(Some(ClusterOrigin::Restored)), Some(None)]);
    script.expect_no_writes(10);
    script.expect_wait(35, "until it has 3 voters");
    expect_one_new_cluster(script, &old)
}

fn members_with_different_files_wait() -> Script {
    let mut script = Script::running(witnessed(3));
    let old = cluster_ids(&script);
    back_up(&script);
    let older = restore::newest().file;
    script.expect_writes();
    lose_all_disks(&mut script);
    script.damage.allow_operator("the members have different files");
    restore::place_restore_file(&script.cluster.servers[0]);
    let other = script.cluster.servers[1].restore_file();
    fs::copy(older, &other).expect("the simulator's directory is writable");
    script.expect_wait(45, "was told to restore other data");
    assert_eq!(cluster_ids(&script), BTreeSet::new());
    fs::remove_file(other).expect("the file is still there");
    expect_one_new_cluster(script, &old)
}

fn restore_supersedes_a_hung_cluster() -> Script {
    let mut script = Script::running(witnessed(3));
    let old = cluster_ids(&script);
    script.clients.set_read_only(true);
    script.wait(8);
    back_up(&script);
    script.begin(Fault::Pause(1));
    script.begin(Fault::Pause(2));
    script.cluster.servers[0].replace_disk(&Image::default());
    (0..3).for_each(|id| script.damage.lose(id, LossKind::Removed));
    restore::place_restore_file(&script.cluster.servers[0]);
    script.expect(40, "the cluster is restored", |it| cluster_ids(it).len() == 2);
    script.end_faults();
    script.expect(60, "the old members have joined", |it| cluster_ids(it).is_disjoint(&old));
    script.clients.set_read_only(false);
    expect_one_new_cluster(script, &old)
}

fn restore_spares_a_running_cluster() -> Script {
    let mut script = Script::running(witnessed(3));
    let (old, lost) = (cluster_ids(&script), script.followers()[0]);
    back_up(&script);
    script.begin(Fault::WipeDisk(vec![lost]));
    restore::place_restore_file(&script.cluster.servers[lost]);
    script.end_faults();
    script.wait(1);
    script.expect_healthy(60);
    assert!(!script.cluster.servers[lost].restore_file().exists(), "the request is still pending");
    assert_eq!(cluster_ids(&script), old);
    script
}

/// The restored cluster has acknowledged writes that the file lacks, and is down when the third member starts.
fn late_member_spares_the_restored_cluster() -> Script {
    let mut script = Script::running(witnessed(3));
    let old = cluster_ids(&script);
    lose_all_disks(&mut script);
    script.begin(Fault::PowerCut(vec![2]));
    script.cluster.servers.iter().for_each(restore::place_restore_file);
    script.expect(40, "two members serve", |it| it.cluster.servers[..2].iter().all(health::serves));
    script.expect_writes();
    let restored = cluster_ids(&script);
    script.end_faults();
    script.begin(Fault::PowerCut(vec![0, 1]));
    script.expect_wait(60, "which was restored already");
    let script = expect_one_new_cluster(script, &old);
    assert_eq!(cluster_ids(&script), restored);
    script
}

/// `snapshot restore` lists one member, and the desired size is three.
fn member_restored_alone_acknowledges_no_write() -> Script {
    let mut script = Script::running(witnessed(3));
    let old = cluster_ids(&script);
    lose_all_disks(&mut script);
    script.begin(Fault::PowerCut(vec![1, 2]));
    let alone = format!("{}={}", script.cluster.servers[0].name, script.cluster.peer_url(0));
    restore::restore_member(&script.cluster, 0, &alone).expect("the disk is empty");
    script.expect_voters(20, 1);
    script.expect_no_writes(10);
    script.expect_wait(35, "until it has 2 voters");
    expect_one_new_cluster(script, &old)
}

/// Restores the same file twice, each time after `fault`.
fn restore_twice(fault: Option<Fault>) -> Script {
    let mut script = read_only();
    back_up(&script);
    let mut revisions = Vec::new();
    for _ in 0..2 {
        let old = cluster_ids(&script);
        let Simulation { cluster, damage, .. } = &mut *script;
        restore::discard_cluster(cluster, damage, LossKind::Removed);
        if let Some(fault) = &fault {
            script.begin(fault.clone());
        }
        restore::place_restore_file(&script.cluster.servers[0]);
        script = expect_one_new_cluster(script, &old);
        revisions.extend(script.cluster.servers[0].revision());
    }
    assert!(revisions[1] - revisions[0] >= 1_000_000, "the restores began at {revisions:?}");
    script.clients.set_read_only(false);
    script
}

/// A cluster with a witness, in which every member has every write.
fn read_only() -> Script {
    let mut script = Script::running(witnessed(3));
    script.clients.set_read_only(true);
    script.wait(8);
    script
}

fn recover(script: &mut Script, id: MachineId) -> Recovered {
    script.cluster.servers[id].kill();
    recovery::recover_offline(&script.cluster, id).expect("the member has its data")
}

/// Recovers the first member while the others are switched off, and then switches only the second member on.
fn recover_and_switch_off(script: &mut Script) -> Recovered {
    script.damage.allow_operator("the cluster is recovered twice");
    script.begin(Fault::PowerCut(vec![1, 2]));
    (1..3).for_each(|id| script.damage.lose(id, LossKind::Removed));
    let recovered = recover(script, 0);
    script.expect_voters(20, 1);
    let origin = script.cluster.servers[0].with_member(|it| it.node.origin());
    assert_eq!(origin.flatten(), Some(ClusterOrigin::Recovered));
    script.wait(5);
    script.end_faults();
    script.begin(Fault::PowerCut(vec![0, 2]));
    script.damage.lose(0, LossKind::Removed);
    recovered
}

/// The second member has not run since the first recovery, so only the witness knows of both.
fn second_recovery_does_not_start() -> Script {
    let mut script = read_only();
    let old = cluster_ids(&script);
    let first = recover_and_switch_off(&mut script);
    let before = script.cluster.servers[1].image();
    recover(&mut script, 1);
    script.expect(30, "the start is refused", |it| {
        let error = it.cluster.servers[1].exit_error.as_ref().and_then(|it| it.downcast_ref());
        matches!(error, Some(StartError::RecoveredElsewhere { .. }))
    });
    script.cluster.servers[1].replace_disk(&before);
    script.clients.set_read_only(false);
    let script = expect_one_new_cluster(script, &old);
    assert_eq!(cluster_ids(&script), BTreeSet::from([first.cluster]));
    script
}

fn second_recovery_repeats_no_revision() -> Script {
    let mut script = read_only();
    let first = recover_and_switch_off(&mut script);
    script.expect_wait(60, "was recovered without this member");
    script.wait(5);
    let second = recover(&mut script, 1);
    assert!(second.revision >= first.revision + REVISIONS_SKIPPED, "{first:?}, then {second:?}");
    script.expect_voters(20, 1);
    script.clients.set_read_only(false);
    expect_one_new_cluster(script, &BTreeSet::from([first.cluster]))
}
