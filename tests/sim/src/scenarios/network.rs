//! Partitions, and services around the cluster that fail.

use std::path::Path;

use agent::member::lifecycle::State;

use super::script::listed;
use super::{Scenario, Script};
use crate::cluster::WITNESS_VOLUME;
use crate::faults::Fault;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("row_12_address_changes", address_changes),
    ("row_42_cut_off_members_are_replaced", cut_off_members_are_replaced),
    ("row_43_packets_are_lost_one_way", packets_are_lost_one_way),
    ("row_44_link_flaps", link_flaps),
    ("row_45_all_members_are_isolated", all_members_are_isolated),
    ("row_46_dns_is_down", dns_is_down),
    ("row_48_witness_goes_down", witness_goes_down),
    ("row_51_witness_loses_its_data", witness_loses_its_data),
];

fn address_changes() -> Script {
    let mut script = Script::running(Setup { uses_names: false, ..Setup::of_size(3) });
    let (before, moved) = (script.member_ids(), script.followers()[0]);
    script.suffer(Fault::NewAddress(vec![moved]), 0);
    let urls = [script.cluster.peer_url(moved)];
    script.expect(20, "the new peer URL is listed", |it| {
        listed(it).iter().any(|member| member.peer_urls == urls)
    });
    script.expect_same_members(10, &before)
}

fn cut_off_members_are_replaced() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let before = script.member_ids();
    script.suffer(Fault::ScaleOut(2), 0);
    script.begin(Fault::Partition(vec![3, 4], vec![0, 1, 2, 5, 6]));
    script.expect(180, "both are replaced", |it| {
        listed(it).iter().filter(|member| member.votes && !before.contains(&member.id)).count() == 2
    });
    script.expect_voters(1, 5);
    script.end_faults();
    script.expect(30, "both learn of their removal", |it| {
        [3, 4]
            .iter()
            .all(|id| matches!(it.cluster.servers[*id].state(), Some(State::Joining | State::Left)))
    });
    [3, 4].into_iter().for_each(|id| script.cluster.retire(id));
    script
}

fn packets_are_lost_one_way() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader, follower) = (script.member_ids(), script.leader(), script.followers()[0]);
    for (from, to) in [(leader, follower), (follower, leader)] {
        script.begin(Fault::OneWayPartition(vec![from], vec![to]));
        script.wait(40);
        script.expect_writes();
        script = script.expect_same_members(15, &before);
    }
    script
}

fn link_flaps() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader, followers) = (script.member_ids(), script.leader(), script.followers());
    let terms = script.terms();
    for _ in 0..10 {
        script.suffer(Fault::Partition(vec![followers[0]], vec![leader, followers[1]]), 2);
        script.wait(2);
    }
    assert_eq!(script.terms(), terms, "pre-vote keeps the term");
    assert!(script.clients.record().gap_max.as_secs() < 10);
    script.expect_same_members(10, &before)
}

fn all_members_are_isolated() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let (before, terms) = (script.member_ids(), script.terms());
    for id in 1..5 {
        script.begin(Fault::Partition(vec![id], (0..id).collect()));
    }
    script.expect(10, "no member has a leader", |it| {
        it.cluster
            .servers
            .iter()
            .all(|server| server.with_member(|it| it.has_leader()) == Some(false))
    });
    // Longer than it takes for a member to count as dead.
    script.expect_no_writes(70);
    assert_eq!(script.terms(), terms, "pre-vote keeps the term");
    script.expect_same_members(10, &before)
}

fn dns_is_down() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let before = script.member_ids();
    // Members write the addresses that they know to disk every ten seconds.
    script.wait(10);
    script.begin(Fault::DnsDown);
    script.expect_writes();
    script.suffer(Fault::Kill(vec![0, 1, 2]), 0);
    script.expect_healthy(20);
    script.expect_same_members(5, &before)
}

fn witness_goes_down() -> Script {
    let mut script = Script::running(Setup { has_witness: true, ..Setup::of_size(3) });
    script.begin(Fault::WitnessDown);
    script.suffer(Fault::Kill(vec![0]), 0);
    script.expect_healthy(15);
    script.suffer(Fault::WipeDisk(vec![1]), 0);
    script.expect_healthy(60);
    script
}

fn witness_loses_its_data() -> Script {
    let mut script = Script::running(Setup { has_witness: true, ..Setup::of_size(3) });
    script.suffer(Fault::WitnessWiped, 0);
    script.suffer(Fault::WipeDisk(vec![1]), 0);
    script.expect(60, "the marker is back", |_| Path::new(WITNESS_VOLUME).join("cluster").exists());
    script.expect_healthy(60);
    script
}
