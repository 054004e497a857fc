//! Quotas and disks that the clients' own writes fill.

use super::{Scenario, Script};
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::Setup;
use crate::space::{
    AlarmOwner, CURED_ALARM_RULE, DiskPlan, FULL_MINORITY_RULE, KIB, MIB, QUORUM_SPACE_RULE,
    QuotaPlan, Remedy, SmallDisk,
};
use crate::trace;

pub const ALL: &[Scenario] = &[
    ("quota_fills_with_history_and_then_with_keys", || full_quota(AlarmOwner::Runs)),
    ("alarm_of_a_member_that_is_down_is_cleared", || full_quota(AlarmOwner::StaysDown)),
    ("leader_alone_fills_its_disk", leader_alone_fills_its_disk),
    ("two_disks_of_three_fill", two_disks_of_three_fill),
    ("burst_leaves_the_followers_their_reserve", burst_leaves_the_followers_their_reserve),
    ("deletion_frees_three_full_disks", deletion_frees_three_full_disks),
];

fn full_quota(alarm_owner: AlarmOwner) -> Script {
    let mut script = Script::starting(Setup::of_size(3));
    let limited = script.cluster.members();
    let plan =
        QuotaPlan { quota_bytes: MIB, limited, writers: 3, value_bytes: 16 * KIB, alarm_owner };
    assert_eq!(script.fill_quota(&plan), Ok(()));
    expect_checked(CURED_ALARM_RULE);
    script
}

fn leader_alone_fills_its_disk() -> Script {
    let script = Script::running(Setup::of_size(3));
    let plan = plan(&[script.leader()], MIB);
    fill(script, &plan, FULL_MINORITY_RULE)
}

fn two_disks_of_three_fill() -> Script {
    let script = Script::running(Setup::of_size(3));
    let followers = script.followers();
    let plan = DiskPlan { restarted: Some(followers[0]), ..plan(&followers, MIB) };
    fill(script, &plan, QUORUM_SPACE_RULE)
}

/// The clients write more than the reserve between two of the followers' reports.
fn burst_leaves_the_followers_their_reserve() -> Script {
    let script = Script::running(Setup::of_size(3));
    let plan = DiskPlan { writers: 48, value_bytes: 120 * KIB, ..plan(&script.followers(), MIB) };
    fill(script, &plan, QUORUM_SPACE_RULE)
}

fn deletion_frees_three_full_disks() -> Script {
    let script = Script::running(Setup::of_size(3));
    let plan = DiskPlan { remedy: Remedy::Deletion, ..plan(&script.cluster.members(), 6 * MIB) };
    fill(script, &plan, QUORUM_SPACE_RULE)
}

/// The clients try to write more than the disks of `servers` hold.
fn plan(servers: &[MachineId], spare_bytes: u64) -> DiskPlan {
    let small_disk = |&server| SmallDisk { server, disks: Disks::Database, spare_bytes };
    DiskPlan {
        small_disks: servers.iter().map(small_disk).collect(),
        writers: 4,
        value_bytes: 60 * KIB,
        total_bytes: spare_bytes + 7 * MIB,
        restarted: None,
        remedy: Remedy::LargerDisks,
    }
}

fn fill(mut script: Script, plan: &DiskPlan, rule: &str) -> Script {
    let before = script.member_ids();
    assert_eq!(script.fill_disks(plan), Ok(()));
    expect_checked(rule);
    script.expect_same_members(30, &before)
}

#[track_caller]
fn expect_checked(rule: &str) {
    let is_counted = trace::with(|trace| trace.counts.contains_key(&format!("rule {rule}")));
    assert!(is_counted, "the script has not reached the rule {rule}");
}
