//! The `juju` commands of the guide, as printed.

use std::collections::BTreeMap;

use model::Version;
use quorate_tests::Recipes;
use serde_json::Value;

use super::actions::done;
use super::backups::s3;
use super::common::Etcd;
use super::lifecycle::{CHARM, Workstation};

pub fn guide_juju_commands_run_as_printed() {
    let (mut guide, juju) = (Recipes::of("juju"), Workstation::new(Version::V3_6, 72));
    juju.deploy_client("myapp", "etcd");
    for section in [
        "Deploy",
        "Check cluster health",
        "Read and write keys",
        "Connect applications",
        "monitor.md",
    ] {
        juju.run(&guide.take(section));
    }
    juju.settle("the collector has a target", || {
        juju.published("opentelemetry-collector", "cos-agent")
            .values()
            .any(|bag| bag.contains_key("config"))
    });
    juju.run(&guide.take("limit.md"));
    find_a_deletion(&juju, &guide.take("audit.md"));
    assert!(juju.run(&guide.take("Undo a deletion")).contains("wrote 1 of 1"));
    juju.store().put("key", "value");
    undo_a_write(&juju, &mut guide);

    juju.run(&guide.take("members.md"));
    juju.settle("the unit is replaced", || {
        juju.units().into_keys().eq(["etcd/0", "etcd/1", "etcd/3"])
    });
    juju.becomes_healthy();
    juju.run(&guide.take("upgrade.md"));
    assert_eq!(juju.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);

    juju.run("juju config etcd tls-grace=0");
    // Ubuntu's images have this directory.
    juju.exec("etcd/0", "mkdir -p /home/ubuntu").unwrap();
    juju.run(&guide.take("secure.md"));
    juju.settle("authentication is enabled", || juju.admin("etcd/0", "auth")["enabled"] == true);
    let connect = guide.take("Connect as the operator");
    let output = juju.run(&connect.replace("get x", "get key"));
    assert!(output.ends_with("\nkey\nvalue\n"), "{output}");
    juju.becomes_healthy();
}

/// The member that served the deletion has 17 MB of logs, more than `juju exec` returns.
fn find_a_deletion(juju: &Workstation, search: &str) {
    juju.exec("etcd/1", "seq -f %01000g 17000 | gzip > /var/log/quorate-etcd-1/audit-old.log.gz")
        .unwrap();
    juju.store().put("app/greeting", "hello");
    juju.run("juju exec --unit etcd/1 -- quoratectl del app/greeting");
    juju.settle("the deletion is found", || juju.run(search).contains("DeleteRange"));
}

fn undo_a_write(juju: &Workstation, guide: &mut Recipes) {
    let create =
        |unit: String| juju.exec(&unit, "mkdir -p /srv/backups; echo /srv/backups").unwrap();
    let stores = Vec::from_iter(juju.units().into_keys().map(create));
    juju.run(&guide.take("Schedule backups").replace("/srv/backups", &stores[0]));
    juju.becomes_healthy();
    let listed = juju.results("etcd/0", "list-backups");
    let backups: Vec<Value> = serde_json::from_str(listed["backups"].as_str().unwrap()).unwrap();
    let time = backups.last().unwrap()["time"].as_str().unwrap();
    juju.store().put("key", "wrong");
    let script = guide.take("Restore to a point").replace("2026-01-31T12:00:00Z", time);
    let (show, confirm) = script.split_at(script.rfind("juju run").unwrap());
    let plan = juju.try_run(show).unwrap();
    juju.run(
        &confirm
            .replace("ID", result(&plan, "backup-id"))
            .replace("TOKEN", result(&plan, "confirm")),
    );
    // The machine of a later unit has no such directory.
    juju.run("juju config etcd backup-directory=");
}

/// The integrator is a stand-in that publishes its options, and the content of a secret that it was granted.
pub fn guide_for_s3_runs_as_printed() {
    let (etcd, port) = (Etcd::healthy(73, 1), quorate_tests::Port::claim());
    let script = Recipes::of("juju with S3")
        .take("Schedule backups")
        .replace("https://s3.example.com", &s3::serve(&etcd, &port))
        .replace("=backups", "=etcd-backups")
        .replace("KEY", s3::KEYS[0].1)
        .replace("SECRET", s3::KEYS[1].1);
    let (mut published, mut secrets, mut granted) = (Vec::new(), BTreeMap::new(), None);
    for line in script.lines() {
        match Vec::from_iter(line.trim_end_matches(')').split(' '))[..] {
            ["juju", "deploy", app, "--channel", _, ref options @ ..] => {
                etcd.model.deploy_consumer(app, 1).unwrap();
                published.extend(options.iter().filter_map(|word| word.split_once('=')));
            }
            ["secret=$(juju", "add-secret", name, ref values @ ..] => {
                secrets.insert(name, pairs(values));
            }
            ["juju", "grant-secret", name, "s3-integrator"] => granted = secrets.remove(name),
            ["juju", "config", "s3-integrator", r#"credentials="$secret""#] => {
                published.extend(granted.take().expect("the secret was granted"));
            }
            ["juju", "integrate", own, app] => {
                let relation = etcd.model.relate(&format!("{app}:s3-credentials"), own).unwrap();
                etcd.model.write_databag(relation, app, &published).unwrap();
            }
            _ => panic!("this test cannot run `{line}`"),
        }
    }
    let stored = etcd.model.root("etcd/0").unwrap().join("minio/etcd-backups/etcd");
    etcd.settle("the bucket has a backup", |_| stored.is_dir());
    done(&etcd, "etcd/0", "create-backup", Value::Null);
    etcd.hooks_never_failed();
}

pub fn guide_for_recovery_runs_as_printed() {
    let (mut guide, juju) = (Recipes::of("juju recovery"), Workstation::new(Version::V3_6, 72));
    juju.run(&format!("juju deploy {CHARM} etcd -n 2\njuju status"));
    juju.store().put("key", "value");
    let survives = |recover: &mut dyn FnMut()| {
        assert_eq!(juju.store().get_everywhere("key"), vec![Some("value".to_owned()); 2]);
        let before = juju.admin("etcd/0", "status");
        juju.power_off("etcd/1");
        juju.settle("the action shows a plan", || {
            juju.results("etcd/0", "rebuild-cluster")["confirm"].is_string()
        });
        recover();
        let is_recovered = |unit| {
            let status = juju.admin(unit, "status");
            status["state"] == "member" && status["cluster_id"] != before["cluster_id"]
        };
        juju.settle("the survivor serves", || is_recovered("etcd/0"));
        juju.power_on("etcd/1");
        juju.settle("the other unit has joined", || is_recovered("etcd/1"));
        juju.becomes_healthy();
    };
    survives(&mut || {
        let script = guide.take("With Juju");
        let (show, confirm) = script.split_once('\n').unwrap();
        let plan = juju.try_run(show).unwrap();
        juju.run(&confirm.replace("etcd/1", "etcd/0").replace("TOKEN", result(&plan, "confirm")));
    });
    survives(&mut || drop(juju.exec("etcd/0", &guide.take("by hand")).unwrap()));
    assert_eq!(juju.store().get_everywhere("key"), vec![Some("value".to_owned()); 2]);
}

/// The result `key` in the YAML output of `juju run`.
pub fn result<'a>(output: &'a str, key: &str) -> &'a str {
    let value = output.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
    value.expect(output).trim_matches(['"', '\''])
}

fn pairs<'a>(words: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    words.iter().map(|word| word.split_once('=').unwrap()).collect()
}
