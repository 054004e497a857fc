//! Histories that meet, in which the members still give up acknowledged writes. Each of these scripts fails, so `--list`
//! and the tests leave them out. Move a script to the others once it passes.

use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::operator::{recovery, restore};
use crate::setup::{Platform, Setup};
use crate::{health, trace};

pub const ALL: &[Scenario] = &[
    ("recovered_member_is_down_while_the_others_return", recovered_member_is_down),
    ("member_is_recovered_behind_a_partition", || {
        split_off(Setup::of_size(3), |script| {
            recovery::recover_offline(&script.cluster, 0).expect("the member has its data");
        })
    }),
    ("new_cluster_is_forced_behind_a_partition", || {
        split_off(Setup::of_size(3), |script| script.cluster.servers[0].forces_new_cluster = true)
    }),
    ("file_is_restored_behind_a_partition", || {
        split_off(Setup { has_witness: true, ..Setup::of_size(3) }, |script| {
            script.cluster.servers[0].replace_disk(&Image::default());
            restore::place_restore_file(&script.cluster.servers[0]);
        })
    }),
    ("lost_majority_returns_after_a_restore", lost_majority_returns_after_a_restore),
];

const KEY: &str = "acknowledged";

/// The scripts' own write is the only one that a client sends after this.
fn idle(setup: Setup) -> Script {
    let mut script = Script::running(setup);
    script.clients.set_read_only(true);
    script.wait(8);
    restore::back_up(&script.cluster.servers[script.leader()]).expect("the leader runs");
    script
}

/// The operator makes a cluster of the first member, while the other two keep their quorum and acknowledge a write.
fn split_off(setup: Setup, begin_cluster: fn(&mut Script)) -> Script {
    let mut script = idle(setup);
    script.begin(Fault::Partition(vec![0], vec![1, 2]));
    script.wait(5);
    write(&mut script, 1);
    script.cluster.servers[0].kill();
    begin_cluster(&mut script);
    expect_alone(&mut script);
    script.cluster.servers[0].forces_new_cluster = false;
    script.end_faults();
    expect_one_history(script)
}

fn recovered_member_is_down() -> Script {
    let mut script = idle(Setup::of_size(3));
    script.begin(Fault::PowerCut(vec![1, 2]));
    script.cluster.servers[0].kill();
    recovery::recover_offline(&script.cluster, 0).expect("the member has its data");
    expect_alone(&mut script);
    write(&mut script, 0);
    script.end_faults();
    script.begin(Fault::PowerCut(vec![0]));
    expect_one_history(script)
}

fn lost_majority_returns_after_a_restore() -> Script {
    let mut script = idle(Setup { platform: Platform::Hosts, ..Setup::of_size(3) });
    script.begin(Fault::PowerCut(vec![1, 2]));
    script.cluster.servers[0].replace_disk(&Image::default());
    let alone = format!("{}={}", script.cluster.servers[0].name, script.cluster.peer_url(0));
    restore::restore_member(&script.cluster, 0, &alone).expect("the disk is empty");
    expect_alone(&mut script);
    write(&mut script, 0);
    script.end_faults();
    expect_one_history(script)
}

fn expect_alone(script: &mut Script) {
    script.expect(60, "the first member is the only voter of a cluster", |it| {
        it.cluster.servers[0].with_member(|member| member.node.voters()) == Some(1)
    });
    script.wait(5);
}

fn write(script: &mut Script, server: MachineId) {
    let put = PutRequest { key: KEY.into(), ..PutRequest::default() };
    script.call::<()>(server, "KV/Put", put).expect("the member has a quorum");
    trace::note(format!("server {server} acknowledges the write"));
}

/// A member may refuse a linearizable read, but not answer it without the write.
fn expect_one_history(mut script: Script) -> Script {
    script.wait(45);
    for id in script.cluster.members() {
        let read = RangeRequest { key: KEY.into(), ..RangeRequest::default() };
        if let Ok(response) = script.call::<RangeResponse>(id, "KV/Range", read) {
            let waits = health::waits(&script.cluster);
            assert!(
                !response.kvs.is_empty(),
                "server {id} serves a history without an acknowledged write; the members report {waits:?}"
            );
        }
    }
    script.clients.set_read_only(false);
    script
}
