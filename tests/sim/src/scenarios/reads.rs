//! Linearizable reads: who may confirm them, and how many round trips they take.

use std::time::Duration;

use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use futures::FutureExt;

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::clock::{self, TICK};
use crate::machine::network::MachineId;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("read_takes_one_round_trip_on_every_member", read_takes_one_round_trip),
    ("deposed_leader_and_one_follower_of_five_confirm_no_read", minority_confirms_no_read),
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
    let put = PutRequest { key: KEY.into(), ..PutRequest::default() };
    script.call::<()>(majority[0], "KV/Put", put).expect("the majority accepts writes");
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

fn range() -> RangeRequest {
    RangeRequest { key: KEY.into(), ..RangeRequest::default() }
}
