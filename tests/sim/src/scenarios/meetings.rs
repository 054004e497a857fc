//! A cluster meets the one that has replaced it. No acknowledged write may be given up without an operator's choice.

use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use raft::Advice;

use super::{Scenario, Script};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::operator::{self, recovery, restore};
use crate::setup::{Platform, Setup};
use crate::simulation::{Meeting, Simulation};
use crate::{health, trace};

pub const ALL: &[Scenario] = &[
    ("recovered_member_is_down_while_the_others_return", recovered_member_is_down),
    ("random_meeting", || {
        let mut script = Script::running(Setup { size: 3, ..Setup::random() });
        script.clients.add_random_clients();
        script.clients.start_optional(&script.cluster.setup);
        script.wait(10);
        script.expect_healthy(30);
        Meeting::random().play(&mut script).unwrap_or_else(|violation| panic!("{violation}"));
        script
    }),
    ("unused_recovery_does_not_give_way_by_itself", || {
        let mut script = split_off(Setup::of_size(3), recover_first);
        let old = cluster_id(&script, 1);
        script.end_faults();
        expect_conflict(&mut script);
        choose(&mut script, old);
        script.expect_healthy(120);
        expect_only_history_with(script, OLD_KEY)
    }),
    ("operator_keeps_the_newer_of_two_clusters_with_writes", || {
        let (mut script, _, new) = diverged();
        choose(&mut script, new);
        expect_all_in(&mut script, new);
        expect_only_history_with(script, NEW_KEY)
    }),
    ("operator_keeps_the_older_of_two_clusters_with_writes", || {
        let (mut script, old, _) = diverged();
        choose(&mut script, old);
        script.expect_healthy(120);
        expect_only_history_with(script, OLD_KEY)
    }),
    ("file_is_restored_behind_a_partition", file_is_restored_behind_a_partition),
    ("new_cluster_is_forced_behind_a_partition", new_cluster_is_forced_behind_a_partition),
    ("restore_drill_stops_no_member", restore_drill_stops_no_member),
];

/// Written to the older and to the newer cluster.
const OLD_KEY: &str = "old";
const NEW_KEY: &str = "new";

/// The scripts' own writes are the only ones that a client sends after this.
fn idle(setup: Setup) -> Script {
    let mut script = Script::running(setup);
    script.clients.set_read_only(true);
    script.wait(8);
    restore::back_up(&script.cluster.servers[script.leader()]).expect("the leader runs");
    script
}

/// The operator takes the other members for lost.
fn give_up_others(script: &mut Script) {
    script.damage.leave_out(&[1, 2]);
    script.wait(1);
}

fn recover_first(script: &mut Script) {
    recovery::recover_offline(&script.cluster, 0).expect("the member has its data");
}

/// The operator makes a cluster of the first member, while the other two keep their quorum and acknowledge a write.
fn split_off(setup: Setup, begin_cluster: fn(&mut Script)) -> Script {
    let mut script = idle(setup);
    script.begin(Fault::Partition(vec![0], vec![1, 2]));
    script.wait(5);
    write(&mut script, 1, OLD_KEY);
    give_up_others(&mut script);
    script.cluster.servers[0].kill();
    begin_cluster(&mut script);
    expect_alone(&mut script);
    script
}

/// Both sides have a write, and have met. Also returns the older and the newer cluster ID.
fn diverged() -> (Script, u64, u64) {
    let mut script = split_off(Setup::of_size(3), recover_first);
    let (old, new) = (cluster_id(&script, 1), cluster_id(&script, 0));
    write(&mut script, 0, NEW_KEY);
    script.end_faults();
    expect_conflict(&mut script);
    assert_eq!(has_key(&mut script, 0, NEW_KEY), Some(true), "the newer cluster serves");
    (script, old, new)
}

/// Every server reports the conflict, and the older cluster's members keep their data without serving.
fn expect_conflict(script: &mut Script) {
    let is_reported = |it: &Simulation| {
        it.cluster.servers.iter().all(|server| server.advises(Advice::ChooseCluster))
    };
    script.expect(60, "every server reports the conflict", is_reported);
    script.wait(45);
    assert!(is_reported(script), "the conflict has ended without a choice");
    for server in &script.cluster.servers[1..] {
        assert!(server.revision().is_none(), "{} serves", server.label);
        assert!(
            server.data_dir().join("member/diverged").exists(),
            "{} has moved its data",
            server.label
        );
    }
}

fn choose(script: &mut Script, cluster: u64) {
    operator::choose_cluster(&script.cluster.servers[0], Some(cluster));
}

