//! Calls that require a leader (`hasleader`), on a member that is cut off from its peers.

use std::time::Duration;

use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse, WatchRequest,
};
use api::v3electionpb::{CampaignRequest, LeaderRequest};
use futures::FutureExt;
use tokio::task::JoinHandle;

use super::locks::{CAMPAIGN, LOCK, queue, request, with_leases};
use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::network::MachineId;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("cut_off_leader_ends_calls_that_require_a_leader", || calls_end(Script::leader)),
    ("cut_off_follower_ends_calls_that_require_a_leader", || calls_end(follower)),
    ("lease_survives_on_a_cut_off_leader", || lease_survives(Script::leader)),
    ("lease_survives_on_a_cut_off_follower", || lease_survives(follower)),
    ("cut_off_member_spares_the_lock_of_a_retry", cut_off_member_spares_the_lock_of_a_retry),
    ("cancellation_early_in_a_partition_spares_a_retry", early_cancellation_spares_a_retry),
    ("waiting_retry_survives_the_cleanup_of_a_cut_off_member", waiting_retry_survives_the_cleanup),
];

const KEEP_ALIVE: &str = "Lease/LeaseKeepAlive";

/// They end after three election timeouts. Calls on other members outlive the election, if there is one.
fn calls_end(choose: fn(&Script) -> MachineId) -> Script {
    let mut script = with_leases();
    let server = choose(&script);
    let other = others(&script, server)[0];
    let campaign = |lease| CampaignRequest { name: "e".into(), lease, value: "v".into() };
    script.call::<()>(server, LOCK, request(1)).expect("the lock is free");
    script.call::<()>(server, CAMPAIGN, campaign(1)).expect("there is no rival");
    let (clients, renewal) = (&script.clients, || LeaseKeepAliveRequest { id: 1 });
    let observe = LeaderRequest { name: "e".into() };
    let ending = [
        clients.call_until_error(server, KEEP_ALIVE, renewal(), true),
        clients.call_until_error(server, "Watch/Watch", WatchRequest::default(), true),
        clients.call_until_error(server, LOCK, request(2), true),
        clients.call_until_error(server, CAMPAIGN, campaign(2), true),
        clients.call_until_error(server, "v3electionpb.Election/Observe", observe, true),
        clients.call_until_error(server, "grpc.health.v1.Health/Watch", (), true),
    ];
    let lasting = [
        clients.call_until_error(server, KEEP_ALIVE, renewal(), false),
        clients.call_until_error(other, KEEP_ALIVE, renewal(), true),
    ];
    script.wait(1);
    cut_off(&mut script, server);
    script.run_for(Duration::from_millis(2600));
    assert!(!ending.iter().any(JoinHandle::is_finished), "a call has ended sooner than in etcd");
    script.expect(1, "the calls end", |_| ending.iter().all(JoinHandle::is_finished));
    for call in ending {
        assert_no_leader(call);
    }
    script.wait(10);
    assert!(!lasting.iter().any(JoinHandle::is_finished), "another call has ended");
    script
}

/// The partition begins just before a renewal is due, which then blocks.
fn lease_survives(choose: fn(&Script) -> MachineId) -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (server, id, ttl) = (choose(&script), 1, 8);
    let rest = others(&script, server);
    let grant = LeaseGrantRequest { id, ttl };
    script.call::<()>(server, "Lease/LeaseGrant", grant).expect("the grant succeeds");
    // The client's first choice after the error is the same member.
    let renewing = script.clients.keep_lease_alive(vec![server, server, rest[0]], id);
    script.run_for(Duration::from_millis(2500));
    cut_off(&mut script, server);
    script.wait(20);
    renewing.abort();
    let request = LeaseTimeToLiveRequest { id, keys: false };
    let left: LeaseTimeToLiveResponse =
        script.call(rest[0], "Lease/LeaseTimeToLive", request).expect("there is a quorum");
    assert!(left.ttl > 0, "{left:?}");
    script
}

/// The member deletes the abandoned key once it has a leader again. By then the client holds the lock with that key.
fn cut_off_member_spares_the_lock_of_a_retry() -> Script {
    let mut script = with_leases();
    let (server, leader) = (follower(&script), script.leader());
    script.call::<()>(leader, LOCK, request(1)).expect("the lock is free");
    let waiting = script.clients.call_until_error(server, LOCK, request(2), true);
    script.wait(1);
    cut_off(&mut script, server);
    script.expect(4, "the call ends", |_| waiting.is_finished());
    assert_no_leader(waiting);
    let revoke = LeaseRevokeRequest { id: 1 };
    script.call::<()>(leader, "Lease/LeaseRevoke", revoke).expect("there is a quorum");
    script.call::<()>(leader, LOCK, request(2)).expect("the lock is free");
    assert_eq!(queue(&mut script), ["l/2"]);
    script
}

/// The member still believes in its leader when it proposes the deletion.
fn early_cancellation_spares_a_retry() -> Script {
    let mut script = with_leases();
    let (server, leader) = (follower(&script), script.leader());
    script.call::<()>(leader, LOCK, request(1)).expect("the lock is free");
    let waiting = script.clients.call::<()>(server, LOCK, request(2));
    script.wait(1);
    cut_off(&mut script, server);
    waiting.abort();
    let revoke = LeaseRevokeRequest { id: 1 };
    script.call::<()>(leader, "Lease/LeaseRevoke", revoke).expect("there is a quorum");
    script.call::<()>(leader, LOCK, request(2)).expect("the lock is free");
    assert_eq!(queue(&mut script), ["l/2"]);
    script
}

/// The member deletes the abandoned key while the retry waits with that key.
fn waiting_retry_survives_the_cleanup() -> Script {
    let mut script = with_leases();
    let (server, leader) = (follower(&script), script.leader());
    script.call::<()>(leader, LOCK, request(1)).expect("the lock is free");
    let waiting = script.clients.call_until_error(server, LOCK, request(2), true);
    script.wait(1);
    cut_off(&mut script, server);
    script.expect(4, "the call ends", |_| waiting.is_finished());
    let retry = script.clients.call_until_error(leader, LOCK, request(2), false);
    script.wait(1);
    assert_eq!(queue(&mut script), ["l/1", "l/2"]);
    assert!(!retry.is_finished(), "the retry has failed");
    script
}

fn follower(script: &Script) -> MachineId {
    script.followers()[0]
}

fn others(script: &Script, server: MachineId) -> Vec<MachineId> {
    script.cluster.members().into_iter().filter(|id| *id != server).collect()
}

fn cut_off(script: &mut Script, server: MachineId) {
    let rest = others(script, server);
    script.begin(Fault::Partition(vec![server], rest));
}

#[track_caller]
fn assert_no_leader(call: JoinHandle<anyhow::Result<()>>) {
    let outcome = call.now_or_never().expect("the call has ended").expect("no panic");
    assert_eq!(outcome.expect_err("only an error ends it").to_string(), "etcdserver: no leader");
}
