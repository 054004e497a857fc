//! The scenarios of a cluster's life, as decisions of single units.

use juju::{Hook, RelationEvent, StorageEvent};

use super::fixture::{CLUSTER, agent, config, disk, entries, member, set_app, set_bag, unit};
use crate::features::member::decide::{Step, can_roll_back, formed, step};
use crate::model::agent::State;
use crate::model::data::Storage;
use crate::model::databag;
use crate::model::facts::{Facts, ServiceState, Space};
use crate::model::options::Options;
use crate::model::plan::{MemberPlan, Run};
use crate::model::stored_state::{Generation, Leaving};
use crate::reconcile::{decide, is_skipped};

fn run(facts: &Facts) -> Run {
    match decide(facts).member_plan {
        MemberPlan::Run(run) => *run,
        other => panic!("expected a Run plan: {other:?}"),
    }
}

fn state(facts: &Facts) -> String {
    run(facts).settings.bootstrap["ETCD_INITIAL_CLUSTER_STATE"].clone()
}

fn generation(release: &str) -> Generation {
    let member_env = "ETCD_INITIAL_ADVERTISE_PEER_URLS=\"http://10.0.0.1:2380\"\n".to_owned();
    Generation { release: release.to_owned(), member_env, unit_file: String::new() }
}

#[test]
fn juju_leader_chooses_the_bootstrap_unit_and_starts_nothing_in_that_hook() {
    let plan = decide(&unit(0, &[]));
    let bootstrap_plan = plan.bootstrap_plan.expect("the leader plans the bootstrap");
    assert_eq!(
        (bootstrap_plan.token.as_str(), bootstrap_plan.bootstrap_unit.to_string()),
        ("FRESH", "etcd/0".into())
    );
    assert!(matches!(plan.member_plan, MemberPlan::Wait(_)), "{:?}", plan.member_plan);
}

#[test]
fn only_the_juju_leader_chooses_the_bootstrap_unit() {
    let plan = decide(&unit(1, &[0]));
    assert_eq!(plan.bootstrap_plan, None);
    assert!(matches!(plan.member_plan, MemberPlan::Wait(_)));
}

#[test]
fn no_unit_bootstraps_before_the_peer_relation_exists() {
    let mut facts = unit(0, &[]);
    facts.peer = None;
    let plan = decide(&facts);
    assert_eq!(plan.bootstrap_plan, None);
    assert!(matches!(plan.member_plan, MemberPlan::Wait(_)));
}

#[test]
fn bootstrap_unit_bootstraps_in_a_later_hook_and_the_others_join() {
    for (number, others, expected) in [(0, [1, 2], "new"), (1, [0, 2], "existing")] {
        let mut facts = unit(number, &others);
        set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
        assert_eq!(state(&facts), expected);
        assert_eq!(decide(&facts).bootstrap_plan, None);
    }
}

#[test]
fn no_unit_bootstraps_again_once_the_cluster_is_formed() {
    let mut facts = unit(0, &[1]);
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0"), ("cluster-id", CLUSTER)]);
    assert_eq!(state(&facts), "existing");
    assert_eq!(decide(&facts).bootstrap_plan, None);
}

#[test]
fn new_juju_leader_keeps_the_chosen_bootstrap_unit() {
    let mut facts = unit(2, &[0, 1]);
    facts.is_juju_leader = true;
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    assert_eq!(decide(&facts).bootstrap_plan, None);
    assert_eq!(state(&facts), "existing");
}

#[test]
fn bootstrap_unit_removed_before_bootstrap_is_replaced_with_a_new_token() {
    let mut facts = unit(2, &[1]);
    facts.is_juju_leader = true;
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    let bootstrap_plan = decide(&facts).bootstrap_plan.expect("another bootstrap unit is chosen");
    assert_eq!(
        (bootstrap_plan.token.as_str(), bootstrap_plan.bootstrap_unit.to_string()),
        ("FRESH", "etcd/2".into())
    );
}

