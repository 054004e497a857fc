//! The README's `juju` commands, as printed, in the Juju simulator.

use model::{Model, Options};
use quorate_tests::PrintedCommands;
use serde_json::Value;

use super::common::{Etcd, tree};
use super::relations::{cluster_text, every_unit_publishes, read_through};

/// The file that `cargo xtask charm` writes on amd64. The charm under test is deployed in its place.
const CHARM: &str = "./target/charm/quorate_amd64.charm";

pub fn juju_commands() {
    let options = Options { seed: 72, is_parallel: true, ..Options::default() };
    let etcd = Etcd::of(Model::new(options).unwrap());
    let model = &etcd.model;
    // The reader's own application.
    model.deploy_consumer("myapp", 1).unwrap();
    let mut health = None;
    for line in PrintedCommands::of("README.md").lines() {
        let Some(command) = line.strip_prefix("juju ") else { continue };
        match command.split_whitespace().collect::<Vec<_>>()[..] {
            ["deploy", CHARM, app] => {
                drop(model.deploy(&tree().unwrap(), app, 1, &[], &[]).unwrap())
            }
            ["add-unit", app, "-n", count] => {
                model.add_units(app, count.parse().unwrap(), &[]).unwrap();
            }
            // The README says to repeat it until all units are active.
            ["status"] => etcd.becomes_healthy(),
            ["run", unit, action] => health = Some(model.run_action(unit, action, &Value::Null)),
            ["integrate", one, other] => drop(model.relate(one, other).unwrap()),
            _ => panic!("this test cannot run `{line}`"),
        }
    }
    let health = health.expect("the README runs an action").unwrap();
    assert_eq!(health.status, "completed", "{}", health.message);
    every_unit_publishes(&etcd, 3);
    etcd.store().put("key", "value");
    assert_eq!(read_through(&cluster_text(&etcd, "etcd/0"), "key").as_deref(), Some("value"));
    etcd.hooks_never_failed();
}
