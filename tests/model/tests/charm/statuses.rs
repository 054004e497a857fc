//! `juju status` and relation data once no hook is pending. `update-status` runs only where a test asks for it: it
//! comes every five minutes, so the status must be correct without it.

use std::collections::BTreeSet;

use serde_json::json;

use super::actions::fill;
use super::common::{APP, Etcd, Load};

/// Three units are deployed together. Each knows the others, and a later relation lists all of them.
pub fn statuses_of_a_deploy_are_right_at_its_last_hook() {
    let etcd = Etcd::deployed(81, 3);
    is_right(&etcd, "deployed");
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    is_right(&etcd, "related");
    is_published(&etcd);
    let version = &etcd.model.status().apps[APP].version;
    let told = etcd.agent("etcd/0").unwrap();
    let (release, level) =
        (told["version"].as_str().unwrap(), told["etcd_version"].as_str().unwrap());
    let minor = level.rsplit_once('.').unwrap().0;
    assert_eq!(*version, format!("{release} etcd {minor}"));
    assert!(version.len() <= 15, "juju status cuts it: {version}");
}

/// Units are added and removed, including the Juju leader and the second-to-last unit.
pub fn statuses_follow_the_scale() {
    let etcd = Etcd::deployed(82, 1);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    is_right(&etcd, "one unit");
    for count in [1, 2] {
        etcd.model.add_units(APP, count, &[]).unwrap();
        is_right(&etcd, "added");
        is_published(&etcd);
    }
    let leader = etcd.juju_leader();
    let follower = etcd.others(&leader).pop().unwrap();
    for unit in [follower, leader] {
        etcd.model.remove_unit(&unit).unwrap();
        is_right(&etcd, &format!("{unit} removed"));
        is_published(&etcd);
    }
    etcd.model.remove_unit("etcd/1").unwrap();
    is_right(&etcd, "one left");
    is_published(&etcd);
}

/// Once one unit detects a powered-off machine, all others report it. None reports it after it returns.
pub fn statuses_report_an_unreachable_member_until_it_returns() {
    let etcd = Etcd::deployed(83, 3);
    is_right(&etcd, "deployed");
    let lost = etcd.raft_leader();
    let others = etcd.others(&lost);
    etcd.model.kill_machine(&lost).unwrap();
    for unit in &others {
        etcd.eventually(&format!("{unit} misses it"), || {
            (etcd.agent(unit)?["health"] == "degraded").then_some(())
        });
    }
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    let status = etcd.model.status();
    for unit in &others {
        let shown = &status.units[unit].status;
        let expected = format!("Degraded with 3 known peers: {lost} is unreachable");
        assert!(shown.message.starts_with(&expected), "{unit}: {}", shown.message);
        assert_eq!(shown.status, "active", "{unit} serves");
        let health = etcd.model.run_action(unit, "health", &json!({})).unwrap();
        assert_eq!((&*health.status, &*health.results["cluster"]), ("completed", "degraded"));
        assert!(health.results["advice"].starts_with(&lost), "{:?}", health.results);
    }
    etcd.model.start_machine(&lost).unwrap();
    is_right(&etcd, "power is back");
}

/// A configuration change and enabling TLS restart every member. No status mentions the restart afterwards.
pub fn statuses_follow_a_restart_and_tls() {
    let etcd = Etcd::deployed(84, 3);
    is_right(&etcd, "deployed");
    etcd.model.set_config(APP, &[("heartbeat-interval", "120")]).unwrap();
    is_right(&etcd, "configured");
    etcd.model.set_config(APP, &[("tls", "true"), ("tls-grace", "0")]).unwrap();
    is_right(&etcd, "TLS is on");
    for unit in etcd.units() {
        assert_eq!(etcd.peer_bag(&unit)["tls-phase"], "tls", "{unit}");
    }
}

