//! Removal of units and applications.

use model::{Model, Version};
use serde_json::json;

use crate::tiny::{charm, deployed, model};

#[test]
fn a_removed_unit_leaves_gracefully_and_the_others_see_it_depart() {
    let charm = charm(&[("cluster-relation-departed", "echo $JUJU_DEPARTING_UNIT")]);
    let model = model(5, Version::V3_6);
    model.deploy(charm.path(), "tiny", 3, &[], &["data"]).unwrap();
    let consumers = model.deploy_consumer("user", 1).unwrap();
    model.relate("tiny:db", "user:db").unwrap();
    model.drain().unwrap();
    assert_eq!(consumers, ["user/0"]);
    let seen = model.hooks("tiny/2").len();
    model.remove_unit("tiny/2").unwrap();
    model.drain().unwrap();
    let hooks = model.hooks("tiny/2").split_off(seen);
    assert!(hooks[0].starts_with("data-storage-detaching"), "{hooks:?}");
    let at = |hook: &str| {
        hooks.iter().position(|ran| ran == hook).unwrap_or_else(|| panic!("no {hook} in {hooks:?}"))
    };
    assert!(at("cluster-relation-departed tiny/0") < at("stop"));
    assert!(at("db-relation-departed user/0") < at("db-relation-broken"));
    assert!(at("db-relation-broken") < at("stop"));
    assert_eq!(hooks.last().unwrap(), "remove");
    assert!(!hooks.contains(&"cluster-relation-broken".to_owned()));
    for entry in model.journal().iter().filter(|entry| entry.hook == "cluster-relation-departed") {
        assert_eq!(entry.departing, "tiny/2");
    }
    assert!(model.hooks("tiny/0").contains(&"cluster-relation-departed tiny/2".to_owned()));
    assert_eq!(
        model.storages().values().filter(|unit| unit.is_none()).count(),
        1,
        "the storage is kept"
    );
}

/// The peers and the goal state as a unit's hooks see them.
fn told(model: &Model, unit: &str) -> (String, bool) {
    let told = model.run_action(unit, "greet", &json!({})).unwrap();
    (told.results["peers"].clone(), told.results["goal"].contains("tiny/1"))
}

/// juju/juju#23326: ordinary relations get the departed hook, but the peer relation does not.
#[test]
fn peers_see_a_departure_before_juju_4_or_after_an_agent_restart() {
    let greet = "action-set peers=\"$(relation-list -r $(relation-ids cluster) --format=json)\" \
                 goal=\"$(goal-state --format=json)\"";
    let departed = "cluster-relation-departed tiny/1".to_owned();
    for juju in [Version::V2_9, Version::V3_6, Version::V4_0] {
        let charm = charm(&[("action:greet", greet)]);
        let model = model(3, juju);
        model.deploy(charm.path(), "tiny", 2, &[], &[]).unwrap();
        model.drain().unwrap();
        assert_eq!(told(&model, "tiny/0"), ("[\"tiny/1\"]".into(), true), "{juju}");
        model.remove_unit("tiny/1").unwrap();
        model.drain().unwrap();
        let is_told = juju != Version::V4_0;
        let peers = if is_told { "[]" } else { "[\"tiny/1\"]" };
        assert_eq!(told(&model, "tiny/0"), (peers.into(), false), "{juju}");
        assert_eq!(model.hooks("tiny/0").contains(&departed), is_told, "{juju}");
        model.restart_agent("tiny/0").unwrap();
        model.drain().unwrap();
        assert_eq!(told(&model, "tiny/0"), ("[]".into(), false), "{juju}");
        let heard = model.hooks("tiny/0").iter().filter(|hook| **hook == departed).count();
        assert_eq!(heard, 1, "{juju}");
    }
}

#[test]
fn departures_in_another_application_always_trigger_a_hook() {
    for juju in [Version::V3_6, Version::V4_0] {
        let charm = charm(&[]);
        let model = model(3, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.deploy_consumer("user", 2).unwrap();
        model.relate("tiny:db", "user:db").unwrap();
        model.drain().unwrap();
        model.remove_unit("user/1").unwrap();
        model.drain().unwrap();
        assert_eq!(model.hooks("tiny/0").last().unwrap(), "db-relation-departed user/1", "{juju}");
    }
}

#[test]
fn a_forced_removal_runs_nothing_on_the_unit() {
    let charm = charm(&[]);
    let model = model(1, Version::V3_6);
    model.deploy(charm.path(), "tiny", 2, &[], &[]).unwrap();
    model.drain().unwrap();
    let leader = model.leader("tiny").unwrap();
    let seen = model.hooks(&leader).len();
    model.force_remove_unit(&leader).unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks(&leader).len(), seen);
    let rest = model.units("tiny");
    assert_eq!(model.leader("tiny").as_ref(), rest.first());
    assert!(model.hooks(&rest[0]).contains(&format!("cluster-relation-departed {leader}")));
}

#[test]
fn removing_an_application_removes_all_its_units() {
    let model = deployed(&[], 3);
    model.remove_app("tiny").unwrap();
    model.drain().unwrap();
    assert!(model.status().apps.is_empty() && model.status().units.is_empty());
    for entry in model.journal().iter().filter(|entry| entry.hook == "cluster-relation-departed") {
        assert_eq!(entry.departing, entry.unit, "each sees itself depart");
    }
}

#[test]
fn a_dying_unit_departs_its_peers_last() {
    for seed in 0..3 {
        let charm = charm(&[]);
        let model = model(seed, Version::V3_6);
        model.deploy(charm.path(), "tiny", 3, &[], &[]).unwrap();
        model.deploy_consumer("user", 1).unwrap();
        model.relate("tiny:db", "user:db").unwrap();
        model.drain().unwrap();
        let seen = model.hooks("tiny/0").len();
        model.remove_unit("tiny/0").unwrap();
        model.drain().unwrap();
        let hooks = model.hooks("tiny/0").split_off(seen);
        assert_eq!(hooks[..2], ["db-relation-departed user/0", "db-relation-broken"], "{hooks:?}");
    }
}
