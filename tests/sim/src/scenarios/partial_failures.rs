//! Faults that leave a member running and unable to serve. [`crate::service`] has the assertions that they share.

use std::time::Duration;

use api::etcdserverpb::{MemberRemoveRequest, PutRequest};

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::faults::lasting::LastingFault;
use crate::faults::recurring::RecurringFault;
use crate::health::sheds;
use crate::machine::clock;
use crate::machine::disk::Disks;
use crate::machine::network::{MachineId, SMALL_PACKET_BYTES_MAX};
use crate::setup::{Platform, Setup};

pub const ALL: &[Scenario] = &[
    ("disks_of_both_followers_hang", || disable(Fault::HungDisk, Disks::Both, Script::followers)),
    ("log_disk_of_a_follower_hangs", || disable(Fault::HungDisk, Disks::Log, follower)),
    ("database_disk_of_the_leader_hangs", || disable(Fault::HungDisk, Disks::Database, leader)),
    ("disk_of_a_follower_is_full", || disable(Fault::FullDisk, Disks::Both, follower)),
    ("disks_of_both_followers_are_full", || {
        disable(Fault::FullDisk, Disks::Database, Script::followers)
    }),
    ("disk_of_a_leader_fills_after_a_scale_out", disk_of_a_leader_fills_after_a_scale_out),
    ("fsyncs_of_a_follower_take_seconds", fsyncs_of_a_follower_take_seconds),
    ("fsyncs_of_a_follower_outlast_its_clients", fsyncs_of_a_follower_outlast_its_clients),
    ("leader_with_slow_fsyncs_hands_over", leader_with_slow_fsyncs_hands_over),
    ("quorum_needs_a_follower_that_keeps_stalling", quorum_needs_a_follower_that_keeps_stalling),
    ("follower_that_still_sheds_is_no_spare", follower_that_still_sheds_is_no_spare),
    ("firewall_forgets_idle_connections", firewall_forgets_idle_connections),
    ("disk_of_a_follower_pauses_again_and_again", || pause_again_and_again(follower)),
    ("disk_of_the_leader_pauses_again_and_again", || pause_again_and_again(leader)),
    ("network_blinks_again_and_again", network_blinks_again_and_again),
    ("links_of_the_leader_drop_large_packets", || drop_large_packets(3, leader)),
    ("links_of_the_leader_of_seven_drop_large_packets", || drop_large_packets(7, leader)),
    ("links_of_a_follower_drop_large_packets", || drop_large_packets(3, follower)),
    ("links_drop_large_packets_after_many_terms", links_drop_large_packets_after_many_terms),
    ("only_forwarded_writes_meet_a_black_hole", || only_forwarded_writes_meet_a_black_hole(3)),
    ("only_forwarded_writes_of_five_meet_a_black_hole", || {
        only_forwarded_writes_meet_a_black_hole(5)
    }),
    ("only_client_of_a_cluster_meets_a_black_hole", only_client_meets_a_black_hole),
];

const FIREWALL_IDLE_MAX: Duration = Duration::from_secs(5);

/// The time between two occurrences of a recurring fault.
const CALM: Duration = Duration::from_secs(12);

fn disable(
    fault: fn(Vec<MachineId>, Disks) -> Fault,
    disks: Disks,
    choose: fn(&Script) -> Vec<MachineId>,
) -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, sick) = (script.member_ids(), choose(&script));
    let lasting = LastingFault::disabling(fault(sick.clone(), disks), sick);
    assert_eq!(script.check_service(&lasting), Ok(()));
    script.expect_same_members(20, &before)
}

fn pause_again_and_again(choose: fn(&Script) -> Vec<MachineId>) -> Script {
    let script = Script::running(Setup::of_size(3));
    let recurring = RecurringFault::disk_pause(choose(&script)[0], Disks::Both, CALM);
    recur(script, &recurring)
}

fn network_blinks_again_and_again() -> Script {
    recur(Script::running(Setup::of_size(3)), &RecurringFault::network_blink(CALM))
}

