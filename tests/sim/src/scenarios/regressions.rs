//! Faults of the product that random seeds have found. A seed stops reproducing one as soon as the code changes.

use std::time::Duration;

use futures::FutureExt;

use super::script::listed;
use super::{Scenario, Script};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::disk::Disks;
use crate::machine::image::Image;
use crate::machine::{limits, steps};
use crate::setup::{Platform, Setup};
use crate::simulation::Simulation;

pub const ALL: &[Scenario] = &[
    ("member_moves_after_missing_the_others_moves", member_moves_after_missing_the_others_moves),
    ("member_moves_after_missing_a_removal", member_moves_after_missing_a_removal),
    (
        "member_moves_after_missing_the_join_of_a_lost_member",
        member_moves_after_missing_the_join_of_a_lost_member,
    ),
    ("all_members_move_during_a_join", all_members_move_during_a_join),
    ("new_member_moves_before_it_has_data", new_member_moves_before_it_has_data),
    ("cluster_has_pinned_an_earlier_disk", cluster_has_pinned_an_earlier_disk),
    ("copy_stays_out_after_its_original_is_removed", copy_stays_out_after_its_original_is_removed),
    (
        "member_from_the_other_side_of_a_fork_reports_it",
        member_from_the_other_side_of_a_fork_reports_it,
    ),
    (
        "members_that_list_each_other_elsewhere_meet_at_the_seeds",
        members_that_list_each_other_elsewhere_meet_at_the_seeds,
    ),
    ("disk_is_rolled_back_to_a_removed_member", disk_is_rolled_back_to_a_removed_member),
    (
        "member_that_lacks_committed_entries_is_not_elected",
        member_that_lacks_committed_entries_is_not_elected,
    ),
    ("sole_initial_pod_waits_for_the_later_pods", sole_initial_pod_waits_for_the_later_pods),
    ("evicted_joining_member_tries_again", evicted_joining_member_tries_again),
    ("learner_without_data_blocks_no_recovery", learner_without_data_blocks_no_recovery),
    ("follower_catches_up_over_a_slow_link", follower_catches_up_over_a_slow_link),
    ("member_that_the_witness_lacks_keeps_its_data", member_that_the_witness_lacks_keeps_its_data),
    ("survivor_waits_for_a_member_that_it_missed", survivor_waits_for_a_member_that_it_missed),
    (
        "follower_catches_up_after_its_link_has_stalled",
        follower_catches_up_after_its_link_has_stalled,
    ),
    (
        "late_initial_member_starts_next_to_a_lost_disk",
        late_initial_member_starts_next_to_a_lost_disk,
    ),
    (
        "follower_loses_power_before_it_installs_a_snapshot",
        follower_loses_power_before_it_installs_a_snapshot,
    ),
    ("new_log_segment_on_a_slow_disk_is_no_stall", new_log_segment_on_a_slow_disk_is_no_stall),
    ("first_leader_of_a_term_restarts", || {
        two_members_lead_one_term(|side, _| Fault::PowerCut(side))
    }),
    ("first_leader_of_a_term_reconnects", || two_members_lead_one_term(Fault::Partition)),
];

/// A disk is rolled back to before its vote, and votes again in that term while the first winner and its other voter
/// are away. That winner has written no command, so the histories have not forked.
fn two_members_lead_one_term(separate: fn(Vec<usize>, Vec<usize>) -> Fault) -> Script {
    let mut script = Script::running(Setup { snapshot_count: 100_000, ..Setup::of_size(5) });
    script.clients.set_read_only(true);
    // The clients' leases expire.
    script.wait(30);
    let (old_leader, mut voters) = (script.leader(), script.followers());
    let absent = vec![old_leader, voters.remove(0)];
    script.inject(Fault::Kill(absent.clone()), Duration::from_secs(10));
    let images: Vec<Image> = script.cluster.servers.iter().map(|it| it.image()).collect();
    script.expect_new_leader(5, old_leader);
    script.wait(1);
    let winner = script.leader();
    let term = script.terms()[winner];
    voters.retain(|id| *id != winner);
    let [follower, rolled_back] = voters.try_into().expect("two");
    script.begin(separate(vec![winner, follower], [absent, vec![rolled_back]].concat()));
    script.damage.lose(rolled_back, LossKind::Silent);
    script.cluster.servers[rolled_back].cut_power();
    script.cluster.servers[rolled_back].replace_disk(&images[rolled_back]);
    script.assume(30, "a second member leads that term", |it| {
        let led_term = |id: usize| {
            let status = it.cluster.servers[id].with_member(|member| member.node.status())?;
            status.is_leader.then_some(status.term)
        };
        (0..5).any(|id| id != winner && led_term(id) == term)
    });
    script.wait(2);
    script.end_faults();
    script.wait(10);
    script.clients.set_read_only(false);
    script.expect_healthy(60);
    script
}

