//! `pre-refresh-check`, option `pause-after-unit-refresh` and `resume-refresh`.

use model::Version;
use serde_json::json;

use super::actions::{done, failed};
use super::common::{APP, Etcd, tree};
use super::config::variable;
use super::upgrade::{copy, current};

const PAUSE: &str = "pause-after-unit-refresh";

/// A refresh pauses after the first unit and is rolled back. The next one pauses after each unit, and then runs to its
/// end.
pub fn upgrade_pauses_and_resumes(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 97, 3, &[(PAUSE, "first")]);
    etcd.store().put("key", "value");
    let old = done(&etcd, "etcd/0", "pre-refresh-check", json!({})).results["release"].clone();
    let resume = |unit| done(&etcd, unit, "resume-refresh", json!({})).results["units"].clone();
    let refusal = |action| failed(&etcd, "etcd/0", action, json!({})).message;
    let pauses_with = |refreshed: &[&str]| {
        etcd.settle("the refresh pauses", |etcd| {
            let status = etcd.model.status();
            etcd.units().iter().all(|unit| {
                let shown = &status.units[unit].status;
                if refreshed.contains(&unit.as_str()) {
                    current(etcd, unit) != old && shown.status == "active"
                } else {
                    current(etcd, unit) == old && shown.message.contains("resume-refresh")
                }
            })
        });
    };
    assert!(refusal("resume-refresh").starts_with("no refresh is paused"));
    let dir = tempfile::tempdir().unwrap();
    let charm = dir.path().join("charm");
    copy(&tree().unwrap(), &charm);
    // The loader ignores bytes after an executable's sections.
    let member = std::fs::read(charm.join("bin/quorate")).unwrap();
    std::fs::write(charm.join("bin/quorate"), [&member, &b"another build"[..]].concat()).unwrap();

    etcd.model.refresh(APP, &charm).unwrap();
    pauses_with(&["etcd/2"]);
    assert!(refusal("pre-refresh-check").contains("has not finished"));
    etcd.model.refresh(APP, &tree().unwrap()).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/2"), old);

    etcd.model.set_config(APP, &[(PAUSE, "all")]).unwrap();
    etcd.model.refresh(APP, &charm).unwrap();
    pauses_with(&["etcd/2"]);
    assert_eq!(resume("etcd/0"), "etcd/1");
    pauses_with(&["etcd/1", "etcd/2"]);
    etcd.model.set_config(APP, &[("heartbeat-interval", "90")]).unwrap();
    pauses_with(&["etcd/1", "etcd/2"]);
    assert_eq!(variable(&etcd, "etcd/0", "ETCD_HEARTBEAT_INTERVAL"), "90", "options still apply");
    assert_eq!(resume("etcd/0"), "etcd/0");
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), current(&etcd, "etcd/2"));
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);

    etcd.model.kill_machine("etcd/1").unwrap();
    etcd.eventually("the check finds the member that is down", || {
        let outcome = etcd.model.run_action("etcd/0", "pre-refresh-check", &json!({})).unwrap();
        outcome.message.contains("etcd/1 is unreachable").then_some(())
    });
}
