//! What a unit's agent queues, caches and misses.

use model::{EXEC_HOOK, Model, Version};
use serde_json::json;

use crate::tiny::{charm, deployed, model};

const UNIT: &str = "tiny/0";

/// The hooks that [`UNIT`] runs until the model is idle.
fn next_hooks(model: &Model) -> Vec<String> {
    let before = model.hook_count();
    model.drain().unwrap();
    let own = model.journal().into_iter().skip(before).filter(|entry| entry.unit == UNIT);
    own.map(|entry| entry.hook).collect()
}

#[test]
fn a_command_runs_before_pending_hooks_and_reads_cached_databags() {
    let read = "relation-get -r $(relation-ids cluster) word tiny/1";
    let model = deployed(&[("cluster-relation-changed", read)], 2);
    model
        .write_databag(model.peer_relation("tiny").unwrap(), "tiny/1", &[("word", "new")])
        .unwrap();
    model.exec_on_machine(UNIT, read).unwrap();
    assert_eq!(next_hooks(&model), [EXEC_HOOK, "cluster-relation-changed"]);
    let journal = model.journal();
    let outputs: Vec<&str> = journal.iter().rev().take(2).map(|one| one.output.trim()).collect();
    assert_eq!(outputs, ["new", ""]);
}

#[test]
fn a_command_fails_without_agent_or_controller_and_their_return_runs_no_hook() {
    let model = deployed(&[], 1);
    model.stop_controller();
    model.exec_on_machine(UNIT, "true").unwrap_err();
    model.start_controller();
    assert_eq!(next_hooks(&model), [""; 0]);

    model.exec_on_machine(UNIT, "true").unwrap();
    model.stop_agent(UNIT).unwrap();
    model.exec_on_machine(UNIT, "true").unwrap_err();
    model.start_agent(UNIT).unwrap();
    assert_eq!(next_hooks(&model), [""; 0]);
}

#[test]
fn actions_for_a_dead_unit_run_when_it_returns() {
    let model = deployed(&[("action:greet", "action-set said=$(action-get name)")], 1);
    model.kill_machine(UNIT).unwrap();
    let error = model.run_action(UNIT, "greet", &json!({})).unwrap_err();
    assert!(error.to_string().contains("timed out"), "{error}");
    let id = model.queue_action(UNIT, "greet", &json!({"name": "late"})).unwrap();
    assert_eq!((next_hooks(&model).len(), model.action_outcome(id)), (0, None));
    model.start_machine(UNIT).unwrap();
    assert_eq!(next_hooks(&model)[..2], ["action:greet"; 2]);
    assert_eq!(model.action_outcome(id).unwrap().results["said"], "late");
}

#[test]
fn actions_run_on_a_unit_in_error_only_in_juju_4() {
    let charm = charm(&[("start", "exit 1"), ("action:greet", "true")]);
    for (juju, does_run) in [(Version::V3_6, false), (Version::V4_0, true)] {
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        assert_eq!(model.run_action(UNIT, "greet", &json!({})).is_ok(), does_run, "{juju}");
    }
}

#[test]
fn an_agent_that_is_down_misses_a_resource_and_in_juju_4_a_refresh() {
    let charm = charm(&[]);
    for (juju, url) in [(Version::V3_6, "local:tiny-1\n"), (Version::V4_0, "local:tiny-0\n")] {
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        let file =
            model.root(UNIT).unwrap().join("var/lib/juju/agents/unit-tiny-0/charm/.juju-charm");
        let deployed_url = || std::fs::read_to_string(&file).unwrap();

        model.stop_agent(UNIT).unwrap();
        model.attach_resource("tiny", "any", &file).unwrap();
        model.start_agent(UNIT).unwrap();
        assert_eq!(next_hooks(&model), [""; 0]);

        model.stop_agent(UNIT).unwrap();
        model.refresh("tiny", charm.path()).unwrap();
        model.start_agent(UNIT).unwrap();
        model.drain().unwrap();
        assert_eq!(deployed_url(), url);

        model.refresh("tiny", charm.path()).unwrap();
        assert_eq!(next_hooks(&model)[0], "upgrade-charm");
        assert_eq!(deployed_url(), "local:tiny-2\n");
    }
}
