//! Zones, leader priorities, and faults between groups of members.

use std::time::Duration;

use api::etcdserverpb::PutRequest;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::network::{MachineId, SMALL_PACKET_BYTES_MAX};
use crate::machine::{clock, limits};
use crate::setup::{Setup, Sites};

pub const ALL: &[Scenario] = &[
    ("black_hole_cuts_off_the_leaders_small_site", black_hole_cuts_off_the_leaders_small_site),
    ("full_leader_hands_over_across_a_black_hole", full_leader_hands_over_across_a_black_hole),
    ("preferred_member_behind_a_black_hole_does_not_lead", preferred_member_behind_a_black_hole),
    ("preferred_member_flaps", preferred_member_flaps),
    ("preferred_leader_falls_sick", preferred_leader_falls_sick),
    ("operator_overrides_the_preferred_leader", operator_overrides_the_preferred_leader),
    ("leaders_room_is_cut_off_beside_a_tiebreaker", leaders_room_is_cut_off_beside_a_tiebreaker),
    ("tiebreaker_has_the_newest_log", tiebreaker_has_the_newest_log),
    ("tiebreaker_stays_only_if_it_was_chosen", tiebreaker_stays_only_if_it_was_chosen),
    ("tiebreaker_with_a_hung_disk_slows_no_write", tiebreaker_with_a_hung_disk_slows_no_write),
];

/// How long priorities move no leadership after a transfer. The default of ten minutes takes too long to simulate.
const BACKOFF_S: u64 = 60;

/// A healthy cluster with one member for each letter of `zones`.
fn running(zones: &str, priorities: &[u8]) -> Script {
    limits::set("leader backoff seconds", BACKOFF_S as u32);
    let sites = Sites { priorities: priorities.to_vec(), ..Sites::in_zones(zones) };
    Script::running(Setup { sites, ..Setup::of_size(zones.len()) })
}

#[track_caller]
fn expect_leader(script: &mut Script, seconds: u64, id: MachineId) {
    script.expect(seconds, &format!("m{id} leads"), |it| it.cluster.leader() == Some(id));
}

#[track_caller]
fn expect_no_leadership(script: &mut Script, seconds: u64, id: MachineId) {
    let leads =
        script.run_until(Duration::from_secs(seconds), |it| it.cluster.leader() == Some(id));
    assert!(!leads, "m{id} leads");
}

fn put(bytes: usize) -> PutRequest {
    PutRequest { key: "k".into(), value: vec![b' '; bytes].into(), ..PutRequest::default() }
}

/// The leader's neighbour has its newest entries, and reaches no quorum either.
fn black_hole_cuts_off_the_leaders_small_site() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let (before, leader, mut large) = (script.member_ids(), script.leader(), script.followers());
    let small = vec![leader, large.remove(0)];
    script.begin(Fault::BlackHoleBetween(small.clone(), large.clone()));
    let began_at = clock::now();
    while script.cluster.leader().is_none_or(|id| id == leader) {
        assert!(clock::now() < began_at + Duration::from_secs(12), "no other member leads");
        drop(script.clients.call::<()>(leader, "KV/Put", put(SMALL_PACKET_BYTES_MAX)));
        script.run_for(Duration::from_millis(250));
    }
    for _ in 0..20 {
        script.wait(1);
        assert!(large.contains(&script.leader()), "the small site {small:?} leads");
        let outcome = script.call::<()>(large[0], "KV/Put", put(SMALL_PACKET_BYTES_MAX));
        outcome.expect("a large write commits");
    }
    script.expect_same_members(60, &before)
}

/// The leader's neighbour has the higher priority, and looks well while no large entry is written.
fn full_leader_hands_over_across_a_black_hole() -> Script {
    let mut script = running("aabbb", &[2, 2]);
    script.expect(30, "the small site leads", |it| it.cluster.leader().is_some_and(|id| id < 2));
    let (before, leader) = (script.member_ids(), script.leader());
    script.clients.set_read_only(true);
    script.wait(2);
    script.begin(Fault::BlackHoleBetween(vec![0, 1], vec![2, 3, 4]));
    script.begin(Fault::FullDisk(vec![leader], Disks::Database));
    drop(script.clients.call::<()>(leader, "KV/Put", put(1)));
    script.expect_new_leader(15, leader);
    assert!(script.leader() >= 2, "the small site leads");
    script.clients.set_read_only(false);
    script.expect_same_members(60, &before)
}

/// With no large entry to hold it up, the member looks well and caught up.
fn preferred_member_behind_a_black_hole() -> Script {
    let mut script = running("abc", &[2]);
    expect_leader(&mut script, 30, 0);
    script.clients.set_read_only(true);
    script.wait(BACKOFF_S);
    script.suffer(Fault::PowerCut(vec![0]), 5);
    script.expect_healthy(8);
    script.begin(Fault::MtuBlackHole(0));
    expect_no_leadership(&mut script, 40, 0);
    script.end_faults();
    expect_leader(&mut script, 60, 0);
    script.clients.set_read_only(false);
    script
}

