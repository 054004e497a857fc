//! Read replicas. The clients use them like any other member, so every run checks their reads, watches and leases.

use std::time::Duration;

use api::etcdserverpb::{PutRequest, RangeRequest};
use raft::REVISIONS_SKIPPED;

use super::script::listed;
use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::clock;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::server::Role;
use crate::setup::{Platform, Setup, Sites};

pub const ALL: &[Scenario] = &[
    ("replica_is_switched_off", || holds_up_nothing(Fault::PowerCut(vec![REPLICA]))),
    ("replica_is_frozen", || holds_up_nothing(Fault::Pause(REPLICA))),
    ("disk_of_a_replica_hangs", || holds_up_nothing(Fault::HungDisk(vec![REPLICA], Disks::Both))),
    ("disk_of_a_replica_is_full", || holds_up_nothing(Fault::FullDisk(vec![REPLICA], Disks::Both))),
    ("replica_is_behind_a_black_hole", || holds_up_nothing(Fault::MtuBlackHole(REPLICA))),
    ("replica_loses_its_disk", replica_loses_its_disk),
    ("cut_off_replica_serves_no_stale_read", cut_off_replica_serves_no_stale_read),
    ("replica_becomes_the_cluster_on_command", replica_becomes_the_cluster_on_command),
    ("replica_becomes_a_voter_for_a_planned_move", replica_becomes_a_voter_for_a_planned_move),
    ("replica_in_the_same_zone_follows_a_voter", replica_in_the_same_zone_follows_a_voter),
    ("replica_follows_the_last_voter", replica_follows_the_last_voter),
    ("voters_follow_their_limit", voters_follow_their_limit),
];

/// The replica beside three voters.
const REPLICA: MachineId = 3;

fn with_replica(setup: Setup) -> Script {
    let mut script =
        Script::running(Setup { sites: Sites { replicas: 1, ..Sites::default() }, ..setup });
    script.clients.add_random_clients();
    script.wait(5);
    script
}

/// For half a minute, no write through `server` waits.
pub fn expect_prompt_writes(script: &mut Script, server: MachineId) {
    for _ in 0..120 {
        let (sent_at, put) = (clock::now(), PutRequest { key: "k".into(), ..Default::default() });
        script.call::<()>(server, "KV/Put", put).expect("the write commits");
        assert!(clock::now() - sent_at < Duration::from_millis(300), "a write has paused");
        script.run_for(Duration::from_millis(250));
    }
}

fn is_voter(script: &Script, server: MachineId) -> bool {
    listed(script).iter().any(|it| it.name == script.cluster.servers[server].name && it.votes)
}

/// The voters write, replace one of themselves, and keep the replica listed for longer than a dead voter.
fn holds_up_nothing(fault: Fault) -> Script {
    let mut script = with_replica(Setup::of_size(3));
    let (before, followers) = (script.member_ids(), script.followers());
    script.begin(fault);
    expect_prompt_writes(&mut script, followers[0]);
    script.suffer(Fault::WipeDisk(vec![followers[1]]), 0);
    script.expect(30, "the voter is replaced", |it| {
        listed(it).iter().any(|member| member.votes && !before.contains(&member.id))
    });
    script.wait(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn replica_loses_its_disk() -> Script {
    let mut script = with_replica(Setup::of_size(3));
    let before = script.member_ids();
    script.suffer(Fault::WipeDisk(vec![REPLICA]), 0);
    script.expect_healthy(60);
    assert_eq!(script.replaced_since(&before), 1);
    script
}

fn cut_off_replica_serves_no_stale_read() -> Script {
    let mut script = with_replica(Setup::of_size(3));
    let (before, terms) = (script.member_ids(), script.terms());
    let read = |serializable| RangeRequest { key: "k".into(), serializable, ..Default::default() };
    script.begin(Fault::Partition(vec![REPLICA], vec![0, 1, 2]));
    script.call::<()>(REPLICA, "KV/Range", read(false)).expect_err("it has no leader");
    script.call::<()>(REPLICA, "KV/Range", read(true)).expect("it has its data");
    script = script.expect_same_members(30, &before);
    script.call::<()>(REPLICA, "KV/Range", read(false)).expect("it has a leader again");
    assert_eq!(script.terms(), terms);
    script
}

/// The replica votes until the new members are as many as desired.
fn replica_becomes_the_cluster_on_command() -> Script {
    let mut script = with_replica(Setup { recovers_automatically: true, ..Setup::of_size(3) });
    let lost = script.cluster.servers[REPLICA].cluster_id();
    script.clients.set_read_only(true);
    script.wait(10);
    script.begin(Fault::WipeDisk(vec![0, 1, 2]));
    script.wait(90);
    assert_eq!(script.cluster.servers[REPLICA].cluster_id(), lost, "it has recovered by itself");
    script.cluster.servers[REPLICA].command(|lifecycle| async move {
        lifecycle.recover(REVISIONS_SKIPPED).await.expect("there is no quorum");
    });
    script.expect(20, "the replica leads", |it| it.cluster.leader() == Some(REPLICA));
    script.clients.set_read_only(false);
    script.expect_writes();
    script.end_faults();
    script.expect_healthy(120);
    script
}

fn replica_becomes_a_voter_for_a_planned_move() -> Script {
    let mut script = with_replica(Setup { platform: Platform::Hosts, ..Setup::of_size(3) });
    let cluster = script.cluster.servers[REPLICA].cluster_id();
    script.cluster.servers[REPLICA].role = Role::Member;
    script.suffer(Fault::Stop(vec![REPLICA]), 2);
    script.expect_voters(20, 4);
    script.suffer(Fault::ScaleIn(vec![0, 1, 2]), 0);
    script.expect_voters(60, 1);
    assert_eq!(script.cluster.servers[REPLICA].cluster_id(), cluster);
    script.expect_writes();
    script
}

/// Three voters in the zones a, b and c, and two replicas in a and b.
fn limited_to_three() -> Script {
    let sites = Sites { voters_max: Some(3), ..Sites::in_zones("abcab") };
    let mut script =
        Script::running(Setup { sites, platform: Platform::Hosts, ..Setup::of_size(3) });
    script.suffer(Fault::ScaleOut(2), 0);
    script.expect_healthy(40);
    script
}

fn replica_in_the_same_zone_follows_a_voter() -> Script {
    let mut script = limited_to_three();
    script.suffer(Fault::ScaleIn(vec![1]), 0);
    script.expect_healthy(40);
    assert_eq!([3, 4].map(|id| is_voter(&script, id)), [false, true]);
    script.expect_writes();
    script
}

fn replica_follows_the_last_voter() -> Script {
    let sites = Sites { voters_max: Some(1), ..Sites::in_zones("ab") };
    let mut script =
        Script::running(Setup { sites, platform: Platform::Hosts, ..Setup::of_size(1) });
    script.suffer(Fault::ScaleOut(1), 0);
    script.expect_healthy(40);
    assert!(!is_voter(&script, 1));
    script.suffer(Fault::ScaleIn(vec![0]), 0);
    script.expect(40, "the replica leads", |it| it.cluster.leader() == Some(1));
    script.expect_healthy(40);
    script.expect_writes();
    script
}

fn voters_follow_their_limit() -> Script {
    let mut script = limited_to_three();
    let before = script.member_ids();
    for max in [Some(5), Some(1), None, Some(3)] {
        script.cluster.setup.sites.voters_max = max;
        for id in script.cluster.members() {
            script.suffer(Fault::Stop(vec![id]), 2);
            script.wait(5);
        }
        script = script.expect_same_members(180, &before);
        script.expect_writes();
    }
    script
}