/// One member has bootstrapped, the second has lost its disk and needs a quorum to join, and the third starts late.
fn late_initial_member_starts_next_to_a_lost_disk() -> Script {
    let mut script = Script::starting(Setup::of_size(3));
    let unstarted = |it: &Simulation| -> Vec<usize> {
        (0..3).filter(|id| it.cluster.servers[*id].with_member(|_| ()).is_none()).collect()
    };
    script.expect(30, "a member starts", |it| unstarted(it).len() < 3);
    let [late, wiped] = unstarted(&script).try_into().expect("only one member has started");
    script.begin(Fault::PowerCut(vec![late]));
    script.begin(Fault::WipeDisk(vec![wiped]));
    script.wait(5);
    script.end_faults();
    script.expect_healthy(60);
    script
}

/// The survivor was down while the member joined that is now switched off with the newest copy.
fn survivor_waits_for_a_member_that_it_missed() -> Script {
    let mut script = Script::running(Setup {
        platform: Platform::Hosts,
        recovers_automatically: true,
        ..Setup::of_size(3)
    });
    script.begin(Fault::Kill(vec![2]));
    script.begin(Fault::ScaleOut(1));
    script.expect(30, "m3 has joined", |it| {
        it.cluster.servers[3].with_member(|it| it.node.status().applied_index > 0) == Some(true)
    });
    script.wait(5);
    script.begin(Fault::WipeDisk(vec![0, 1]));
    script.end_faults();
    script.begin(Fault::PowerCut(vec![3]));
    script.expect_no_writes(60);
    script.expect_wait(1, "the seed");
    script
}

/// The leader has nothing more to send, so no reset tells it that the connection is gone.
fn follower_loses_power_before_it_installs_a_snapshot() -> Script {
    let mut script = Script::running(Setup { snapshot_count: 10, ..Setup::of_size(3) });
    // Whether the leader notices by other means depends on the timing.
    for _ in 0..10 {
        script = cut_power_during_a_snapshot(script);
    }
    script
}

fn cut_power_during_a_snapshot(mut script: Script) -> Script {
    const STEP: &str = "snapshot received";
    let (before, leader, follower) = (script.member_ids(), script.leader(), script.followers()[0]);
    script.begin(Fault::Kill(vec![follower]));
    script.wait(2);
    let log = |it: &Simulation| it.cluster.servers[leader].with_member(|it| it.node.log().state());
    let (_, last) = log(&script).expect("the leader runs");
    script.expect(90, "the log is purged", |it| log(it).is_some_and(|(purged, _)| purged >= last));
    let received = steps::count_on(follower, STEP);
    script.end_faults();
    script.expect(15, "the snapshot has arrived", |_| steps::count_on(follower, STEP) > received);
    script.suffer(Fault::PowerCut(vec![follower]), 0);
    script.expect_same_members(60, &before)
}

/// The three syncs that begin a segment together take longer than the stall timeout.
fn new_log_segment_on_a_slow_disk_is_no_stall() -> Script {
    limits::set("log segment bytes", 65_536);
    let mut script = Script::running(Setup { snapshot_count: 100_000, ..Setup::of_size(2) });
    let (before, terms) = (script.member_ids(), script.terms());
    script.suffer(Fault::SlowDisk(vec![0, 1], Disks::Log, Duration::from_millis(800)), 90);
    assert_eq!(script.terms(), terms, "the leader stays");
    script.expect_same_members(20, &before)
}