fn recur(mut script: Script, recurring: &RecurringFault) -> Script {
    let before = script.member_ids();
    assert_eq!(script.check_recurring(recurring), Ok(()));
    script.expect_same_members(20, &before)
}

fn drop_large_packets(size: usize, choose: fn(&Script) -> Vec<MachineId>) -> Script {
    drop_large_packets_in(Script::running(Setup::of_size(size)), choose)
}

/// An echo carries the log's history, which grows with every term.
fn links_drop_large_packets_after_many_terms() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    for _ in 0..32 {
        script.suffer(Fault::MoveLeader(script.followers()[0]), 1);
    }
    script.expect_healthy(20);
    drop_large_packets_in(script, leader)
}

fn drop_large_packets_in(mut script: Script, choose: fn(&Script) -> Vec<MachineId>) -> Script {
    let (before, sick) = (script.member_ids(), choose(&script));
    let lasting = LastingFault::disabling(Fault::MtuBlackHole(sick[0]), sick);
    assert_eq!(script.check_service(&lasting), Ok(()));
    script.expect_same_members(40, &before)
}

/// No large entry reaches the leader's log, so its own commits stay prompt. The successor has been lagging as a follower, and
/// must keep its leadership all the same.
fn only_forwarded_writes_meet_a_black_hole(size: usize) -> Script {
    let put = |bytes| PutRequest {
        key: "k".into(),
        value: vec![b' '; bytes].into(),
        ..PutRequest::default()
    };
    let mut script = Script::running(Setup::of_size(size));
    let (before, faulty, followers) = (script.member_ids(), script.leader(), script.followers());
    script.clients.set_read_only(true);
    script.wait(2);
    let next_term = script.terms()[faulty].map(|term| term + 1);
    script.begin(Fault::MtuBlackHole(faulty));
    let began_at = clock::now();
    while clock::now() < began_at + Duration::from_secs(7) {
        drop(script.clients.call::<()>(faulty, "KV/Put", put(1)));
        for follower in &followers {
            drop(script.clients.call::<()>(*follower, "KV/Put", put(SMALL_PACKET_BYTES_MAX)));
        }
        script.run_for(Duration::from_millis(250));
    }
    assert_ne!(script.leader(), faulty, "the faulty member still leads");
    for follower in followers {
        let outcome = script.call::<()>(follower, "KV/Put", put(SMALL_PACKET_BYTES_MAX));
        outcome.expect("a large write commits");
        assert_eq!(script.terms()[follower], next_term, "the leader has changed more than once");
    }
    script.clients.set_read_only(false);
    script.expect_same_members(40, &before)
}

/// Nothing else commits, and the other follower has no client.
fn only_client_meets_a_black_hole() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, faulty, follower) = (script.member_ids(), script.leader(), script.followers()[0]);
    script.clients.set_read_only(true);
    script.wait(2);
    script.begin(Fault::MtuBlackHole(faulty));
    let value = vec![b' '; SMALL_PACKET_BYTES_MAX].into();
    let put = PutRequest { key: "k".into(), value, ..PutRequest::default() };
    drop(script.clients.call::<()>(follower, "KV/Put", put.clone()));
    script
        .expect(4, "another member leads", |it| it.cluster.leader().is_some_and(|id| id != faulty));
    script.call::<()>(follower, "KV/Put", put).expect("a large write commits");
    script.clients.set_read_only(false);
    script.expect_same_members(40, &before)
}

/// A single member checks its disk space rarely, and the clients that it has sent away trigger no check.
fn disk_of_a_leader_fills_after_a_scale_out() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(1) });
    script.suffer(Fault::ScaleOut(2), 0);
    script.expect_voters(20, 3);
    script.clients.set_read_only(true);
    script.run_for(Duration::from_secs(2));
    script.begin(Fault::FullDisk(vec![0], Disks::Both));
    // Only a write reveals a full disk. A health check's write is no client's request.
    script.cluster.servers[1].command(|lifecycle| async move {
        let _ = lifecycle.member().expect("it votes").node.check_commit().await;
    });
    script.expect(4, "another member leads", |it| it.cluster.leader().is_some_and(|id| id != 0));
    script.clients.set_read_only(false);
    script.expect_writes();
    script
}

