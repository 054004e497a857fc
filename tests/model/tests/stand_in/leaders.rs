//! Leader election and leadership hooks.

use model::{End, Fault, FaultKind, Model, Options, Version};

use crate::tiny::{charm, deployed, model};

#[test]
fn a_leader_change_elects_the_new_one() {
    let model = deployed(&[], 2);
    let old = model.leader("tiny").unwrap();
    let new = model.units("tiny").into_iter().find(|unit| *unit != old).unwrap();
    model.move_leader(&new).unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks(&new).last().unwrap(), "leader-elected");
    assert_ne!(model.hooks(&old).last().unwrap(), "leader-elected");
}

#[test]
fn leadership_lost_in_the_middle_refuses_the_whole_commit() {
    let charm = charm(&[(
        "start",
        "is-leader >/dev/null; if [ $(is-leader) = True ]; then relation-set --app -r $(relation-ids cluster) token=x; fi\nrelation-set -r $(relation-ids cluster) mine=1",
    )]);
    let model = model(1, Version::V4_0);
    model.deploy(charm.path(), "tiny", 2, &[], &[]).unwrap();
    let leader = model.leader("tiny").unwrap();
    let other = model.units("tiny").into_iter().find(|unit| *unit != leader).unwrap();
    let what = FaultKind::MoveLeader(other.clone());
    model.inject(Fault {
        unit: leader.clone(),
        hook: Some("start".into()),
        after_tool_calls: 4,
        what,
    });
    while !model.journal().iter().any(|entry| entry.unit == leader && entry.hook == "start") {
        assert!(model.step());
    }
    let entry = model.journal().into_iter().rfind(|entry| entry.unit == leader).unwrap();
    assert!(matches!(entry.end, End::Refused(ref why) if why.contains("is not leader")), "{entry}");
    assert!(!model.databag("tiny:cluster", &leader).contains_key("mine"), "all or nothing");
    assert!(
        model.databag("tiny:cluster", "tiny").is_empty() || model.leader("tiny") == Some(other)
    );
    model.drain().unwrap();
    assert_eq!(
        model.databag("tiny:cluster", &leader)["mine"],
        "1",
        "the retry sees that it does not lead"
    );
}

/// The default seed must not suggest that unit 0 is always the leader or always runs first.
#[test]
fn by_default_neither_the_leader_nor_the_first_hook_is_that_of_unit_0() {
    let charm = charm(&[]);
    let model = Model::new(Options::default()).unwrap();
    model.deploy(charm.path(), "tiny", 3, &[], &[]).unwrap();
    assert_ne!(model.leader("tiny").unwrap(), "tiny/0");
    model.drain().unwrap();
    assert_ne!(model.journal()[0].unit, "tiny/0");
}