/// Each outage of a leader costs an election, so the member must not get its leadership back each time.
fn preferred_member_flaps() -> Script {
    let mut script = running("abc", &[2]);
    script.clients.set_read_only(true);
    let (end, mut took_over_at) = (clock::now() + Duration::from_secs(3 * BACKOFF_S), Vec::new());
    while clock::now() < end {
        script.suffer(Fault::PowerCut(vec![0]), 5);
        if script.run_until(Duration::from_secs(20), |it| it.cluster.leader() == Some(0)) {
            took_over_at.push(clock::now().as_secs());
            script.wait(1);
        }
    }
    let is_rare = took_over_at.array_windows().all(|[one, next]| next - one >= BACKOFF_S - 1);
    assert!(is_rare && took_over_at.len() > 1, "it has taken over at {took_over_at:?} s");
    script.clients.set_read_only(false);
    script
}

fn preferred_leader_falls_sick() -> Script {
    stays_away_after(|script| script.suffer(Fault::HungDisk(vec![0], Disks::Log), 8))
}

fn operator_overrides_the_preferred_leader() -> Script {
    stays_away_after(|script| script.suffer(Fault::MoveLeader(1), 2))
}

/// The pause outlasts the successor.
fn stays_away_after(depose: fn(&mut Script)) -> Script {
    let mut script = running("abcab", &[2]);
    expect_leader(&mut script, 30, 0);
    script.clients.set_read_only(true);
    script.wait(BACKOFF_S);
    script.clients.set_read_only(false);
    depose(&mut script);
    script.clients.set_read_only(true);
    expect_no_leadership(&mut script, 15, 0);
    // The preferred member is down, so that it does not win this election.
    let successor = script.leader();
    script.suffer(Fault::PowerCut(vec![0, successor]), 8);
    expect_no_leadership(&mut script, BACKOFF_S - 35, 0);
    expect_leader(&mut script, 60, 0);
    script.clients.set_read_only(false);
    script
}

/// Whoever wins the election, writes resume within the time that any cluster needs.
fn leaders_room_is_cut_off_beside_a_tiebreaker() -> Script {
    let mut script = running("aabbt", &[2, 2, 1, 1, 0]);
    script.expect(30, "the first room leads", |it| it.cluster.leader().is_some_and(|id| id < 2));
    let before = script.member_ids();
    script.begin(Fault::Partition(vec![0, 1], vec![2, 3, 4]));
    let began_at = clock::now();
    script.expect(4, "another room leads", |it| it.cluster.leader().is_some_and(|id| id >= 2));
    for _ in 0..50 {
        let sent_at = clock::now();
        script.call::<()>(2, "KV/Put", put(1)).expect("the write commits");
        assert!(clock::now() - sent_at < Duration::from_millis(500), "a write has paused");
        script.run_for(Duration::from_millis(100));
    }
    assert!(matches!(script.leader(), 2 | 3), "after {:?}", clock::now() - began_at);
    script.expect_same_members(40, &before)
}

/// Only the tiebreaker can win this election.
fn tiebreaker_has_the_newest_log() -> Script {
    let mut script = running("abt", &[2, 1, 0]);
    expect_leader(&mut script, 30, 0);
    let before = script.member_ids();
    script.begin(Fault::Partition(vec![0], vec![1]));
    script.call::<()>(0, "KV/Put", put(1)).expect("the tiebreaker completes the quorum");
    script.begin(Fault::PowerCut(vec![0]));
    expect_leader(&mut script, 4, 2);
    expect_leader(&mut script, 5, 1);
    script.expect_writes();
    script.expect_same_members(40, &before)
}

fn tiebreaker_stays_only_if_it_was_chosen() -> Script {
    let mut script = running("abt", &[2, 1, 0]);
    expect_leader(&mut script, 30, 0);
    let before = script.member_ids();
    script.suffer(Fault::MoveLeader(2), 2);
    expect_no_leadership(&mut script, 15, 0);
    assert_eq!(script.leader(), 2);

    script.suffer(Fault::MoveLeader(1), 2);
    script.begin(Fault::Partition(vec![1], vec![0]));
    script.call::<()>(1, "KV/Put", put(1)).expect("the tiebreaker completes the quorum");
    script.begin(Fault::PowerCut(vec![1]));
    expect_leader(&mut script, 4, 2);
    expect_leader(&mut script, 5, 0);
    script.expect_writes();
    script.expect_same_members(40, &before)
}

fn tiebreaker_with_a_hung_disk_slows_no_write() -> Script {
    let mut script = running("abt", &[2, 1, 0]);
    expect_leader(&mut script, 30, 0);
    let before = script.member_ids();
    script.begin(Fault::HungDisk(vec![2], Disks::Database));
    super::replicas::expect_prompt_writes(&mut script, 1);
    script.expect_same_members(40, &before)
}