/// An append times out while megabytes are queued behind it.
fn follower_catches_up_after_its_link_has_stalled() -> Script {
    let mut script = Script::running(Setup { snapshot_count: 100_000, ..Setup::of_size(3) });
    let (leader, victim) = (script.leader(), script.followers()[0]);
    script.begin(Fault::Kill(vec![victim]));
    let writing = script.clients.write_megabytes(leader, 10);
    script.expect(30, "the writes end", |_| writing.is_finished());
    assert!(matches!(writing.now_or_never(), Some(Ok(Ok(())))));
    script.clients.set_read_only(true);
    let applied = |it: &Simulation, id: usize| {
        it.cluster.servers[id].with_member(|it| it.node.status().applied_index)
    };
    let target = applied(&script, leader);
    script.cluster.network.lock().link_bytes_per_s = Some(20_000);
    script.end_faults();
    script.begin(Fault::Delay(victim, Duration::from_millis(50)));
    script.wait(50);
    script.cluster.network.lock().link_bytes_per_s = Some(100_000);
    script.expect(200, "the follower has caught up", |it| applied(it, victim) >= target);
    script.cluster.network.lock().link_bytes_per_s = None;
    script.clients.set_read_only(false);
    script
}

/// The only copy is on a member that has joined while the witness was down, and is now switched off.
fn member_that_the_witness_lacks_keeps_its_data() -> Script {
    let mut script = Script::running(Setup {
        platform: Platform::Hosts,
        has_witness: true,
        recovers_automatically: true,
        ..Setup::of_size(2)
    });
    script.begin(Fault::WitnessDown);
    script.begin(Fault::ScaleOut(1));
    script.expect_voters(30, 3);
    script.wait(5);
    script.begin(Fault::WipeDisk(vec![0, 1]));
    script.end_faults();
    script.begin(Fault::PowerCut(vec![2]));
    script.expect_no_writes(60);
    script.end_faults();
    script.expect_healthy(120);
    script
}

/// The missed entries go into one append, which takes longer to transmit than a follower may take to sync it.
fn follower_catches_up_over_a_slow_link() -> Script {
    let mut script = Script::running(Setup {
        link_bytes_per_s: Some(50_000),
        snapshot_count: 100_000,
        ..Setup::of_size(3)
    });
    let (before, victim) = (script.member_ids(), script.followers()[0]);
    script.suffer(Fault::Kill(vec![victim]), 120);
    script.wait(30);
    assert_eq!(script.read_all(victim), Ok(()));
    script.expect_same_members(5, &before)
}

/// The last member needs three voters to confirm its move, and its only seed is one of them.
fn member_moves_after_missing_the_others_moves() -> Script {
    let mut script =
        Script::running(Setup { uses_names: false, seeds_max: 1, ..Setup::of_size(5) });
    let before = script.member_ids();
    script.begin(Fault::NewAddress(vec![4]));
    for id in [2, 3] {
        script.suffer(Fault::NewAddress(vec![id]), 0);
        script.wait(15);
    }
    script.expect_same_members(30, &before)
}

/// The member's own membership still has a voter that can never confirm the move.
fn member_moves_after_missing_a_removal() -> Script {
    let mut script = Script::running(Setup {
        uses_names: false,
        platform: Platform::Hosts,
        ..Setup::of_size(4)
    });
    script.begin(Fault::NewAddress(vec![0]));
    script.suffer(Fault::ScaleIn(vec![3]), 20);
    script.expect_voters(20, 3);
    let remaining = script.member_ids();
    script.expect_same_members(30, &remaining)
}

/// The member's own membership has a voter that can never confirm the move, and lacks one that has lost its disk since.
/// The other two need the member for a quorum.
fn member_moves_after_missing_the_join_of_a_lost_member() -> Script {
    let mut script = Script::running(Setup {
        uses_names: false,
        platform: Platform::Hosts,
        ..Setup::of_size(4)
    });
    script.begin(Fault::NewAddress(vec![3]));
    for whom in [2, 1] {
        script.expect_writes();
        let before = script.member_ids();
        script.suffer(Fault::RemoveMember { whom, at: 0 }, 10);
        script.expect_voters(60, 4);
        assert_eq!(script.replaced_since(&before), 1);
    }
    script.wait(5);
    script.begin(Fault::WipeDisk(vec![1]));
    script.end_faults();
    script.expect_healthy(120);
    script
}

