//! Regression tests for leases under a leader that is deposed, cut off or behind its followers.

use std::time::Duration;

use agent::member::Member;
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::machine::steps::{self, Delay};
use crate::setup::Setup;
use crate::simulation::Simulation;

pub const ALL: &[Scenario] = &[
    ("suspended_leader_renews_no_lease", suspended_leader_renews_no_lease),
    ("deposed_leader_forgets_its_lease_deadlines", deposed_leader_forgets_its_lease_deadlines),
    (
        "leader_catches_up_before_it_calls_a_lease_unknown",
        leader_catches_up_before_it_calls_a_lease_unknown,
    ),
    (
        "leader_catches_up_before_it_renews_a_lease_being_revoked",
        leader_catches_up_before_it_renews_a_lease_being_revoked,
    ),
    (
        "lagging_leader_expires_no_new_lease_with_an_old_id",
        lagging_leader_expires_no_new_lease_with_an_old_id,
    ),
    ("lease_keeps_its_deadline_across_brief_terms", lease_keeps_its_deadline_across_brief_terms),
    ("renewal_clears_its_checkpoint_first", renewal_clears_its_checkpoint_first),
    ("lagging_leader_reports_a_current_ttl", lagging_leader_reports_a_current_ttl),
];

const LEASE: i64 = 1;

/// A leader renews leases without asking its voters only while it is certain to lead.
fn suspended_leader_renews_no_lease() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let leader = script.leader();
    script.begin(Fault::Suspend(leader));
    // The wall clock does not gain the time of the suspension.
    script.cluster.servers[leader].hardware.clock_error_s.set(-3600);
    script.expect_new_leader(3, leader);
    script.end_faults();
    assert_eq!(
        script.cluster.servers[leader].with_member(|it| it.node.leads_undisputed()),
        Some(false)
    );
    script
}

/// It may lead again at once, and its successor has renewed leases meanwhile.
fn deposed_leader_forgets_its_lease_deadlines() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (leader, followers) = (script.leader(), script.followers());
    script.suffer(Fault::Partition(vec![leader], followers), 4);
    let ask = |it: &Simulation, question: fn(&Member) -> bool| {
        it.cluster.servers[leader].with_member(question) == Some(true)
    };
    script.expect(20, "it steps down", |it| {
        ask(it, |member| !member.node.leadership().borrow().is_self)
    });
    assert!(ask(&script, |member| !member.lessor.leads()));
    script
}

/// A follower may have applied and acknowledged the grant first. Cut off, the leader cannot rule that out.
fn leader_catches_up_before_it_calls_a_lease_unknown() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (leader, followers) = (script.leader(), script.followers());
    assert_eq!(renew(&mut script, leader), Some(0));
    script.begin(Fault::Partition(vec![leader], followers));
    assert_eq!(renew(&mut script, leader), None);
    script
}

/// A follower may have applied and acknowledged the revocation first. Cut off, the leader cannot rule that out.
fn leader_catches_up_before_it_renews_a_lease_being_revoked() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (leader, followers) = (script.leader(), script.followers());
    grant(&mut script, leader, 60);
    script.begin(Fault::OneWayPartition(followers, vec![leader]));
    begin_revocation(&mut script, leader);
    assert_eq!(renew(&mut script, leader), None);
    script
}

/// The old deadline passes while the revocation and the new grant are in the leader's log, and not applied.
fn lagging_leader_expires_no_new_lease_with_an_old_id() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let leader = script.leader();
    grant(&mut script, leader, 3);
    script.run_for(Duration::from_millis(2700));
    script.inject(
        Fault::SlowDisk(vec![0, 1, 2], Disks::Both, Duration::from_millis(500)),
        Duration::from_secs(1),
    );
    begin_revocation(&mut script, leader);
    grant(&mut script, leader, 60);
    script.wait(5);
    assert_eq!(renew(&mut script, leader), Some(60));
    script
}

/// The second leader dies as soon as its first entry has reached a follower.
fn lease_keeps_its_deadline_across_brief_terms() -> Script {
    let mut script = Script::running(Setup { lease_checkpoint_interval_s: 4, ..Setup::of_size(5) });
    let leader = script.leader();
    grant(&mut script, leader, 600);
    script.wait(30);
    script.begin(Fault::Kill(vec![leader]));
    script.expect_new_leader(5, leader);
    let (successor, term) = (script.leader(), script.terms().into_iter().max().flatten());
    script.expect(1, "a follower has an entry of the new term", |it| {
        let has_entry = |member: &Member| member.node.log().state().1.map(|it| it.term) == term;
        let mut followers = it.cluster.members().into_iter().filter(|id| *id != successor);
        followers.any(|id| it.cluster.servers[id].with_member(has_entry) == Some(true))
    });
    script.begin(Fault::Kill(vec![successor]));
    script.expect_writes();
    let leader = script.leader();
    let left = time_to_live(&mut script, leader);
    assert!((550..=574).contains(&left), "{left} s left");
    script
}

/// The next leader would otherwise expire the renewed lease at its old deadline.
fn renewal_clears_its_checkpoint_first() -> Script {
    let mut script =
        Script::running(Setup { lease_checkpoint_interval_s: 12, ..Setup::of_size(3) });
    let leader = script.leader();
    let has_checkpoint = |it: &Simulation| {
        let is_recorded = |store: &store::Store| {
            store.lease_checkpoints().deadlines_ms.contains_key(&store::LeaseId(LEASE))
        };
        it.cluster.servers[leader].with_member(|member| member.store.read(is_recorded))
            == Some(true)
    };
    grant(&mut script, leader, 600);
    script.expect(10, "the lease has a checkpoint", has_checkpoint);
    script.wait(1);
    assert_eq!(renew(&mut script, leader), Some(600));
    assert!(!has_checkpoint(&script));
    script
}

/// A follower often applies and acknowledges a grant or a revocation before the leader has applied it.
fn lagging_leader_reports_a_current_ttl() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let follower = script.followers()[0];
    steps::set_delays([("entries committed", Delay { probability: 0.3, ms_max: 300 })].into());
    for _ in 0..15 {
        grant(&mut script, follower, 60);
        assert!(time_to_live(&mut script, follower) > 50);
        let request = LeaseRevokeRequest { id: LEASE };
        script.call::<()>(follower, "Lease/LeaseRevoke", request).expect("the revocation succeeds");
        assert_eq!(time_to_live(&mut script, follower), -1);
    }
    steps::set_delays(Default::default());
    script
}

fn time_to_live(script: &mut Script, server: MachineId) -> i64 {
    let request = LeaseTimeToLiveRequest { id: LEASE, keys: false };
    let response = script.call(server, "Lease/LeaseTimeToLive", request);
    response.map(|it: LeaseTimeToLiveResponse| it.ttl).expect("there is a leader")
}

fn grant(script: &mut Script, server: MachineId, ttl: i64) {
    let request = LeaseGrantRequest { id: LEASE, ttl };
    script.call(server, "Lease/LeaseGrant", request).expect("the grant succeeds")
}

/// Returns once a later request can no longer overtake the revocation.
fn begin_revocation(script: &mut Script, server: MachineId) {
    script.clients.call::<()>(server, "Lease/LeaseRevoke", LeaseRevokeRequest { id: LEASE });
    script.run_for(Duration::from_millis(50));
}

/// The lease's TTL, or `None` if the request fails.
fn renew(script: &mut Script, server: MachineId) -> Option<i64> {
    let response = script.call(server, "Lease/LeaseKeepAlive", LeaseKeepAliveRequest { id: LEASE });
    response.ok().map(|it: LeaseKeepAliveResponse| it.ttl)
}
