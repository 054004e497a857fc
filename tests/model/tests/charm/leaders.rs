//! Juju leadership moves during bootstrap. Exactly one cluster must result.

use model::{Fault, FaultKind, Options};

use crate::common::{APP, Etcd, is_extended};

/// The number of points during bootstrap that a normal run tests.
const POINTS: usize = 4;
/// The number of hooks after bootstrap during which the other units join.
const HOOKS_AFTER: usize = 8;
/// An upper bound on the hooks needed to deploy three units.
const HOOKS_MAX: usize = 60;

/// Moves leadership after each tool call of leader-elected, the hook that chooses the bootstrap unit.
pub fn juju_leader_moves_inside_leader_elected() {
    let calls = calls_of_leader_elected();
    assert!(
        calls > 5,
        "leader-elected calls only {calls} tools: too few to inject a fault between them"
    );
    for after_tool_calls in sample(calls + 1) {
        let etcd = deployed();
        let (leader, next) = leader_and_next(&etcd);
        etcd.model.inject(Fault {
            unit: leader,
            hook: Some("leader-elected".into()),
            after_tool_calls: u32::try_from(after_tool_calls).unwrap(),
            what: FaultKind::MoveLeader(next),
        });
        becomes_one_cluster(&etcd, &format!("moved after {after_tool_calls} calls"));
    }
}

/// Moves leadership once, between any two hooks.
pub fn juju_leader_moves_between_hooks() {
    for hooks in sample(hooks_until_formed()) {
        let etcd = deployed();
        for _ in 0..hooks {
            etcd.model.step();
        }
        etcd.model.move_leader(&leader_and_next(&etcd).1).unwrap();
        becomes_one_cluster(&etcd, &format!("moved after {hooks} hooks"));
    }
}

/// Moves leadership round-robin after every hook.
pub fn juju_leader_moves_after_every_hook() {
    let etcd = deployed();
    let hooks_of =
        |unit: &str| etcd.model.journal().iter().filter(|entry| entry.unit == unit).count();
    let mut deposed_at = std::collections::BTreeMap::new();
    for _ in 0..HOOKS_MAX {
        let (leader, next) = leader_and_next(&etcd);
        // Juju's lease lasts 30 s, so a unit cannot lose and regain it within one of these short hooks.
        let is_running = !etcd.model.status().units[&next].running.is_empty();
        if !is_running || deposed_at.get(&next) != Some(&hooks_of(&next)) {
            deposed_at.insert(leader.clone(), hooks_of(&leader));
            etcd.model.move_leader(&next).unwrap();
        }
        etcd.model.step();
    }
    becomes_one_cluster(&etcd, "moved after every hook");
}

/// The bootstrap unit is removed during bootstrap. Either another unit bootstraps, or the others join before it leaves.
/// The result is one cluster with two members.
pub fn the_bootstrap_unit_is_removed_during_bootstrap() {
    let formed = hooks_until_formed();
    for hooks in sample(formed + HOOKS_AFTER) {
        // Parallel mode, because a departing unit's hook waits for the other units' hooks.
        let options = Options { seed: 22, is_parallel: true, ..Options::default() };
        let etcd = Etcd::deployed_as(options, 3, &[], &[]);
        let initial_member = etcd.eventually("a bootstrap unit and that many hooks", || {
            etcd.model.step();
            let initial_member = etcd.peer_bag(APP).get("founder").cloned();
            initial_member.filter(|_| etcd.model.journal().len() >= hooks)
        });
        etcd.model.remove_unit(&initial_member).unwrap();
        becomes_one_cluster(&etcd, &format!("bootstrap unit removed after {hooks} hooks"));
        assert_eq!(etcd.units().len(), 2);
        etcd.store().put("k", "v");
    }
}

/// Deploys with sequential hooks, so that a point is the same in every run.
fn deployed() -> Etcd {
    Etcd::deployed_as(Options { seed: 21, ..Options::default() }, 3, &[], &[])
}

fn leader_and_next(etcd: &Etcd) -> (String, String) {
    let leader = etcd.juju_leader();
    let units = etcd.units();
    let place = units.iter().position(|unit| *unit == leader).unwrap();
    (leader, units[(place + 1) % units.len()].clone())
}

/// Tolerates rejected commits: Juju rejects and retries a hook that lost leadership.
fn becomes_one_cluster(etcd: &Etcd, what: &str) {
    eprintln!("{what}");
    etcd.settle(&format!("{what}: one cluster"), |etcd| {
        let is_dying = |unit: &model::UnitStatus| unit.is_dying;
        !etcd.model.status().units.values().any(is_dying) && etcd.what_is_wrong().is_none()
    });
    etcd.hooks_were_only_refused();
}

fn calls_of_leader_elected() -> usize {
    let etcd = deployed();
    for _ in 0..HOOKS_MAX {
        etcd.model.step();
        let journal = etcd.model.journal();
        if let Some(entry) = journal.iter().find(|entry| entry.hook == "leader-elected") {
            return entry.tool_calls as usize;
        }
    }
    panic!("no leader-elected within {HOOKS_MAX} hooks");
}

fn hooks_until_formed() -> usize {
    let etcd = deployed();
    for hooks in 1..=HOOKS_MAX {
        etcd.model.step();
        if etcd.peer_bag(APP).contains_key("cluster-id") {
            return hooks;
        }
    }
    panic!("no cluster within {HOOKS_MAX} hooks");
}

/// All points in an extended run, otherwise an evenly spaced sample.
fn sample(count: usize) -> Vec<usize> {
    if is_extended() || count <= POINTS {
        return (0..count).collect();
    }
    (0..POINTS).map(|number| number * (count - 1) / (POINTS - 1)).collect()
}
