//! Processes that die or stand still, and clocks that jump.

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::setup::{Platform, Setup};

pub const ALL: &[Scenario] = &[
    ("row_01_follower_is_killed", follower_is_killed),
    ("row_04_killed_ten_times", killed_ten_times),
    ("row_06_all_members_restart", all_members_restart),
    ("row_09_orchestrator_is_down", orchestrator_is_down),
    ("row_39_all_members_stop", all_members_stop),
    ("row_40_one_of_two_dies", one_of_two_dies),
    ("row_56_leaders_clock_jumps", leaders_clock_jumps),
    ("row_57_leader_is_suspended", leader_is_suspended),
];

fn follower_is_killed() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader, victim) = (script.member_ids(), script.leader(), script.followers()[0]);
    script.begin(Fault::Kill(vec![victim]));
    script.expect_writes();
    assert_eq!(script.leader(), leader);
    script.expect_same_members(10, &before)
}

fn killed_ten_times() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, victim) = (script.member_ids(), script.followers()[0]);
    for _ in 0..10 {
        script.suffer(Fault::Kill(vec![victim]), 0);
        script.expect_writes();
    }
    script.expect_same_members(15, &before)
}

fn all_members_restart() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let before = script.member_ids();
    script.begin(Fault::Kill((0..5).collect()));
    script.expect_same_members(15, &before)
}

fn orchestrator_is_down() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(3) });
    let before = script.member_ids();
    script.begin(Fault::OrchestratorDown);
    script.suffer(Fault::Stop(vec![0]), 6);
    script.expect_healthy(15);
    script.suffer(Fault::WipeDisk(vec![1]), 0);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn all_members_stop() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(3) });
    let before = script.member_ids();
    script.suffer(Fault::Stop(vec![0, 1, 2]), 90);
    script.expect_same_members(15, &before)
}

fn one_of_two_dies() -> Script {
    let mut script = Script::running(Setup { recovers_automatically: true, ..Setup::of_size(2) });
    let before = script.member_ids();
    script.begin(Fault::PowerCut(vec![1]));
    script.expect_no_writes(70);
    script.expect_same_members(15, &before)
}

fn leaders_clock_jumps() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader) = (script.member_ids(), script.leader());
    script.suffer(Fault::ClockJump(leader, 3600), 15);
    script.wait(15);
    assert_eq!(script.leader(), leader);
    script.expect_same_members(5, &before)
}

fn leader_is_suspended() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader) = (script.member_ids(), script.leader());
    script.begin(Fault::Suspend(leader));
    script.expect_new_leader(3, leader);
    script.wait(20);
    script.expect_same_members(15, &before)
}
