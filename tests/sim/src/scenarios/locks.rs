//! Regression tests for lock and campaign requests that are canceled during a commit.

use std::time::Duration;

use agent::member::Member;
use api::etcdserverpb::{LeaseGrantRequest, RangeRequest, RangeResponse};
use api::v3electionpb::{CampaignRequest, CampaignResponse};
use api::v3lockpb::{LockRequest, LockResponse};
use store::LeaseId;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::Setup;
use crate::simulation::Simulation;

pub const ALL: &[Scenario] = &[
    ("canceled_lock_request_spares_its_retry", canceled_lock_request_spares_its_retry),
    ("canceled_lock_request_leaves_the_queue", canceled_lock_request_leaves_the_queue),
    (
        "canceled_campaign_of_the_leader_keeps_its_key",
        canceled_campaign_of_the_leader_keeps_its_key,
    ),
];

pub(super) const LOCK: &str = "v3lockpb.Lock/Lock";
pub(super) const CAMPAIGN: &str = "v3electionpb.Election/Campaign";

/// The retry finds the key of the canceled request, and holds the lock with it.
fn canceled_lock_request_spares_its_retry() -> Script {
    let mut script = with_leases();
    let followers = script.followers();
    cancel_during_commit(&mut script, followers[0], 1);
    let _: LockResponse = script.call(followers[1], LOCK, request(1)).expect("the lock is free");
    assert_eq!(queue(&mut script), ["l/1"]);
    script
}

fn canceled_lock_request_leaves_the_queue() -> Script {
    let mut script = with_leases();
    let follower = script.followers()[0];
    let _: LockResponse = script.call(follower, LOCK, request(1)).expect("the lock is free");
    cancel_during_commit(&mut script, follower, 2);
    let has_key = |it: &Simulation| {
        let attached =
            |member: &Member| member.store.read(|store| store.lease_keys(LeaseId(2)).count());
        it.cluster.servers[follower].with_member(attached) == Some(1)
    };
    script.expect(5, "the canceled request creates its key", has_key);
    assert_eq!(queue(&mut script), ["l/1"]);
    script
}

/// A new value takes two commits. The request is canceled later each time, until it finishes first.
fn canceled_campaign_of_the_leader_keeps_its_key() -> Script {
    let mut script = with_leases();
    let campaign =
        |value: String| CampaignRequest { name: "l".into(), lease: 1, value: value.into() };
    let _: CampaignResponse = script.call(0, CAMPAIGN, campaign("first".into())).expect("no rival");
    for after_ms in (150..5_000).step_by(150) {
        let members = script.cluster.members();
        script.begin(Fault::SlowDisk(members, Disks::Both, Duration::from_millis(400)));
        let calling =
            script.clients.call::<CampaignResponse>(0, CAMPAIGN, campaign(after_ms.to_string()));
        script.run_for(Duration::from_millis(after_ms));
        let has_finished = calling.is_finished();
        calling.abort();
        assert_eq!(queue(&mut script), ["l/1"], "canceled after {after_ms} ms");
        if has_finished {
            return script;
        }
    }
    panic!("the campaign never finishes");
}

/// A cluster with the leases 1 and 2.
pub(super) fn with_leases() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    for id in [1, 2] {
        let request = LeaseGrantRequest { id, ttl: 600 };
        script.call::<()>(0, "Lease/LeaseGrant", request).expect("the grant succeeds");
    }
    script
}

/// Slows all disks down, and cancels a request after `server` has proposed its key.
fn cancel_during_commit(script: &mut Script, server: MachineId, lease: i64) {
    let members = script.cluster.members();
    script.begin(Fault::SlowDisk(members, Disks::Both, Duration::from_millis(400)));
    let calling = script.clients.call::<LockResponse>(server, LOCK, request(lease));
    script.run_for(Duration::from_millis(150));
    assert!(!calling.is_finished(), "the commit takes longer");
    calling.abort();
}

/// The keys of the lock, once every cleanup has ended.
pub(super) fn queue(script: &mut Script) -> Vec<String> {
    script.end_faults();
    script.wait(5);
    let request = RangeRequest { key: "l/".into(), range_end: "l0".into(), ..Default::default() };
    let response: RangeResponse = script.call(0, "KV/Range", request).expect("there is a leader");
    response.kvs.iter().map(|found| String::from_utf8_lossy(&found.key).into_owned()).collect()
}

pub(super) fn request(lease: i64) -> LockRequest {
    LockRequest { name: "l".into(), lease }
}