#[test]
fn bootstrap_unit_is_not_replaced_without_goal_state_or_when_a_cluster_exists() {
    let mut facts = unit(2, &[1]);
    facts.is_juju_leader = true;
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    let mut silent = facts.clone();
    silent.goal = None;
    assert_eq!(decide(&silent).bootstrap_plan, None);
    set_bag(&mut facts, "etcd/1", &[("cluster-id", CLUSTER), ("state", "member")]);
    assert_eq!(decide(&facts).bootstrap_plan, None);
    let peer = facts.peer.clone().unwrap();
    assert_eq!(formed(&facts, &peer, None).as_deref(), Some(CLUSTER));
}

#[test]
fn only_the_bootstrap_unit_reports_the_cluster_as_formed_while_it_exists() {
    let mut facts = unit(1, &[0, 2]);
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    set_bag(&mut facts, "etcd/2", &[("cluster-id", "ff"), ("state", "member")]);
    let peer = |facts: &Facts| facts.peer.clone().unwrap();
    assert_eq!(formed(&facts, &peer(&facts), None), None);
    set_bag(&mut facts, "etcd/0", &[("cluster-id", CLUSTER), ("state", "starting")]);
    assert_eq!(formed(&facts, &peer(&facts), None), None);
    set_bag(&mut facts, "etcd/0", &[("cluster-id", CLUSTER), ("state", "member")]);
    assert_eq!(formed(&facts, &peer(&facts), None).as_deref(), Some(CLUSTER));
}

#[test]
fn joining_unit_uses_the_other_units_as_seeds_and_stores_them() {
    let mut facts = member(1, &[0, 2]);
    set_bag(&mut facts, "etcd/0", &[("peer-url", "http://10.0.0.0:2380")]);
    let seeds = run(&facts).settings.seeds;
    assert_eq!(seeds.into_iter().collect::<Vec<_>>(), ["http://10.0.0.0:2380"]);
    facts.stored.seeds = ["http://10.9.9.9:2380".to_owned()].into();
    set_bag(&mut facts, "etcd/0", &[]);
    let seeds = run(&facts).settings.seeds;
    assert_eq!(seeds.into_iter().collect::<Vec<_>>(), ["http://10.9.9.9:2380"]);
}

#[test]
fn joining_unit_takes_seeds_from_the_cluster_string_and_departed_databags() {
    let mut facts = unit(1, &[2]);
    let cluster = "etcd-0=http://10.0.0.0:2380,etcd-1=http://10.0.0.1:2380";
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0"), ("cluster", cluster)]);
    let peer = facts.peer.as_mut().unwrap();
    peer.departed
        .insert("etcd/3".parse().unwrap(), entries(&[("peer-url", "http://10.0.0.3:2380")]));
    facts.stored.seeds = ["http://10.9.9.9:2380".to_owned()].into();
    let seeds: Vec<_> = run(&facts).settings.seeds.into_iter().collect();
    assert_eq!(seeds, ["http://10.0.0.0:2380", "http://10.0.0.3:2380", "http://10.9.9.9:2380"]);
    facts.agent = Some(agent(1, &[0]));
    let seeds: Vec<_> = run(&facts).settings.seeds.into_iter().collect();
    assert_eq!(seeds, ["http://10.0.0.0:2380"], "the unit is already a member");
}

