//! A cluster meets the one that has replaced it. No acknowledged write may be given up without an operator's choice.

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::network::MachineId;
use crate::operator::recovery;
use crate::setup::{Setup, pick};
use crate::simulation::Beginning::{Force, Recover, Restore, RestoreBehindPartition, RestoreFile};
use crate::simulation::{Beginning, Meeting, drill};

pub const ALL: &[Scenario] = &[
    ("recovered_member_is_down_while_the_others_return", recovered_member_is_down),
    ("member_without_data_meets_the_replaced_cluster", member_without_data_meets_its_old_cluster),
    ("random_meeting", || {
        let mut script = Script::running(Setup { size: pick(&[3, 3, 5]), ..Setup::random() });
        script.clients.add_random_clients();
        script.clients.start_optional(&script.cluster.setup);
        script.wait(10);
        script.expect_healthy(30);
        let meeting = Meeting::random(&script.cluster);
        play(script, meeting)
    }),
    ("unused_recovery_does_not_give_way_by_itself", || {
        play(of_three(), Meeting { new_writes: 0, ..Meeting::undisturbed(Recover) })
    }),
    ("operator_keeps_the_older_of_two_clusters_with_writes", || {
        play(of_three(), Meeting { keeps_old: true, ..Meeting::undisturbed(Recover) })
    }),
    ("file_is_restored_behind_a_partition", || {
        let script = Script::running(Setup { has_witness: true, ..Setup::of_size(3) });
        play(script, Meeting { keeps_old: true, ..Meeting::undisturbed(RestoreFile) })
    }),
    // The deposed leader's log has more writes than the old quorum's, but not the same.
    ("restore_on_a_deposed_leader_spares_later_writes", || {
        let meeting = Meeting::undisturbed(RestoreBehindPartition);
        play(of_three(), Meeting { is_on_leader: true, failed_writes: 3, ..meeting })
    }),
    ("restore_is_killed_at_each_step", || kill_at_each_step(Restore)),
    ("forced_member_is_killed_at_each_step", || kill_at_each_step(Force)),
    ("restore_drill_stops_no_member", || {
        let mut script = of_three();
        drill(&mut script).unwrap_or_else(|violation| panic!("{violation}"));
        script
    }),
];

fn of_three() -> Script {
    Script::running(Setup::of_size(3))
}

fn play(mut script: Script, meeting: Meeting) -> Script {
    meeting.play(&mut script).unwrap_or_else(|violation| panic!("{violation}"));
    script
}

fn kill_at_each_step(beginning: Beginning) -> Script {
    let meeting = Meeting { is_patient: false, ..Meeting::undisturbed(beginning) };
    let killed_at = |step: &&'static str| Meeting { killed_at: Some(step), ..meeting };
    beginning.steps().iter().map(killed_at).fold(of_three(), play)
}

/// Recovers the cluster on member 0 while the `absent` members are off. Returns the new cluster ID.
fn recover_without(script: &mut Script, absent: Vec<MachineId>) -> u64 {
    script.clients.set_read_only(true);
    script.wait(8);
    let first = &script.cluster.servers[0];
    let (old, revision) = first.cluster_id().zip(first.revision()).expect("the member runs");
    script.begin_split(old, revision).expect("the history is valid");
    script.begin(Fault::PowerCut(absent));
    script.wait(1);
    script.cluster.servers[0].kill();
    recovery::recover_offline(&script.cluster, 0).expect("the member has its data").cluster
}

fn expect_all_to_join(mut script: Script, new: u64) -> Script {
    script.expect_healthy(120);
    assert_eq!(script.cluster.servers[1].cluster_id(), Some(new));
    script.end_split().unwrap_or_else(|violation| panic!("{violation}"));
    script.clients.set_read_only(false);
    script
}

/// The member has joined the recovered cluster, and loses power before the snapshot that names the old one.
fn member_without_data_meets_its_old_cluster() -> Script {
    let mut script = Script::running(Setup::of_size(5));
    let new = recover_without(&mut script, vec![2, 3, 4]);
    script.expect(60, "m1 joins", |it| it.cluster.servers[1].cluster_id() == Some(new));
    script.end_faults();
    script.begin(Fault::PowerCut(vec![0]));
    script.suffer(Fault::PowerCut(vec![1]), 5);
    script.wait(10);
    script.end_faults();
    expect_all_to_join(script, new)
}

/// The old members form a quorum, and must join the recovered cluster although no client has written to theirs.
fn recovered_member_is_down() -> Script {
    let mut script = of_three();
    let new = recover_without(&mut script, vec![1, 2]);
    script.expect_voters(60, 1);
    script.wait(2);
    let writing = script.clients.write_new_key(0);
    script.expect(10, "the write ends", |_| writing.is_finished());
    assert!(script.clients.record().revision_max > raft::REVISIONS_SKIPPED, "the write has failed");
    script.end_faults();
    script.suffer(Fault::PowerCut(vec![0]), 10);
    expect_all_to_join(script, new)
}