/// The logs have a third voter, which has no data and has published no name.
fn all_members_move_during_a_join() -> Script {
    let mut script = Script::running(Setup {
        uses_names: false,
        platform: Platform::Hosts,
        ..Setup::of_size(2)
    });
    let follower = script.followers()[0];
    script.begin(Fault::ScaleOut(1));
    script.expect(30, "the follower knows of the join", |it| {
        it.cluster.servers[follower].with_member(|it| it.node.operation()).flatten().is_some()
    });
    script.run_for(Duration::from_millis(20));
    script
        .assume(0, "the join is not granted yet", |it| it.cluster.servers[2].revision().is_none());
    script.suffer(Fault::NewAddress(vec![0, 1, 2]), 0);
    script.end_faults();
    script.expect_healthy(120);
    script
}

/// The member's log has neither its own address nor the leader's current one.
fn new_member_moves_before_it_has_data() -> Script {
    limits::set("append entries", 4);
    let mut script = Script::running(Setup {
        uses_names: false,
        platform: Platform::Hosts,
        snapshot_count: 100_000,
        ..Setup::of_size(2)
    });
    script.wait(40);
    for id in [0, 1] {
        script.suffer(Fault::NewAddress(vec![id]), 0);
        script.expect_healthy(60);
    }
    script.begin(Fault::ScaleOut(1));
    script.begin(Fault::SlowDisk(vec![2], Disks::Both, Duration::from_millis(600)));
    script.expect(30, "the join has ended", |it| {
        let has_ended = it.cluster.servers[0].with_member(|it| it.node.operation().is_none());
        listed(it).len() == 3 && has_ended == Some(true)
    });
    let before = script.member_ids();
    script.suffer(Fault::NewAddress(vec![2]), 0);
    script.wait(10);
    script.assume(0, "the new member does not list itself", |it| {
        it.cluster.servers[2].with_member(|it| it.node.members().len() < 3) == Some(true)
    });
    script.expect_same_members(60, &before)
}

/// An initial member has bootstrapped with another disk than the one that the others know it by.
fn cluster_has_pinned_an_earlier_disk() -> Script {
    let mut script = Script::starting(Setup::of_size(3));
    script.expect(30, "m2 has bootstrapped", |it| {
        it.cluster.servers[2].with_member(|_| ()).is_some()
    });
    let unknown = script.cluster.servers[2].image();
    script.cluster.servers.iter_mut().for_each(|server| server.replace_disk(&Image::default()));
    script.expect(30, "all members have bootstrapped again", |it| {
        it.cluster.servers.iter().all(|server| server.with_member(|_| ()).is_some())
    });
    script.expect(30, "the membership has every incarnation", |it| {
        it.cluster.servers[0].with_member(|it| it.node.incarnations_recorded()) == Some(3)
    });
    script.begin(Fault::Kill(vec![2]));
    script.expect_writes();
    script.cluster.servers[2].replace_disk(&unknown);
    script.end_faults();
    script.expect_healthy(60);
    script
}

/// Each disk lists its own member at the right address, and the other at one that it has left.
fn members_that_list_each_other_elsewhere_meet_at_the_seeds() -> Script {
    let mut script = Script::running(Setup { uses_names: false, ..Setup::of_size(2) });
    let first_address = script.cluster.ip(0);
    let move_member = |script: &mut Script, id| {
        script.suffer(Fault::NewAddress(vec![id]), 0);
        script.expect_healthy(60);
    };
    move_member(&mut script, 1);
    let earlier_disk = script.cluster.servers[0].image();
    move_member(&mut script, 0);
    move_member(&mut script, 1);
    script.begin(Fault::PowerCut(vec![0, 1]));
    script.damage.lose(0, LossKind::Silent);
    script.cluster.servers[0].replace_disk(&earlier_disk);
    script.cluster.network.lock().interface(0).ip = first_address;
    script.cluster.publish_addresses();
    script.end_faults();
    script.expect_healthy(90);
    script
}

/// Nothing limits the size, so the cluster would admit the copy as a new member.
fn copy_stays_out_after_its_original_is_removed() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(3) });
    let original = script.followers()[0];
    script.begin(Fault::CopyDisk(vec![original]));
    script.expect_wait(20, "copy");
    let (leader, before) = (script.leader(), script.member_ids());
    script.begin(Fault::RemoveMember { whom: original, at: leader });
    script.begin(Fault::Kill(vec![original]));
    script.suffer(Fault::Kill(vec![3]), 1);
    script.expect_wait(60, "does not join in that member's name");
    assert_eq!((script.member_ids().len(), script.replaced_since(&before)), (2, 1));
    script
}