fn file_is_restored_behind_a_partition() -> Script {
    let mut script = split_off(Setup { has_witness: true, ..Setup::of_size(3) }, |script| {
        script.cluster.servers[0].replace_disk(&Image::default());
        restore::place_restore_file(&script.cluster.servers[0]);
    });
    let old = script.cluster.servers[0].with_member(|it| it.node.parents()[0]).expect("it runs");
    script.end_faults();
    expect_conflict(&mut script);
    choose(&mut script, old);
    script.expect_healthy(120);
    expect_only_history_with(script, OLD_KEY)
}

fn recovered_member_is_down() -> Script {
    let mut script = idle(Setup::of_size(3));
    script.begin(Fault::PowerCut(vec![1, 2]));
    give_up_others(&mut script);
    script.cluster.servers[0].kill();
    recover_first(&mut script);
    expect_alone(&mut script);
    let new = cluster_id(&script, 0);
    write(&mut script, 0, NEW_KEY);
    script.end_faults();
    script.suffer(Fault::PowerCut(vec![0]), 10);
    expect_all_in(&mut script, new);
    expect_only_history_with(script, NEW_KEY)
}

fn new_cluster_is_forced_behind_a_partition() -> Script {
    let mut script = split_off(Setup::of_size(3), |script| {
        let kept_revision = script.damage.durable.of(0);
        script.damage.force_without_all_writes(0, kept_revision);
        script.cluster.servers[0].forces_new_cluster = true;
    });
    script.cluster.servers[0].forces_new_cluster = false;
    let cluster = cluster_id(&script, 0);
    write(&mut script, 0, NEW_KEY);
    script.end_faults();
    expect_conflict(&mut script);
    choose(&mut script, cluster);
    expect_all_in(&mut script, cluster);
    expect_only_history_with(script, NEW_KEY)
}

/// A restored copy runs at the first member's address, and takes a write.
fn restore_drill_stops_no_member() -> Script {
    let mut script =
        split_off(Setup { platform: Platform::Hosts, ..Setup::of_size(3) }, |script| {
            script.cluster.servers[0].replace_disk(&Image::default());
            let alone =
                format!("{}={}", script.cluster.servers[0].name, script.cluster.peer_url(0));
            restore::restore_member(&script.cluster, 0, &alone).expect("the disk is empty");
        });
    let old = cluster_id(&script, 1);
    write(&mut script, 0, NEW_KEY);
    script.end_faults();
    script.wait(20);
    script.suffer(Fault::Kill(vec![1]), 2);
    script.wait(20);
    assert_eq!([1, 2].map(|id| has_key(&mut script, id, OLD_KEY)), [Some(true); 2]);
    script.cluster.servers[0].replace_disk(&Image::default());
    script.damage.lose(0, LossKind::Destroyed);
    expect_all_in(&mut script, old);
    expect_only_history_with(script, OLD_KEY)
}

fn cluster_id(script: &Script, server: MachineId) -> u64 {
    script.cluster.servers[server]
        .with_member(|member| member.node.cluster_id())
        .expect("a member runs")
}

fn expect_alone(script: &mut Script) {
    script.expect(60, "the first member is the only voter of a cluster", |it| {
        it.cluster.servers[0].with_member(|member| member.node.voters()) == Some(1)
    });
    script.wait(5);
}

fn expect_all_in(script: &mut Script, cluster: u64) {
    script.expect_healthy(120);
    assert_eq!([0, 1, 2].map(|server| cluster_id(script, server)), [cluster; 3]);
}

fn write(script: &mut Script, server: MachineId, key: &'static str) {
    let put = PutRequest { key: key.into(), ..PutRequest::default() };
    script.call::<()>(server, "KV/Put", put).expect("the member has a quorum");
    trace::note(format!("server {server} acknowledges the write"));
}

/// `None` if the server refuses the linearizable read.
fn has_key(script: &mut Script, server: MachineId, key: &'static str) -> Option<bool> {
    let read = RangeRequest { key: key.into(), ..RangeRequest::default() };
    script
        .call::<RangeResponse>(server, "KV/Range", read)
        .ok()
        .map(|response| !response.kvs.is_empty())
}

fn expect_only_history_with(mut script: Script, key: &'static str) -> Script {
    script.wait(45);
    for id in script.cluster.members() {
        let found = [OLD_KEY, NEW_KEY].map(|it| has_key(&mut script, id, it));
        let expected = [OLD_KEY, NEW_KEY].map(|it| Some(it == key));
        assert_eq!(
            found,
            expected,
            "server {id}; the members report {:?}",
            health::waits(&script.cluster)
        );
    }
    script.clients.set_read_only(false);
    script
}
