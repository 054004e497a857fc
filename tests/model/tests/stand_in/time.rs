//! The scheduling of update-status.

use std::time::Duration;

use model::{Model, Options};

use crate::tiny::{charm, deployed};

const MINUTE: Duration = Duration::from_secs(60);

fn updates(model: &Model, unit: &str) -> usize {
    model.hooks(unit).iter().filter(|hook| *hook == "update-status").count()
}

#[test]
fn update_status_comes_every_five_minutes_of_the_models_clock() {
    let model = deployed(&[], 3);
    let counts = |model: &Model| -> usize {
        model.units("tiny").iter().map(|unit| updates(model, unit)).sum()
    };
    model.pass(MINUTE * 3);
    model.drain().unwrap();
    assert_eq!(counts(&model), 0, "not yet");
    model.pass(MINUTE * 3);
    model.drain().unwrap();
    assert_eq!(counts(&model), 3, "each unit once");
    let mut steps = 0;
    while counts(&model) < 6 {
        model.pass(MINUTE / 10);
        model.drain().unwrap();
        steps += 1;
        assert!(steps <= 60, "{} within six minutes", counts(&model));
    }
    assert!(steps > 39, "after {steps} tenths of a minute");
}

/// Waiting alone never satisfies a condition that depends on update-status.
#[test]
fn settle_runs_update_status_only_if_the_option_is_set() {
    let charm = charm(&[("update-status", "status-set active done")]);
    let is_done = |model: &Model| model.status().units["tiny/0"].status.message == "done";
    for has_fast_update_status in [false, true] {
        let model = Model::new(Options { has_fast_update_status, ..Options::default() }).unwrap();
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        let limit = Duration::from_millis(if has_fast_update_status { 30_000 } else { 300 });
        assert_eq!(model.settle(limit, "the status", is_done).is_ok(), has_fast_update_status);
        model.pass(MINUTE * 6);
        model.drain().unwrap();
        assert!(is_done(&model));
    }
}
