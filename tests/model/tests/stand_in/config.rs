//! Which option changes trigger config-changed, and how often.

use model::{Model, Version};

use crate::tiny::{charm, model};

fn changes(model: &Model, unit: &str) -> usize {
    model.hooks(unit).iter().filter(|hook| *hook == "config-changed").count()
}

#[test]
fn resetting_an_option_triggers_a_hook_only_before_juju_4_but_is_always_visible() {
    let look = [("config-changed", "config-get port"), ("update-status", "config-get port")];
    for juju in [Version::V3_6, Version::V4_0] {
        let charm = charm(&look);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[("port", "8")], &[]).unwrap();
        model.drain().unwrap();
        model.reset_config("tiny", "port").unwrap();
        model.drain().unwrap();
        let heard = if juju == Version::V3_6 { 2 } else { 1 };
        assert_eq!(changes(&model, "tiny/0"), heard, "{juju}");
        model.update_status();
        model.drain().unwrap();
        assert_eq!(model.journal().last().unwrap().output, "7\n", "{juju}");
        model.set_config("tiny", &[("port", "9")]).unwrap();
        model.drain().unwrap();
        assert_eq!(model.hooks("tiny/0").last().unwrap(), "config-changed", "{juju}");
        assert_eq!(model.journal().last().unwrap().output, "9\n", "{juju}");
    }
}

#[test]
fn config_changed_runs_once_for_a_change_and_mostly_twice_in_juju_4() {
    for juju in [Version::V3_6, Version::V4_0] {
        let charm = charm(&[]);
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        let mut seen = changes(&model, "tiny/0");
        assert_eq!(seen, 1, "{juju}: at deploy");
        let runs: Vec<usize> = (10..30)
            .map(|port| {
                model.set_config("tiny", &[("port", &port.to_string())]).unwrap();
                model.drain().unwrap();
                let before = std::mem::replace(&mut seen, changes(&model, "tiny/0"));
                seen - before
            })
            .collect();
        let twice = runs.iter().filter(|count| **count == 2).count();
        assert!(runs.iter().all(|count| [1, 2].contains(count)), "{juju}: {runs:?}");
        assert_eq!((twice > 10, twice > 0), (juju == Version::V4_0, juju == Version::V4_0));
        assert!(twice < 20, "{juju}: {runs:?}");
        model.set_config("tiny", &[("port", "29")]).unwrap();
        model.drain().unwrap();
        assert_eq!(changes(&model, "tiny/0"), seen, "{juju}: nothing has changed");
    }
}
