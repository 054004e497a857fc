//! Machines that lose power and hooks that are killed.

use model::{End, Fault, FaultKind, Options, Version};

use crate::common::{Etcd, is_extended};

/// The tool call counts after which a hook is killed in a normal run.
const KILL_POINTS: [u32; 5] = [1, 6, 13, 19, 25];
/// The highest kill point of an extended run. No hook makes more tool calls.
const KILL_POINTS_MAX: u32 = 60;

/// The Juju leader's machine loses power. Another unit is elected and removes the dead member.
pub fn a_dead_juju_leader_is_replaced_and_cleaned_up() {
    let etcd = Etcd::healthy(32, 3);
    let dead = &etcd.juju_leader();
    etcd.store().put("before", "kept");
    etcd.model.kill_machine(dead).unwrap();
    etcd.allow_update_status();
    let (others, store) = (etcd.others(dead), etcd.store_of(&etcd.others(dead)));
    store.put("during", "taken");
    etcd.settle("the others are active", |etcd| {
        let status = etcd.model.status();
        others.iter().all(|unit| status.units[unit].status.status == "active")
    });
    let name = dead.replace('/', "-");
    assert!(etcd.member_names(&others[0]).contains(&name), "removed without anybody's word");
    etcd.model.force_remove_unit(dead).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("before"), vec![Some("kept".to_owned()); 2]);
    assert_eq!(etcd.store().get_everywhere("during"), vec![Some("taken".to_owned()); 2]);
}

/// After power returns, the member is still in the cluster and resumes with its data.
pub fn a_member_resumes_after_power_loss() {
    let etcd = Etcd::healthy(33, 3);
    let away = etcd.raft_leader();
    let member = etcd.agent(&away).unwrap()["member_id"].clone();
    etcd.model.kill_machine(&away).unwrap();
    etcd.store_of(&etcd.others(&away)).put("during", "taken");
    etcd.model.start_machine(&away).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.agent(&away).unwrap()["member_id"], member);
    assert_eq!(etcd.store().get_everywhere("during"), vec![Some("taken".to_owned()); 3]);
}

/// All machines lose power at once, and come back.
pub fn all_members_resume_after_power_loss() {
    let etcd = Etcd::healthy(34, 3);
    etcd.store().put("before", "kept");
    for unit in etcd.units() {
        etcd.model.kill_machine(&unit).unwrap();
    }
    for unit in etcd.units() {
        etcd.model.start_machine(&unit).unwrap();
    }
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("before"), vec![Some("kept".to_owned()); 3]);
}

/// Kills every hook of a deployment and of a unit removal once, after `place` tool calls, and lets Juju retry it.
pub fn killed_hooks(place: u32) {
    let etcd = Etcd::deployed(35 + u64::from(place), 3);
    for unit in etcd.units() {
        kill_each(&etcd, &unit, HOOKS_OF_DEPLOY, place);
    }
    etcd.settle("one cluster although hooks were killed", |etcd| etcd.what_is_wrong().is_none());
    let leaver = etcd.raft_leader();
    kill_each(&etcd, &leaver, HOOKS_OF_LEAVING, place);
    etcd.model.remove_unit(&leaver).unwrap();
    etcd.settle("two members although hooks were killed", |etcd| {
        etcd.units().len() == 2 && etcd.what_is_wrong().is_none()
    });
    only_killed(&etcd, place);
}

/// The kill points for [`killed_hooks`]. An extended run uses all of them.
pub fn places() -> Vec<u32> {
    if is_extended() { (0..KILL_POINTS_MAX).collect() } else { KILL_POINTS.to_vec() }
}

const HOOKS_OF_DEPLOY: &[&str] = &[
    "install",
    "cluster-relation-created",
    "leader-elected",
    "config-changed",
    "start",
    "cluster-relation-joined",
    "cluster-relation-changed",
    "update-status",
];
const HOOKS_OF_LEAVING: &[&str] = &["cluster-relation-departed", "stop", "remove"];

fn kill_each(etcd: &Etcd, unit: &str, hooks: &[&str], place: u32) {
    for hook in hooks {
        etcd.model.inject(Fault {
            unit: unit.into(),
            hook: Some((*hook).into()),
            after_tool_calls: place,
            what: FaultKind::KillHook,
        });
    }
}

/// Asserts that only the injected kills failed a hook. Every hook must reach an early kill point.
fn only_killed(etcd: &Etcd, place: u32) {
    let mut killed = 0;
    for entry in etcd.model.journal() {
        match &entry.end {
            End::Failed(why) if why.contains("kill") => killed += 1,
            End::Failed(_) | End::Refused(_) => panic!("a hook failed: {entry}\n{}", entry.output),
            End::Done | End::Missing => {}
        }
    }
    assert!(place > KILL_POINTS[0] || killed > 10, "only {killed} hooks were killed");
    assert!(is_extended() || killed > 0, "no hook was killed at call {place}");
}

fn three_units(juju: Version) -> Etcd {
    let options = Options { seed: 36, is_parallel: true, juju, ..Options::default() };
    let etcd = Etcd::deployed_as(options, 3, &[], &[]);
    etcd.becomes_healthy();
    etcd.allow_update_status();
    etcd
}

/// One `juju remove-unit` names a unit whose machine is dead and the Juju leader. The third unit
/// ends up as a cluster of one.
pub fn dead_unit_and_leader_are_removed(juju: Version) {
    let etcd = three_units(juju);
    etcd.store().put("before", "kept");
    let leader = etcd.juju_leader();
    let [dead, survivor] = <[String; 2]>::try_from(etcd.others(&leader)).unwrap();
    etcd.model.kill_machine(&dead).unwrap();
    etcd.eventually("the dead member is missed", || {
        (etcd.agent(&leader)?["health"] == "degraded").then_some(())
    });
    etcd.model.remove_unit(&dead).unwrap();
    etcd.model.remove_unit(&leader).unwrap();
    etcd.settle("the leader is gone", |etcd| !etcd.units().contains(&leader));
    etcd.model.force_remove_unit(&dead).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.units(), [survivor]);
    assert_eq!(etcd.store().get("before").as_deref(), Some("kept"));
}

/// Two of three units are force-removed. The survivor is blocked, and its status says how to recover.
pub fn lost_quorum_blocks(juju: Version) {
    let etcd = three_units(juju);
    for unit in etcd.others("etcd/0") {
        etcd.model.force_remove_unit(&unit).unwrap();
    }
    etcd.settle("the survivor is blocked", |etcd| {
        let shown = &etcd.model.status().units["etcd/0"].status;
        shown.status == "blocked" && shown.message.contains("action rebuild-cluster")
    });
    etcd.hooks_never_failed();
}