/// A second bootstrap would create two clusters.
#[test]
fn last_databag_of_a_departed_bootstrap_unit_prevents_a_second_bootstrap() {
    let mut facts = unit(2, &[1]);
    facts.is_juju_leader = true;
    facts.hook = Hook::relation("cluster", RelationEvent::Departed);
    facts.departing = Some("etcd/0".parse().unwrap());
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    let peer = facts.peer.as_mut().unwrap();
    let last_databag = entries(&[("state", "member"), ("cluster-id", CLUSTER)]);
    peer.departed.insert("etcd/0".parse().unwrap(), last_databag);
    let peer = peer.clone();
    assert_eq!(decide(&facts).bootstrap_plan, None);
    assert_eq!(formed(&facts, &peer, None).as_deref(), Some(CLUSTER));
    let starting = entries(&[("state", "starting"), ("cluster-id", CLUSTER)]);
    facts.peer.as_mut().unwrap().departed.insert("etcd/0".parse().unwrap(), starting);
    assert!(
        decide(&facts).bootstrap_plan.is_some(),
        "the departed unit had not bootstrapped a cluster"
    );
}

#[test]
fn unit_leaves_only_on_its_own_departure() {
    let departed = |number: u32, gone: &str| {
        let mut facts = member(number, &[0, 2]);
        facts.hook = Hook::relation("cluster", RelationEvent::Departed);
        facts.departing = Some(gone.parse().unwrap());
        decide(&facts).member_plan
    };
    assert_eq!(departed(1, "etcd/1"), MemberPlan::Leave(Leaving::Removed));
    assert!(matches!(departed(1, "etcd/10"), MemberPlan::Run(_)));
    let mut stop = member(1, &[0]);
    stop.hook = Hook::Stop;
    assert_eq!(decide(&stop).member_plan, MemberPlan::Leave(Leaving::Removed));
}

#[test]
fn a_unit_that_is_being_removed_never_starts_again() {
    for hook in [Hook::UpdateStatus, Hook::ConfigChanged, Hook::Start, Hook::Stop] {
        let mut facts = member(1, &[0]);
        facts.agent = None;
        facts.is_juju_leader = true;
        facts.stored.leaving = Some(Leaving::Removed);
        facts.hook = hook;
        let plan = decide(&facts);
        assert_eq!(plan.member_plan, MemberPlan::StayStopped(Leaving::Removed));
        assert_eq!((plan.bootstrap_plan, plan.orphans.remove), (None, None));
    }
}

#[test]
fn member_leaves_when_storage_detaches_and_rejoins_when_it_returns() {
    let mut facts = member(1, &[0]);
    facts.storage = Storage::Attached(disk(1));
    facts.stored.data_dir = Some("/data/1/quorate".into());
    facts.hook = Hook::storage("data", StorageEvent::Detaching);
    assert_eq!(decide(&facts).member_plan, MemberPlan::Leave(Leaving::Storage));
    facts.stored.leaving = Some(Leaving::Storage);
    facts.storage = Storage::None;
    facts.hook = Hook::UpdateStatus;
    assert_eq!(decide(&facts).member_plan, MemberPlan::StayStopped(Leaving::Storage));
    facts.hook = Hook::Stop;
    assert_eq!(decide(&facts).member_plan, MemberPlan::StayStopped(Leaving::Removed));
    facts.storage = Storage::Attached(disk(7));
    facts.hook = Hook::storage("data", StorageEvent::Attached);
    assert_eq!(run(&facts).settings.data_dir.to_str(), Some("/data/7/quorate"));
}

#[test]
fn directory_of_a_member_that_left_is_archived_when_the_unit_stays() {
    let mut facts = member(3, &[0]);
    assert!(!run(&facts).is_to_rejoin);
    facts.agent.as_mut().unwrap().state = State::Left;
    assert!(run(&facts).is_to_rejoin);
}

