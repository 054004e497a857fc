//! Linearizable reads: who may confirm them, and how many round trips they take.

use std::time::Duration;

use api::etcdserverpb::{PutRequest, PutResponse, RangeRequest, RangeResponse};
use futures::FutureExt;
use tokio::task::JoinHandle;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::clock::{self, TICK};
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("read_takes_one_round_trip_on_every_member", read_takes_one_round_trip),
    ("deposed_leader_and_one_follower_of_five_confirm_no_read", minority_confirms_no_read),
    ("deposed_leader_does_not_count_a_vote_for_its_successor", vote_for_the_successor),
    ("new_leader_reads_a_write_whose_commit_it_has_missed", missed_commit),
];

const KEY: &str = "read by the script";

fn read_takes_one_round_trip() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    script.clients.set_read_only(true);
    script.wait(1);
    for at in script.cluster.members() {
        let [local, confirmed] = [true, false].map(|it| slowest_read(&mut script, at, it));
        assert_eq!(confirmed - local, 2 * TICK, "on server {at}");
    }
    script.clients.set_read_only(false);
    script
}

/// Sends a read in each of several ticks, so that each arrives while an earlier one is being confirmed.
fn slowest_read(script: &mut Script, at: MachineId, serializable: bool) -> Duration {
    let (mut reads, mut slowest) = (Vec::new(), Duration::ZERO);
    for tick in 0..50 {
        if tick < 8 {
            let request = RangeRequest { serializable, ..range() };
            reads.push((clock::now(), script.clients.call::<()>(at, "KV/Range", request)));
        }
        script.run_for(TICK);
        for (began, read) in reads.extract_if(.., |(_, read)| read.is_finished()) {
            assert!(matches!(read.now_or_never(), Some(Ok(Ok(())))));
            slowest = slowest.max(clock::now() - began);
        }
    }
    assert!(reads.is_empty());
    slowest
}

/// Their clocks stand still during the election, so neither has a reason to doubt the leader.
fn minority_confirms_no_read() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let (old, mut majority) = (script.leader(), script.followers());
    let minority = vec![old, majority.remove(0)];
    script.begin(Fault::Partition(minority.clone(), majority.clone()));
    let asleep = Duration::from_secs(8);
    let wake_at = clock::now() + asleep;
    minority.iter().for_each(|id| script.inject(Fault::Suspend(*id), asleep));
    script.expect_new_leader(5, old);
    script.call::<()>(majority[0], "KV/Put", put()).expect("the majority accepts writes");
    script.run_for(wake_at + TICK - clock::now());

    let read = |at: &MachineId| script.clients.call::<RangeResponse>(*at, "KV/Range", range());
    let reads: Vec<_> = minority.iter().map(read).collect();
    script.wait(3);
    for read in reads {
        let outcome = read.now_or_never();
        assert!(outcome.is_none(), "a read has ended without a quorum: {outcome:?}");
    }
    script
}

/// The old leader wakes up with a read in its socket, and reaches only the voter that has elected its successor.
fn vote_for_the_successor() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    script.clients.set_read_only(true);
    // The response to a heartbeat would end the leadership first, so try several moments between two heartbeats.
    for ticks in 1..=4 {
        script.run_for(TICK * ticks);
        let (old, followers) = (script.leader(), script.followers());
        script.begin(Fault::Suspend(old));
        script.expect_new_leader(5, old);
        let written: PutResponse = script.call(followers[0], "KV/Put", put()).expect("a quorum");
        let (new, read) = (script.leader(), script.clients.call(old, "KV/Range", range()));
        script.run_for(5 * TICK);
        script.end_faults();
        script.suffer(Fault::Partition(vec![old], vec![new]), 1);
        script.expect_healthy(20);
        assert_fresh(vec![read], &written);
        assert_eq!(script.await_service(), Ok(()));
    }
    script.clients.set_read_only(false);
    script
}

/// The leader acknowledges a write, but its followers hear only of the entry. Slow disks delay the next commit.
fn missed_commit() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    script.clients.set_read_only(true);
    script.wait(1);
    let (old, followers) = (script.leader(), script.followers());
    script.begin(Fault::SlowDisk(followers.clone(), Disks::Both, 30 * TICK));
    let write = script.clients.call::<PutResponse>(old, "KV/Put", put());
    script.run_for(20 * TICK);
    script.begin(Fault::OneWayPartition(vec![old], followers.clone()));
    script.expect(1, "the write ends", |_| write.is_finished());
    let Some(Ok(Ok(written))) = write.now_or_never() else { panic!("the write has failed") };
    let mut reads = Vec::new();
    for at in followers.iter().cycle().take(100) {
        reads.push(script.clients.call(*at, "KV/Range", range()));
        script.run_for(5 * TICK);
    }
    script.end_faults();
    script.expect_healthy(20);
    assert_fresh(reads, &written);
    script.clients.set_read_only(false);
    script
}

/// Some read has succeeded, and none has missed the write.
fn assert_fresh<E>(reads: Vec<JoinHandle<Result<RangeResponse, E>>>, written: &PutResponse) {
    let responses = reads.into_iter().filter_map(|read| read.now_or_never()?.ok()?.ok());
    let oldest = responses.map(|it| it.kvs.first().map_or(0, |kv| kv.mod_revision)).min();
    assert_eq!(oldest, written.header.as_ref().map(|it| it.revision), "the revision that was read");
}

fn put() -> PutRequest {
    PutRequest { key: KEY.into(), ..PutRequest::default() }
}

fn range() -> RangeRequest {
    RangeRequest { key: KEY.into(), ..RangeRequest::default() }
}
