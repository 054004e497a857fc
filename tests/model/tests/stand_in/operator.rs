//! Operator commands: actions, queries and invalid input.

use model::{Model, Options, Version};
use serde_json::json;

use crate::tiny::{charm, deployed, model};

#[test]
fn actions_get_defaults_and_reject_undeclared_parameters() {
    let greet = "action-log hello; action-set text=\"hi $(action-get name)\" result-map.message=ok; echo out";
    let model = deployed(
        &[("action:greet", greet), ("action:broken", "action-set a=b; action-fail 'no luck'")],
        1,
    );
    let done = model.run_action("tiny/0", "greet", &json!({})).unwrap();
    assert_eq!(
        (done.status.as_str(), done.results["text"].as_str(), done.stdout.as_str()),
        ("completed", "hi you", "out\n")
    );
    assert_eq!(done.log, ["hello"]);
    assert!(
        model
            .run_action("tiny/0", "greet", &json!({"nmae": "x"}))
            .unwrap_err()
            .to_string()
            .contains("nmae")
    );
    assert!(model.run_action("tiny/0", "greet", &json!({"times": 0})).is_err());
    assert!(model.run_action("tiny/0", "nothing", &json!({})).is_err());
    let failed = model.run_action("tiny/0", "broken", &json!({})).unwrap();
    assert_eq!(
        (failed.status.as_str(), failed.message.as_str(), failed.results["a"].as_str()),
        ("failed", "no luck", "b")
    );
}

#[test]
fn options_are_shown_with_their_values_and_where_they_come_from() {
    let model = deployed(&[], 1);
    let shown = |model: &Model| {
        let settings = model.config("tiny").unwrap();
        let line = |one: &model::Setting| format!("{}={} {}", one.name, one.value, one.source);
        settings.iter().map(line).collect::<Vec<_>>()
    };
    assert_eq!(shown(&model), ["port=7 default", "word= unset"]);
    model.set_config("tiny", &[("port", "8"), ("word", "a b")]).unwrap();
    assert_eq!(shown(&model), ["port=8 user", "word=a b user"]);
    model.reset_config("tiny", "port").unwrap();
    assert_eq!(shown(&model), ["port=7 default", "word=a b user"]);
    assert!(model.set_config("tiny", &[("port", "9"), ("prot", "9")]).is_err());
    assert_eq!(shown(&model)[0], "port=7 default", "all or nothing");
}

#[test]
fn leader_aliases_and_relation_endpoints_are_resolved() {
    let model = deployed(&[], 2);
    model.deploy_consumer("user", 1).unwrap();
    let id = model.relate("tiny:db", "user:any").unwrap();
    assert_eq!(Some(model.unit_named("tiny/leader").unwrap()), model.leader("tiny"));
    assert_eq!(model.unit_named("other/leader").unwrap(), "other/leader", "no unit of this model");
    assert!(model.unit_named("user/leader").unwrap_err().to_string().contains("no leader"));
    for (one, other) in [("tiny:db", "user:any"), ("user", "tiny"), ("tiny", "user:any")] {
        assert_eq!(model.relation(one, other).unwrap(), id);
    }
    let error = model.relation("tiny:cluster", "user").unwrap_err().to_string();
    assert_eq!(error, "no relation between tiny:cluster and user; there are: tiny:db user:any");
    model.relate("tiny:db", "user:other").unwrap();
    assert!(model.relation("tiny", "user").unwrap_err().to_string().contains("more than one"));
}

#[test]
fn mistyped_names_are_rejected_and_quoted_in_the_error() {
    let charm = charm(&[]);
    let model = model(1, Version::V3_6);
    let deploy = |config: &[(&str, &str)]| model.deploy(charm.path(), "tiny", 1, config, &[]);
    assert!(deploy(&[("prot", "1")]).unwrap_err().to_string().contains("\"prot\""));
    assert!(deploy(&[("port", "many")]).unwrap_err().to_string().contains("expected int"));
    deploy(&[("port", "8")]).unwrap();
    assert!(model.relate("tiny:nothing", "tiny:db").is_err());
    let said = |unit: &str, action: &str| {
        model.run_action(unit, action, &json!({})).unwrap_err().to_string()
    };
    assert_eq!(said("tiny/9", "greet"), "unit \"tiny/9\" not found; there are: tiny/0");
    model.drain().unwrap();
    assert!(said("tiny/0", "sing").contains("there are: broken, greet"));
}

/// While an action runs, the status stays available and other machines keep running hooks.
#[test]
fn a_slow_action_blocks_only_its_own_machine() {
    let waits = "until [ -e \"$QUORATE_CHARM_ROOT/../go\" ]; do sleep 0.02; done";
    let lets_go = "if [ $(config-get port) = 8 ]; then touch \"$QUORATE_CHARM_ROOT/../go\"; fi";
    let charm = charm(&[("action:greet", waits), ("config-changed", lets_go)]);
    let hook_limit = std::time::Duration::from_secs(20);
    let options = Options { is_parallel: true, hook_limit, ..Options::default() };
    let model = Model::new(options).unwrap();
    model.deploy(charm.path(), "tiny", 2, &[], &[]).unwrap();
    model.drain().unwrap();
    std::thread::scope(|scope| {
        let action = scope.spawn(|| model.run_action("tiny/0", "greet", &json!({})));
        let has_begun = |model: &Model| model.status().units["tiny/0"].running == "action:greet";
        while !has_begun(&model) {
            assert!(!action.is_finished());
            std::thread::yield_now();
        }
        model.set_config("tiny", &[("port", "8")]).unwrap();
        while !action.is_finished() {
            model.step();
        }
        assert_eq!(action.join().unwrap().unwrap().status, "completed");
    });
    model.drain().unwrap();
    let journal = model.journal();
    let place = |unit: &str, hook: &str| {
        journal.iter().rposition(|entry| entry.unit == unit && entry.hook == hook).unwrap()
    };
    // This shows that the other machine's hook unblocked the action. Either of those two may finish first.
    assert!(place("tiny/0", "action:greet") < place("tiny/0", "config-changed"));
}