#[test]
fn a_bad_option_leaves_the_last_good_ones_in_force() {
    let mut facts = member(0, &[]);
    facts.options = Options::read(&config(r#"{"port":0}"#));
    assert!(matches!(decide(&facts).member_plan, MemberPlan::Blocked(_)));
    facts.stored.options = Options::read(&config(r#"{"port":4001}"#)).ok();
    let run = run(&facts);
    assert_eq!(run.settings.client_url, "http://10.0.0.0:4001");
    assert!(run.problem.unwrap().contains("option port"));
}

#[test]
fn a_member_whose_unit_is_gone_is_removed_by_the_juju_leader() {
    let mut facts = member(0, &[1, 10]);
    let gone = |facts: &mut Facts, name: &str| {
        let unit = name.parse().unwrap();
        facts.peer.as_mut().unwrap().units.remove(&unit);
        facts.goal.as_mut().unwrap().remove(&unit);
    };
    assert_eq!(decide(&facts).orphans.remove, None);
    gone(&mut facts, "etcd/1");
    facts.agent.as_mut().unwrap().members[1].is_alive = Some(false);
    assert_eq!(decide(&facts).orphans.remove.as_deref(), Some("etcd-1"), "and not etcd-10");
    facts.is_juju_leader = false;
    assert_eq!(decide(&facts).orphans.remove, None);
}

#[test]
fn an_orphaned_member_that_may_be_alive_has_time_to_leave_by_itself() {
    let mut facts = member(0, &[1]);
    facts.departing = Some("etcd/1".parse().unwrap());
    facts.hook = Hook::relation("cluster", RelationEvent::Departed);
    for is_alive in [Some(true), None] {
        facts.agent.as_mut().unwrap().members[1].is_alive = is_alive;
        let orphans = decide(&facts).orphans;
        assert_eq!((orphans.remove, orphans.since_s["etcd-1"]), (None, 1000));
        let mut later = facts.clone();
        later.stored.gone_since_s = orphans.since_s;
        // A later hook, by which time the departed unit's goal has changed.
        later.goal.as_mut().unwrap().insert("etcd/1".parse().unwrap(), true);
        later.now_s += 60;
        assert_eq!(decide(&later).orphans.remove.as_deref(), Some("etcd-1"));
    }
}

#[test]
fn no_member_is_removed_while_the_expected_units_are_unknown() {
    let mut facts = member(0, &[]);
    facts.agent = Some(agent(0, &[1]));
    facts.agent.as_mut().unwrap().members[1].is_alive = Some(false);
    assert!(decide(&facts).orphans.remove.is_some());
    let mut silent = facts.clone();
    silent.goal = None;
    let mut no_majority = facts.clone();
    no_majority.agent.as_mut().unwrap().is_ready = false;
    let mut coming = facts.clone();
    coming.goal.as_mut().unwrap().insert("etcd/1".parse().unwrap(), false);
    let mut foreign = facts.clone();
    foreign.agent.as_mut().unwrap().members[1].name = "other-1".to_owned();
    let mut itself = facts.clone();
    itself.agent.as_mut().unwrap().members[0].name = "etcd-7".to_owned();
    itself.agent.as_mut().unwrap().members.truncate(1);
    for facts in [silent, no_majority, coming, foreign, itself] {
        assert_eq!(decide(&facts).orphans.remove, None);
    }
}

#[test]
fn restart_needs_a_change_and_members_restart_one_at_a_time() {
    let mut facts = member(1, &[0]);
    facts.stored.running = Some(generation("a"));
    assert_eq!(step(&facts, &generation("a"), false), Step::Nothing);
    assert_eq!(step(&facts, &generation("a"), true), Step::Nothing, "the unit is already a member");
    assert_eq!(step(&facts, &generation("b"), false), Step::RollingRestart);
    facts.agent = Some(agent(1, &[]));
    assert_eq!(step(&facts, &generation("b"), false), Step::Restart);
    facts.agent.as_mut().unwrap().cluster_id = None;
    facts.agent.as_mut().unwrap().state = State::Joining;
    assert_eq!(
        step(&facts, &generation("a"), true),
        Step::Restart,
        "the unit now bootstraps the cluster"
    );
    facts.service = ServiceState::Down;
    assert_eq!(step(&facts, &generation("a"), false), Step::Start);
}

#[test]
fn only_a_change_that_can_have_caused_the_failure_is_rolled_back() {
    let mut facts = member(1, &[0]);
    facts.stored.running = Some(generation("a"));
    assert!(!can_roll_back(&facts, &generation("b")), "the running generation was never ready");
    facts.stored.is_proven = true;
    assert!(can_roll_back(&facts, &generation("b")));
    assert!(!can_roll_back(&facts, &generation("a")), "nothing changed");
    let mut moved = generation("a");
    moved.member_env = moved.member_env.replace("10.0.0.1", "10.0.0.9");
    assert!(!can_roll_back(&facts, &moved), "an address change cannot be rolled back");
    facts.agent.as_mut().unwrap().is_ready = false;
    assert!(!can_roll_back(&facts, &generation("b")), "there was no quorum before the change");
    facts.agent = None;
    assert!(can_roll_back(&facts, &generation("b")), "a hook that was killed in between");
}

#[test]
fn a_new_address_changes_what_the_member_announces() {
    let mut facts = member(0, &[1]);
    let before = run(&facts).settings.member_env();
    facts.addresses.peer = Some("10.7.7.7".to_owned());
    let settings = run(&facts).settings;
    assert_ne!(settings.member_env(), before);
    assert_eq!(settings.peer_url, "http://10.7.7.7:2380");
    assert_eq!(settings.bootstrap_env(), run(&member(0, &[1])).settings.bootstrap_env());
}

#[test]
fn a_dying_leader_leaves_and_decides_nothing_whichever_hook_comes_first() {
    for hook in [Hook::relation("certificates", RelationEvent::Broken), Hook::ConfigChanged] {
        let mut facts = unit(0, &[1, 2]);
        facts.goal.as_mut().unwrap().insert(facts.unit.clone(), true);
        facts.hook = hook;
        let plan = decide(&facts);
        assert_eq!(plan.member_plan, MemberPlan::Leave(Leaving::Removed));
        assert_eq!(plan.bootstrap_plan, None);
    }
}

#[test]
fn a_broken_relation_changes_nothing_while_the_unit_may_be_dying() {
    let mut facts = member(0, &[1, 2]);
    facts.hook = Hook::relation("certificates", RelationEvent::Broken);
    assert!(!is_skipped(&facts));
    facts.goal = None;
    assert!(is_skipped(&facts));
    facts.hook = Hook::relation("certificates", RelationEvent::Departed);
    facts.departing = Some("ca/0".parse().unwrap());
    assert!(is_skipped(&facts));
    facts.departing = Some(facts.unit.clone());
    assert!(!is_skipped(&facts), "the unit leaves");
}

#[test]
fn the_leader_removes_the_dead_member_of_a_dying_unit_that_is_still_related() {
    let mut facts = member(0, &[1, 2]);
    facts.goal.as_mut().unwrap().insert("etcd/1".parse().unwrap(), true);
    assert_eq!(decide(&facts).orphans.remove, None, "a live member leaves by itself");
    facts.agent.as_mut().unwrap().members[1].is_alive = Some(false);
    assert_eq!(decide(&facts).orphans.remove.as_deref(), Some("etcd-1"));
}

#[test]
fn endpoint_db_is_served_and_published_in_its_own_space() {
    let mut facts = member(0, &[1, 2]);
    facts.options = Options::read(&config(r#"{"bind-to-all-interfaces":false}"#));
    let own = Some("10.9.0.0".to_owned());
    facts.addresses.spaces.insert("db", Space { bind: own.clone(), address: None });
    set_bag(&mut facts, "etcd/1", &[("db-address", "fd00::1")]);
    let listened = &run(&facts).settings.member["ETCD_LISTEN_CLIENT_URLS"];
    assert_eq!(listened, "http://10.0.0.0:2379,http://10.9.0.0:2379");
    let seen = databag::in_space(&facts, &agent(0, &[1, 2]), "db", own.as_ref());
    assert_eq!(
        databag::connection_string(&seen.members),
        "http://10.9.0.0:2379,http://[fd00::1]:2379,http://10.0.0.2:2379"
    );
}
