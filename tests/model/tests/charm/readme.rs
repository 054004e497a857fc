//! The `juju` commands of the README and the guide, as printed, in the Juju simulator.

use std::fs;

use model::{Model, Options};
use quorate_tests::{PrintedCommands, Recipes};
use serde_json::Value;
use tempfile::TempDir;

use super::actions::done;
use super::common::{APP, Etcd, tree};
use super::relations::{cluster_text, every_unit_publishes, read_through};

/// The file that `cargo xtask charm` writes on amd64. The charm under test is deployed in its place.
const CHARM: &str = "./target/charm/quorate_amd64.charm";

pub fn juju_commands() {
    let shell = Shell::new();
    let etcd = &shell.etcd;
    let lines = PrintedCommands::of("README.md").lines();
    lines.iter().filter(|line| line.starts_with("juju ")).for_each(|line| shell.run(line));
    every_unit_publishes(etcd, 3);
    etcd.store().put("key", "value");
    assert_eq!(read_through(&cluster_text(etcd, "etcd/0"), "key").as_deref(), Some("value"));
    etcd.hooks_never_failed();
}

pub fn guide() {
    let (mut guide, shell) = (Recipes::of("juju"), Shell::new());
    let etcd = &shell.etcd;
    for section in ["Deploy", "Check cluster health", "Connect applications"] {
        shell.run(&guide.take(section));
    }
    etcd.store().put("key", "value");
    let store = shell.directory.path().to_str().unwrap();
    shell.run(&guide.take("Schedule backups").replace("/srv/backups", store));
    let listed = done(etcd, "etcd/0", "list-backups", Value::Null);
    let backups: Vec<Value> = serde_json::from_str(&listed.results["backups"]).unwrap();
    let time = backups.last().unwrap()["time"].as_str().unwrap();
    etcd.store().put("key", "wrong");
    shell.run(&guide.take("Restore to a point").replace("2026-01-31T12:00:00Z", time));

    shell.run(&guide.take("members.md"));
    etcd.settle("the unit is replaced", |etcd| etcd.units() == ["etcd/0", "etcd/1", "etcd/3"]);
    etcd.becomes_healthy();
    shell.run(&guide.take("upgrade.md"));
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);

    etcd.model.set_config(APP, &[("tls-grace", "0")]).unwrap();
    shell.run(&guide.take("secure.md"));
    let is_enabled = |etcd: &Etcd| etcd.admin("etcd/0", &["auth"]).1["enabled"] == true;
    etcd.settle("authentication is enabled", is_enabled);
    etcd.hooks_never_failed();
}

/// Interprets command lines in a model that has the reader's own application.
struct Shell {
    etcd: Etcd,
    /// The working directory.
    directory: TempDir,
}

impl Shell {
    fn new() -> Self {
        let options = Options { seed: 72, is_parallel: true, ..Options::default() };
        let etcd = Etcd::of(Model::new(options).unwrap());
        etcd.model.deploy_consumer("myapp", 1).unwrap();
        Self { etcd, directory: tempfile::tempdir().unwrap() }
    }

    fn run(&self, script: &str) {
        for line in script.lines() {
            let words: Vec<_> = line.split_whitespace().take_while(|word| *word != "#").collect();
            match words[..] {
                ["cargo", "xtask", "charm"] => {}
                ["touch", file] => fs::write(self.directory.path().join(file), "").unwrap(),
                ["juju", ref rest @ ..] => self.juju(rest),
                _ => panic!("this test cannot run `{line}`"),
            }
        }
    }

    fn juju(&self, words: &[&str]) {
        let (model, charm) = (&self.etcd.model, tree().unwrap());
        match *words {
            ["deploy", CHARM, app] => self.juju(&["deploy", CHARM, app, "-n", "1"]),
            ["deploy", CHARM, app, "-n", count] => {
                model.deploy(&charm, app, count.parse().unwrap(), &[], &[]).unwrap();
            }
            ["add-unit", app, "-n", count] => {
                model.add_units(app, count.parse().unwrap(), &[]).unwrap();
            }
            ["remove-unit", unit] => model.remove_unit(unit).unwrap(),
            // The pages say to repeat it until all units are active.
            ["status"] => self.etcd.becomes_healthy(),
            ["config", app, ref options @ ..] => model.set_config(app, &pairs(options)).unwrap(),
            ["run", unit, action] => drop(done(&self.etcd, unit, action, Value::Null)),
            ["run", unit, action, "--wait", _, "--string-args", ref parameters @ ..] => {
                done(&self.etcd, unit, action, pairs(parameters).into_iter().collect());
            }
            ["integrate", one, other] => drop(model.relate(one, other).unwrap()),
            ["refresh", app, "--path", CHARM, "--resource", resource] => {
                let (name, file) = pairs(&[resource])[0];
                let file = self.directory.path().join(file);
                model.refresh_with(app, &charm, &[(name, file.as_path())]).unwrap();
            }
            _ => panic!("this test cannot run `juju {}`", words.join(" ")),
        }
    }
}

fn pairs<'a>(words: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    words.iter().map(|word| word.split_once('=').unwrap()).collect()
}