/// The first member is rolled back to when it was alone, and so has a quorum and has never heard of the second.
fn member_from_the_other_side_of_a_fork_reports_it() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(1) });
    script.begin(Fault::RollBackDisk(0));
    script.begin(Fault::ScaleOut(1));
    script.expect_voters(30, 2);
    script.end_faults();
    // The second member would reveal the rollback before the first has grown a new history.
    script.suffer(Fault::Kill(vec![1]), 15);
    script.expect_wait(60, "no record of this member");
    script
}

/// The cluster is full, but one of its members is the one that this disk has lost.
fn disk_is_rolled_back_to_a_removed_member() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (before, whom, at) = (script.member_ids(), script.followers()[0], script.leader());
    script.begin(Fault::RollBackDisk(whom));
    script.begin(Fault::RemoveMember { whom, at });
    script.expect(10, "it is removed", |it| listed(it).len() == 2);
    script.expect_healthy(30);
    assert_eq!(script.replaced_since(&before), 1);
    script.end_faults();
    script.expect_healthy(60);
    script
}

/// The member has heard the commit index, and then only a rolled-back disk is left to vote for it.
fn member_that_lacks_committed_entries_is_not_elected() -> Script {
    let plain = Setup {
        is_self_healing: false,
        platform: Platform::Hosts,
        snapshot_count: 100_000,
        ..Setup::of_size(3)
    };
    let mut script = Script::running(plain);
    let (first_leader, [lagging, rolled_back]) =
        (script.leader(), script.followers().try_into().expect("two"));
    let earlier_disk = script.cluster.servers[rolled_back].image();
    script.wait(1);
    script.inject(Fault::Kill(vec![lagging]), Duration::from_secs(8));
    script.wait(4);
    // A new leader first sends appends without entries, to find where the member's log ends.
    script.suffer(Fault::MoveLeader(rolled_back), 0);
    script.expect(10, "the member hears the leader", |it| {
        let term =
            |id: usize| it.cluster.servers[id].with_member(|member| member.node.status().term);
        term(lagging) == term(rolled_back)
    });
    script.begin(Fault::PowerCut(vec![first_leader]));
    script.damage.lose(rolled_back, LossKind::Silent);
    script.cluster.servers[rolled_back].cut_power();
    script.cluster.servers[rolled_back].replace_disk(&earlier_disk);
    script.expect_wait(30, "lacks committed entries");
    script.expect_no_writes(5);
    script.end_faults();
    script.expect_healthy(60);
    script
}

/// It has lost its disk, and the pods that hold the data are down.
fn sole_initial_pod_waits_for_the_later_pods() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Pods, ..Setup::of_size(1) });
    script.suffer(Fault::ScaleOut(2), 0);
    script.expect_healthy(60);
    script.begin(Fault::PowerCut(vec![1, 2]));
    script.suffer(Fault::WipeDisk(vec![0]), 0);
    script.expect_no_writes(15);
    script.end_faults();
    script.expect_healthy(60);
    script
}

/// No platform and no size says that the new member is wanted.
fn evicted_joining_member_tries_again() -> Script {
    let mut script = Script::running(Setup { platform: Platform::Hosts, ..Setup::of_size(3) });
    script.begin(Fault::ScaleOut(1));
    // The member is admitted, and then cannot create its raft log.
    script.cluster.servers[3].hardware.disk.set_failing(true);
    script.expect(30, "it is added", |it| listed(it).len() == 4);
    script.expect_voters(60, 3);
    script.end_faults();
    script.cluster.servers[3].hardware.disk.set_failing(false);
    script.expect_healthy(60);
    script
}

/// The survivor knows only the learner's ID and address, and the learner knows only its ID and name.
fn learner_without_data_blocks_no_recovery() -> Script {
    let setup =
        Setup { platform: Platform::Hosts, recovers_automatically: true, ..Setup::of_size(3) };
    let mut script = Script::running(setup);
    script.begin(Fault::ScaleOut(1));
    script.begin(Fault::FailingDisk(3));
    script.expect(30, "it is added", |it| listed(it).len() == 4);
    script.wait(2);
    script.suffer(Fault::WipeDisk(vec![0, 1]), 0);
    script.begin(Fault::PowerCut(vec![3]));
    script.expect_wait(60, "http://m3:2380 does not answer");
    script.end_faults();
    script.expect_healthy(120);
    script
}