/// The disk never counts as stalled. No write may wait for two fsyncs when the follower purges its log.
fn fsyncs_of_a_follower_take_seconds() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, slow) = (script.member_ids(), follower(&script));
    let fault = Fault::SlowDisk(slow.clone(), Disks::Log, Duration::from_millis(2800));
    assert_eq!(script.check_service(&LastingFault::borderline(fault, &slow)), Ok(()));
    script.expect_same_members(20, &before)
}

/// The follower must not take its clients back between two stalls.
fn fsyncs_of_a_follower_outlast_its_clients() -> Script {
    let slow = |members, disks| Fault::SlowDisk(members, disks, Duration::from_millis(6500));
    disable(slow, Disks::Log, follower)
}

/// The disk never counts as stalled, so the leader serves for 10 s. It then needs three fsyncs to follow its successor.
fn leader_with_slow_fsyncs_hands_over() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, slow) = (script.member_ids(), leader(&script));
    let fault = Fault::SlowDisk(slow.clone(), Disks::Log, Duration::from_millis(1900));
    assert_eq!(script.check_service(&LastingFault::borderline(fault, &slow)), Ok(()));
    assert_ne!(leader(&script), slow);
    script.expect_same_members(20, &before)
}

/// Every write waits for the slow disk, so the follower has no better member to send its clients to.
fn quorum_needs_a_follower_that_keeps_stalling() -> Script {
    let mut script = Script::running(Setup::of_size(2));
    let (before, slow) = (script.member_ids(), follower(&script));
    let fault = Fault::SlowDisk(slow.clone(), Disks::Both, Duration::from_millis(3400));
    assert_eq!(script.check_service(&LastingFault::borderline(fault, &slow)), Ok(()));
    script.expect_same_members(20, &before)
}

/// After a relapse the follower sheds its clients for 8 s more, although its disk works again.
fn follower_that_still_sheds_is_no_spare() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, leader, followers) = (script.member_ids(), script.leader(), script.followers());
    let (sick, well) = (followers[0], followers[1]);
    for _ in 0..2 {
        script.expect(20, "the follower serves", |it| !sheds(&it.cluster.servers[sick]));
        script.begin(Fault::HungDisk(vec![sick], Disks::Log));
        script.expect(20, "the follower sheds", |it| sheds(&it.cluster.servers[sick]));
        script.end_faults();
    }
    script.wait(3);
    assert!(sheds(&script.cluster.servers[sick]));
    let id = script.cluster.servers[well].with_member(|it| it.id()).expect("the member runs");
    let removal = script.call::<()>(leader, "Cluster/MemberRemove", MemberRemoveRequest { id });
    assert!(removal.is_err(), "the quorum now needs the follower that sheds");
    script.expect_same_members(20, &before)
}

/// No follower forwards a write for longer than the firewall remembers a connection.
fn firewall_forgets_idle_connections() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let before = script.member_ids();
    write_through_followers(&mut script);
    script.begin(Fault::ForgetfulFirewall(FIREWALL_IDLE_MAX));
    script.clients.set_read_only(true);
    script.run_for(3 * FIREWALL_IDLE_MAX);
    write_through_followers(&mut script);
    script.clients.set_read_only(false);
    script.expect_same_members(10, &before)
}

fn write_through_followers(script: &mut Script) {
    for follower in script.followers() {
        let (sent_at, put) =
            (clock::now(), PutRequest { key: "k".into(), ..PutRequest::default() });
        script.call::<()>(follower, "KV/Put", put).expect("the write commits");
        assert!(clock::now() - sent_at < Duration::from_secs(1), "the write has paused");
    }
}

fn follower(script: &Script) -> Vec<MachineId> {
    vec![script.followers()[0]]
}

fn leader(script: &Script) -> Vec<MachineId> {
    vec![script.leader()]
}