/// Once one unit sees the NOSPACE alarm, all units show it, and no member is reported as unreachable. Clearing the
/// alarm clears every status.
pub fn statuses_of_all_units_show_an_alarm_until_it_is_cleared() {
    let etcd = Etcd::deployed(85, 3);
    etcd.model.set_config(APP, &[("quota-backend-bytes", "1048576")]).unwrap();
    is_right(&etcd, "deployed");
    fill(&etcd.client_urls()[0]);
    etcd.eventually("the alarm is on", || {
        let is_on =
            |unit: &String| etcd.agent(unit).is_some_and(|told| told["alarms"] != json!([]));
        etcd.units().iter().all(is_on).then_some(())
    });
    let first = etcd.others(&etcd.juju_leader()).pop().unwrap();
    let health = etcd.model.run_action(&first, "health", &json!({})).unwrap();
    assert_eq!((&*health.status, &*health.results["cluster"]), ("failed", "degraded"));
    assert_eq!(health.results["members-reachable"], "3", "{:?}", health.results);
    assert!(!health.results["output"].contains("unreachable"), "{:?}", health.results);
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    let status = etcd.model.status();
    for unit in etcd.units() {
        let shown = &status.units[&unit].status;
        assert_eq!(shown.status, "blocked", "{unit}");
        assert!(shown.message.contains("alarm NOSPACE"), "{unit}: {}", shown.message);
    }
    etcd.model.set_config(APP, &[("quota-backend-bytes", "0")]).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.run_action(&first, "alarm-disarm", &json!({})).unwrap();
    is_right(&etcd, "the alarm is taken back");
    etcd.store().put("key", "value");
}

/// Regression test: `quota-backend-bytes=8`, meant as GiB, rejected every write while all units showed active.
pub fn statuses_reject_an_implausibly_small_quota() {
    let etcd = Etcd::deployed(86, 1);
    is_right(&etcd, "deployed");
    etcd.model.set_config(APP, &[("quota-backend-bytes", "8")]).unwrap();
    etcd.model.drain().unwrap();
    let shown = etcd.model.status().units["etcd/0"].status.clone();
    assert_eq!(shown.status, "blocked");
    assert!(shown.message.contains("8589934592 for 8 GiB"), "{}", shown.message);
    etcd.store().put("key", "the last good quota counts");
    etcd.model.set_config(APP, &[("quota-backend-bytes", "8589934592")]).unwrap();
    is_right(&etcd, "mended");
}

/// `juju remove-unit` of four units in one command, while a client writes.
pub fn statuses_after_four_of_five_units_are_removed_at_once() {
    let etcd = Etcd::deployed(87, 5);
    is_right(&etcd, "deployed");
    let load = Load::start(etcd.client_urls());
    let leavers = ["etcd/0", "etcd/1", "etcd/3", "etcd/4"];
    let gone: BTreeSet<String> = leavers.iter().map(|unit| etcd.client_url(unit)).collect();
    for unit in leavers {
        etcd.model.remove_unit(unit).unwrap();
    }
    is_right(&etcd, "four removed");
    assert_eq!(etcd.units(), ["etcd/2"]);
    let report = load.end();
    report.must_explain_all(&gone);
    let store = etcd.store();
    for number in 0..report.acknowledged {
        assert_eq!(store.get(&format!("load/{number}")), Some(number.to_string()));
    }
}

/// Runs only the pending hooks, then asserts that every status is correct.
fn is_right(etcd: &Etcd, when: &str) {
    etcd.model.drain().unwrap();
    assert_eq!(etcd.what_is_wrong(), None, "{when}");
    let ran = etcd.model.journal().len();
    eprintln!("{when}: right after {ran} hooks in all");
    etcd.hooks_never_failed();
}

/// Asserts that every unit publishes the addresses of all units.
fn is_published(etcd: &Etcd) {
    for unit in etcd.units() {
        let told = etcd.model.databag("etcd:db", &unit)["connection_string"].clone();
        assert_eq!(told, etcd.client_urls().join(","), "{unit}");
    }
}
