//! Hook order, the hook environment, and failed hooks.

use model::{End, Fault, FaultKind, Model, Options, Version};

use crate::tiny::{charm, deployed, model};

#[test]
fn one_unit_runs_the_documented_trace() {
    let charm = charm(&[]);
    let model = model(1, Version::V4_0);
    model.deploy(charm.path(), "tiny", 1, &[], &["data"]).unwrap();
    model.drain().unwrap();
    let trace = [
        "data-storage-attached data/0",
        "install",
        "cluster-relation-created",
        "leader-elected",
        "config-changed",
        "start",
    ];
    assert_eq!(model.hooks("tiny/0"), trace);
    model.update_status();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0").last().unwrap(), "update-status");
}

#[test]
fn the_same_seed_gives_the_same_order_and_another_seed_another_one() {
    let order = |seed| {
        let charm = charm(&[]);
        let model = model(seed, Version::V4_0);
        model.deploy(charm.path(), "tiny", 3, &[], &[]).unwrap();
        model.drain().unwrap();
        model.journal().iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(order(3), order(3));
    assert_ne!(order(3), order(4));
}

#[test]
fn the_hook_environment_inherits_nothing() {
    let model = deployed(
        &[("install", "env | cut -d= -f1 | sort; pwd; echo $JUJU_HOOK_NAME $JUJU_DISPATCH_PATH")],
        1,
    );
    let output = &model.journal()[0].output;
    for absent in ["HOME", "USER", "CARGO", "NEXTEST"] {
        assert!(!output.lines().any(|line| line == absent), "{absent} in {output}");
    }
    assert!(output.contains("QUORATE_CHARM_ROOT"), "{output}");
    assert!(output.contains("/charm\ninstall hooks/install"), "{output}");
}

#[test]
fn writes_of_a_failed_hook_are_discarded_and_status_is_not() {
    let config_changed = "relation-set -r $(relation-ids cluster) a=1; open-port 80; state-set k=v; status-set waiting 'for luck'\n\
                          test \"$(relation-get -r $(relation-ids cluster) a $JUJU_UNIT_NAME)\" = 1\n\
                          test \"$(config-get port)\" = 8";
    let model = deployed(&[("config-changed", config_changed)], 1);
    let status = &model.status().units["tiny/0"];
    assert_eq!(
        (status.status.status.as_str(), status.workload.message.as_str()),
        ("error", "for luck")
    );
    assert!(status.status.message.contains("config-changed"));
    assert!(!model.databag("tiny:cluster", "tiny/0").contains_key("a"));
    assert!(status.ports.is_empty());
    model.set_config("tiny", &[("port", "8")]).unwrap();
    model.resolve("tiny/0", true).unwrap();
    model.drain().unwrap();
    assert_eq!(model.databag("tiny:cluster", "tiny/0")["a"], "1");
    assert_eq!(model.status().units["tiny/0"].ports, ["80/tcp"]);
}

#[test]
fn a_hook_killed_at_any_step_is_run_again() {
    for step in 0..3 {
        let charm = charm(&[(
            "install",
            "status-set maintenance a; relation-ids cluster >/dev/null; application-version-set 1.2",
        )]);
        let model = model(1, Version::V3_6);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.inject(Fault {
            unit: "tiny/0".into(),
            hook: None,
            after_tool_calls: step,
            what: FaultKind::KillHook,
        });
        model.drain().unwrap();
        let journal = model.journal();
        assert_eq!(
            (journal[0].tool_calls, &journal[0].end),
            (step, &End::Failed("killed by a fault".into()))
        );
        assert_eq!(
            (journal[1].hook.as_str(), journal[1].tool_calls, &journal[1].end),
            ("install", 3, &End::Done)
        );
        assert_eq!(model.status().apps["tiny"].version, "1.2");
    }
}

#[test]
fn a_failing_hook_is_tried_a_bounded_number_of_times_and_can_be_skipped() {
    let charm = charm(&[("config-changed", "exit 3")]);
    let model = Model::new(Options { retries_max: 2, ..Options::default() }).unwrap();
    model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
    model.drain().unwrap();
    let failed = model.journal().iter().filter(|entry| entry.hook == "config-changed").count();
    assert_eq!(failed, 3);
    model.resolve("tiny/0", false).unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0").last().unwrap(), "start");
}

#[test]
fn refresh_and_reboot_run_their_hooks() {
    let model = deployed(&[], 1);
    let next = charm(&[("upgrade-charm", "test ! -e hooks/install")]);
    let seen = model.hooks("tiny/0").len();
    model.refresh("tiny", next.path()).unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0")[seen..], ["upgrade-charm", "config-changed", "start"]);
    model.start_machine("tiny/0").unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0")[seen + 3..], ["start"]);
}

/// Regression test: a hook that waited for another unit's hook blocked all hooks.
#[test]
fn in_parallel_mode_a_waiting_hook_does_not_block_other_machines() {
    let waits = "go=\"$QUORATE_CHARM_ROOT/../go\"\n\
                 if [ $JUJU_UNIT_NAME = tiny/0 ]; then until [ -e $go ]; do sleep 0.02; done; fi";
    let lets_go = "if [ $JUJU_UNIT_NAME = tiny/1 ]; then touch \"$QUORATE_CHARM_ROOT/../go\"; fi";
    let charm = charm(&[("install", waits), ("start", lets_go)]);
    let hook_limit = std::time::Duration::from_secs(20);
    let options = Options { seed: 4, is_parallel: true, hook_limit, ..Options::default() };
    let model = Model::new(options).unwrap();
    model.deploy(charm.path(), "tiny", 2, &[], &[]).unwrap();
    model.drain().unwrap();
    let is_failure = |entry: &model::Entry| matches!(entry.end, End::Failed(_));
    let failed: Vec<_> = model.journal().into_iter().filter(is_failure).collect();
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
fn parallel_mode_reaches_the_same_final_state() {
    let charm = charm(&[(
        "config-changed",
        "relation-set -r $(relation-ids cluster) name=$JUJU_UNIT_NAME",
    )]);
    let model = Model::new(Options { seed: 2, is_parallel: true, ..Options::default() }).unwrap();
    model.deploy(charm.path(), "tiny", 3, &[], &[]).unwrap();
    model.drain().unwrap();
    for unit in model.units("tiny") {
        assert_eq!(model.databag("tiny:cluster", &unit)["name"], unit);
        assert_eq!(model.hooks(&unit).iter().filter(|hook| hook.contains("-joined")).count(), 2);
    }
}
