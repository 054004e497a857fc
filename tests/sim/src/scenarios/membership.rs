//! Members that join, leave or never arrive.

use std::time::Duration;

use super::script::listed;
use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::setup::{Platform, Setup};

pub const ALL: &[Scenario] = &[
    ("row_33_replacement_never_starts", replacement_never_starts),
    ("row_37_two_of_five_leave", two_of_five_leave),
    ("row_37_scale_in_to_one_with_a_dead_pod", scale_in_to_one_with_a_dead_pod),
    ("row_38_node_is_deleted", node_is_deleted),
    ("row_52_initial_member_returns_renamed", initial_member_returns_renamed),
    ("row_53_initial_member_is_missing", initial_member_is_missing),
    ("row_53_initial_member_is_missing_with_a_witness", initial_member_is_missing_with_a_witness),
    ("quorum_is_lost_as_a_scale_out_begins", quorum_is_lost_as_a_scale_out_begins),
    ("joined_member_reports_a_vanished_cluster", joined_member_reports_a_vanished_cluster),
    ("voter_is_kept_while_the_other_hangs", voter_is_kept_while_the_other_hangs),
];

fn replacement_never_starts() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, victim) = (script.member_ids(), script.followers()[0]);
    script.inject(Fault::WipeDisk(vec![victim]), Duration::ZERO);
    script.expect(30, "the replacement is added", |it| {
        listed(it).iter().any(|member| !before.contains(&member.id))
    });
    script.begin(Fault::PowerCut(vec![victim]));
    script.expect_voters(60, 2);
    script.expect_writes();
    script
}

fn joined_member_reports_a_vanished_cluster() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(3) });
    script.suffer(Fault::ScaleOut(1), 0);
    script.expect(30, "m3 joins", |it| it.cluster.servers[3].cluster_id().is_some());
    script.begin(Fault::PowerCut(vec![0, 1, 2]));
    script.suffer(Fault::PowerCut(vec![3]), 1);
    script.expect_wait(45, "has admitted this member and no longer responds");
    script.end_faults();
    script.expect_healthy(90);
    script.expect_writes();
    script
}

fn two_of_five_leave() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(5) });
    let leaving = vec![script.leader(), script.followers()[0]];
    script.suffer(Fault::ScaleIn(leaving), 0);
    script.expect_voters(20, 3);
    script.expect_healthy(20);
    script
}

/// One of the four pods exits as a voter. The others must not leave it as half of the cluster.
fn scale_in_to_one_with_a_dead_pod() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(5) });
    script.begin(Fault::Kill(vec![4]));
    script.suffer(Fault::ScaleIn(vec![1, 2, 3, 4]), 0);
    script.expect_voters(30, 1);
    script.expect_writes();
    script
}

fn node_is_deleted() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(5) });
    let victim = script.followers()[0];
    script.cluster.retire(victim);
    script.expect_voters(120, 4);
    script
}

fn initial_member_returns_renamed() -> Script {
    let mut script = Script::starting(Setup { has_witness: true, ..Setup::of_size(3) });
    script.cluster.retire(2);
    script.suffer(Fault::ScaleOut(1), 0);
    script.expect_healthy(150);
    script
}

fn initial_member_is_missing() -> Script {
    let mut script = Script::starting(Setup::of_size(3));
    script.begin(Fault::PowerCut(vec![2]));
    script.expect_wait(60, "m2");
    script.expect_no_writes(10);
    script
}

fn initial_member_is_missing_with_a_witness() -> Script {
    let mut script = Script::starting(Setup { has_witness: true, ..Setup::of_size(3) });
    script.begin(Fault::PowerCut(vec![2]));
    script.wait(15);
    script.expect_writes();
    script
}

/// The new pods never became members, so they do not count towards a quorum.
fn quorum_is_lost_as_a_scale_out_begins() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(3) });
    script.begin(Fault::ScaleOut(2));
    script.suffer(Fault::WipeDisk(vec![0, 1]), 0);
    script.expect_wait(60, "has no quorum");
    assert!(script.damage.may_need_operator);
    script
}

/// The leader and a voter with a hung disk could commit nothing, not even the undoing of the removal.
fn voter_is_kept_while_the_other_hangs() -> Script {
    let mut script = Script::running(Setup { is_self_healing: false, ..Setup::of_size(3) });
    let (leader, followers) = (script.leader(), script.followers());
    let id = script.cluster.servers[followers[0]].with_member(|it| it.id()).expect("it runs");
    script.begin(Fault::SlowDisk(vec![followers[1]], Disks::Both, Duration::from_secs(40)));
    script.wait(10);
    let request = api::etcdserverpb::MemberRemoveRequest { id };
    let refusal =
        script.call::<()>(leader, "Cluster/MemberRemove", request).expect_err("a refusal");
    assert!(format!("{refusal:#}").contains("unhealthy cluster"), "{refusal:#}");
    script.expect_writes();
    script
}
