//! Actions: their result keys, output and failure messages.

use model::Outcome;
use quorate_tests::{Client, pb};
use serde_json::{Value, json};

use super::common::{APP, Etcd};
use super::config::variable;
use super::upgrade::current;
use super::upgrade_archive as archive;
use super::upgrade_server::WebServer;

/// Writes of 8 KiB that use up a small quota many times over.
const WRITES_MAX: u32 = 1_000;

/// Every action on a healthy cluster.
pub fn actions_on_a_healthy_cluster_answer_by_key_and_text() {
    let etcd = Etcd::healthy(61, 3);
    for number in 0..5 {
        etcd.store().put("key", &number.to_string());
    }
    for unit in etcd.units() {
        let health = reaches(&etcd, &unit, 3);
        let text = &health.results["output"];
        assert_eq!(health.results["result-map.message"], "cluster is healthy");
        assert_eq!(text.lines().count(), 4, "{text}");
        for member in etcd.units() {
            let name = member.replace('/', "-");
            let url = format!("http://{}:2379", etcd.model.address(&member).unwrap());
            let line = text.lines().find(|line| line.contains(&format!("({name}"))).unwrap();
            assert!(line.ends_with(&format!("is healthy: {url}")), "{unit}: {line}");
        }
        assert!(text.ends_with("\ncluster is healthy"), "{text}");
        let leader = etcd.raft_leader().replace('/', "-");
        for (key, expected) in
            [("cluster", "healthy"), ("members", "3"), ("leader", leader.as_str()), ("alarms", "")]
        {
            assert_eq!(health.results[key], expected, "{unit}: {key}");
        }
    }
    let list = done(&etcd, "etcd/1", "member-list", json!({}));
    assert_eq!(list.results["members"], "3");
    let rows: Vec<Vec<&str>> =
        list.results["output"].lines().map(|line| line.split(", ").collect()).collect();
    assert!(rows.iter().all(|row| row.len() == 6 && row[1] == "started"), "{rows:?}");
    assert_eq!(rows.iter().filter(|row| row[5] == "leader").count(), 1, "{rows:?}");
    let versions = &list.results["quorate-versions"];
    assert!(versions.contains(concat!("etcd-1=", env!("CARGO_PKG_VERSION"))), "{versions}");

    let text = done(&etcd, "etcd/2", "cluster-string", json!({}));
    let joined = |port: u16| {
        let part = |unit: String| {
            let address = etcd.model.address(&unit).unwrap();
            format!("{}=http://{address}:{port}", unit.replace('/', "-"))
        };
        etcd.units().into_iter().map(part).collect::<Vec<_>>().join(",")
    };
    assert_eq!(text.results["proxy"], joined(2380));
    assert_eq!(text.results["output"], joined(2380));
    assert_eq!(text.results["client"], joined(2379));
    assert_eq!(text.results["db"], etcd.client_urls().join(","));

    let alarms = done(&etcd, "etcd/0", "alarm-list", json!({}));
    assert_eq!((&*alarms.results["output"], &*alarms.results["alarms"]), ("no alarms", "0"));
    let disarmed = done(&etcd, "etcd/0", "alarm-disarm", json!({}));
    assert_eq!(disarmed.results["disarmed"], "0");
    let defrag = done(&etcd, "etcd/0", "defrag", json!({}));
    for key in ["bytes-before", "bytes-after"] {
        assert!(defrag.results[key].parse::<u64>().unwrap() > 0, "{:?}", defrag.results);
    }
}

/// `compact` with a revision, without one, and with an invalid one.
pub fn actions_compact_and_what_it_refuses() {
    let etcd = Etcd::healthy(62, 1);
    let mut revision = 0;
    for number in 0..10 {
        revision = etcd.store().put("key", &number.to_string());
    }
    let earlier = done(&etcd, "etcd/0", "compact", json!({"revision": revision - 5}));
    assert_eq!(earlier.results["revision"], (revision - 5).to_string());
    assert_eq!(earlier.results["physical"], "false");
    let again = done(&etcd, "etcd/0", "compact", json!({"revision": revision - 5}));
    let text = format!("nothing to compact: revision {} is already compacted", revision - 5);
    assert_eq!(again.results["output"], text);
    let future = failed(&etcd, "etcd/0", "compact", json!({"revision": revision + 100}));
    assert!(future.message.contains("future revision"), "{}", future.message);
    assert!(future.message.contains(&format!("to {revision}")), "the fix: {}", future.message);
    let newest = done(&etcd, "etcd/0", "compact", json!({"physical": true}));
    assert_eq!(newest.results["revision"], revision.to_string());
    assert_eq!(newest.results["physical"], "true");
    assert_eq!(newest.results["output"], format!("compacted revision {revision}"));
    let nothing = done(&etcd, "etcd/0", "compact", json!({}));
    assert!(nothing.results["output"].starts_with("nothing to compact"), "{:?}", nothing.results);
    assert_eq!(nothing.results["revision"], revision.to_string());
    assert_eq!(etcd.store().get("key").as_deref(), Some("9"), "the newest value stays");
}

/// Undeclared parameters and values of the wrong type never reach an action.
pub fn actions_reject_undeclared_parameters() {
    let etcd = Etcd::healthy(63, 1);
    for action in [
        "health",
        "cluster-string",
        "member-list",
        "compact",
        "defrag",
        "alarm-list",
        "alarm-disarm",
        "rollback-release",
    ] {
        let refused = etcd.model.run_action("etcd/0", action, &json!({"colour": "red"}));
        let line = refused.unwrap_err().to_string();
        assert!(line.contains("\"colour\" is not allowed"), "{action}: {line}");
    }
    for bad in [json!({"revision": 0}), json!({"revision": "7"}), json!({"physical": "yes"})] {
        assert!(etcd.model.run_action("etcd/0", "compact", &bad).is_err(), "{bad}");
    }
    assert!(etcd.model.run_action("etcd/0", "no-such-action", &Value::Null).is_err());
}

/// Action `limit`.
pub fn actions_set_list_and_remove_a_limit() {
    let etcd = Etcd::healthy(64, 1);
    let limit = |params: Value| done(&etcd, "etcd/0", "limit", params).results["output"].clone();
    limit(json!({"user": "-app", "calls-per-second": 9, "leases": 2, "report-only": true}));
    assert_eq!(
        limit(json!({"user": "-app", "watches": 5, "leases": -1})),
        "limit set: calls-per-second 9, watches 5 (no effect: authentication is disabled, so no request has a user; \
         enable it, or limit an address)"
    );
    limit(json!({"address": "192.0.2.1", "leases": 2, "report-only": true}));
    assert_eq!(
        limit(json!({"address": "192.0.2.1", "leases": 3})),
        "limit set: leases 3 (report-only)"
    );
    limit(json!({"prefix": "/app/", "keys": 1}));
    etcd.store().put("/app/a", "value");
    failed(&etcd, "etcd/0", "limit", json!({"prefix": "/app/", "watches": 1}));
    let listed = limit(json!({}));
    assert!(listed.starts_with("prefix \"/app/\": keys 1 of 1 (enforced)"), "{listed}");
    assert_eq!(limit(json!({"prefix": "/app/", "remove": true})), "limit removed");
    etcd.store().put("/app/b", "value");
    etcd.hooks_never_failed();
}

/// Option `audit-log` on a running unit, and action `usage`.
pub fn config_audit_log_is_written_and_action_usage_answers() {
    let etcd = Etcd::healthy(64, 1);
    etcd.model.set_config(APP, &[("audit-log", "true")]).unwrap();
    let file = || variable(&etcd, "etcd/0", "ETCD_AUDIT_LOG");
    etcd.settle("the member runs with the option", |etcd| {
        etcd.what_is_wrong().is_none() && !file().is_empty()
    });
    assert!(file().ends_with("/var/log/quorate-etcd-0/audit.log"), "{}", file());
    etcd.store().put("/app/blobs/1", "value");
    etcd.eventually("the put is in the audit log", || {
        std::fs::read_to_string(file()).ok().filter(|text| text.contains("/app/blobs/1"))
    });

    let usage = done(&etcd, "etcd/0", "usage", json!({"prefix": "/app/", "depth": 1}));
    assert_eq!(usage.results["keys"], "1");
    assert!(usage.results["output"].ends_with(" /app/blobs/"), "{:?}", usage.results);
    assert!(usage.results["largest-keys"].ends_with(" /app/blobs/1"), "{:?}", usage.results);
    etcd.hooks_never_failed();
}

/// A cluster with a member down, seen from a follower and from the leader; then after quorum loss.
pub fn actions_with_members_down_say_why_and_what_to_do() {
    let etcd = Etcd::healthy(64, 3);
    let leader = etcd.raft_leader();
    let mut others: Vec<String> = etcd.units().into_iter().filter(|unit| *unit != leader).collect();
    let (lost, left) = (others.pop().unwrap(), others.pop().unwrap());
    etcd.model.kill_machine(&lost).unwrap();
    let name = lost.replace('/', "-");
    for unit in [&leader, &left] {
        let outcome = reaches(&etcd, unit, 2);
        let text = &outcome.results["output"];
        assert!(text.contains(&format!("({name}) is unreachable: ")), "{unit}: {text}");
        assert!(text.ends_with("\ncluster is degraded"), "two of three are a majority: {text}");
        assert_eq!(outcome.results["cluster"], "degraded");
    }
    etcd.model.kill_machine(&leader).unwrap();
    let outcome = etcd.eventually("the majority is missed", || {
        let outcome = run(&etcd, &left, "health", json!({}));
        let is_alone = outcome.results.get("members-reachable")? == "1";
        (outcome.status == "failed" && is_alone).then_some(outcome)
    });
    assert!(outcome.message.contains("no quorum"), "{}", outcome.message);
    assert!(outcome.message.contains("check machines and network"), "{}", outcome.message);
    assert_eq!(outcome.results["cluster"], "down");
    let disarm = failed(&etcd, &left, "alarm-disarm", json!({}));
    assert!(disarm.message.contains("check machines and network"), "{}", disarm.message);
    let list = done(&etcd, &left, "member-list", json!({}));
    assert_eq!(list.results["members"], "3", "what is known can be shown");

    etcd.model
        .systemctl(&left, &["stop", &format!("quorate-{}.service", left.replace('/', "-"))])
        .unwrap();
    for action in ["health", "member-list", "cluster-string", "compact", "defrag", "alarm-list"] {
        let outcome = failed(&etcd, &left, action, json!({}));
        assert!(outcome.message.contains("is not responding"), "{action}: {}", outcome.message);
        assert!(
            outcome.message.contains("journalctl -u quorate-"),
            "{action}: {}",
            outcome.message
        );
    }
}

/// The NOSPACE alarm is listed, reported by `health` and the unit status, and cleared.
pub fn actions_show_and_clear_the_nospace_alarm() {
    let etcd = Etcd::healthy(65, 1);
    etcd.model.set_config(APP, &[("quota-backend-bytes", "1048576")]).unwrap();
    etcd.model.drain().unwrap();
    let store = etcd.store();
    fill(&etcd.client_urls()[0]);
    let list = etcd.eventually("the alarm is raised", || {
        let list = done(&etcd, "etcd/0", "alarm-list", json!({}));
        (list.results["alarms"] == "1").then_some(list)
    });
    assert!(list.results["output"].contains("alarm:NOSPACE"), "{:?}", list.results);
    let health = failed(&etcd, "etcd/0", "health", json!({}));
    assert!(health.message.contains("NOSPACE") && health.message.contains("quota-backend-bytes"));
    assert_eq!(health.results["alarms"], "NOSPACE");
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    let shown = etcd.model.status().units["etcd/0"].status.clone();
    assert_eq!(shown.status, "blocked");
    assert!(shown.message.contains("NOSPACE"), "{}", shown.message);

    etcd.model.reset_config(APP, "quota-backend-bytes").unwrap();
    etcd.model.drain().unwrap();
    done(&etcd, "etcd/0", "alarm-disarm", json!({}));
    assert_eq!(done(&etcd, "etcd/0", "alarm-list", json!({})).results["output"], "no alarms");
    store.put("key", "value");
    etcd.becomes_healthy();
}

/// Rolls back to the previous release, and stays there until the operator asks for an upgrade.
pub fn actions_rollback_release_is_not_undone() {
    let etcd = Etcd::healthy(66, 1);
    etcd.store().put("key", "value");
    let carried = current(&etcd, "etcd/0");
    let nothing = failed(&etcd, "etcd/0", "rollback-release", json!({}));
    assert!(nothing.message.contains("no previous release"), "{}", nothing.message);

    let web = WebServer::start();
    let archive = archive::of_wrapper("rollback");
    let sum = archive::sha256(&archive);
    let url = web.publish("/r.tar.gz", archive);
    etcd.model.set_config(APP, &[("bin-source", &url), ("source-sum", &sum)]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), sum[..12]);

    let back = done(&etcd, "etcd/0", "rollback-release", json!({}));
    assert_eq!((&*back.results["from"], &*back.results["to"]), (&sum[..12], &*carried));
    assert!(back.results["output"].contains("is not used again"), "{:?}", back.results);
    assert_eq!(current(&etcd, "etcd/0"), carried);
    etcd.model.update_status();
    holds_back(&etcd, &sum[..12]);
    etcd.model.set_config(APP, &[("auto-compaction-retention", "1h")]).unwrap();
    holds_back(&etcd, &sum[..12]);
    assert_eq!(current(&etcd, "etcd/0"), carried, "it is held back whatever else changes");

    let again = archive::of_wrapper("rollback, mended");
    let sum = archive::sha256(&again);
    let url = web.publish("/again.tar.gz", again);
    etcd.model.set_config(APP, &[("bin-source", &url), ("source-sum", &sum)]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), sum[..12]);
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
    etcd.hooks_never_failed();
}

/// Waits until the unit is healthy and its status names the release that it is skipping.
fn holds_back(etcd: &Etcd, release: &str) {
    let line = format!(
        "Healthy with 1 known peer; rollback-release holds {release} back until another release is \
         configured"
    );
    etcd.settle("the unit says what is held back", |etcd| {
        let shown = &etcd.model.status().units["etcd/0"].status;
        (shown.status.as_str(), &shown.message) == ("active", &line)
    });
}

/// Writes until the member rejects a write because its quota is exceeded.
pub fn fill(url: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::new(url);
        for number in 0..WRITES_MAX {
            let key = format!("filler/{number}").into();
            let request =
                pb::PutRequest { key, value: vec![b'x'; 8192].into(), ..Default::default() };
            if let Err(error) = client.put(request).await {
                assert_eq!(error.message(), "etcdserver: mvcc: database space exceeded");
                return;
            }
        }
        panic!("the quota was never used up");
    });
}

/// Repeats the `health` action until `members` members respond. Each has only 2 s, which may be too short on a busy
/// machine.
fn reaches(etcd: &Etcd, unit: &str, members: usize) -> Outcome {
    etcd.eventually(&format!("{unit} reaches {members} members"), || {
        let health = run(etcd, unit, "health", json!({}));
        let has_answers = health.results.get("members-reachable")? == &members.to_string();
        (health.status == "completed" && has_answers).then_some(health)
    })
}

fn run(etcd: &Etcd, unit: &str, action: &str, params: Value) -> Outcome {
    let outcome = etcd.model.run_action(unit, action, &params).unwrap();
    assert_eq!(outcome.return_code, Some(0), "{action}: {}", outcome.stderr);
    assert!(!outcome.message.contains('\n'), "{action}: {}", outcome.message);
    outcome
}

/// Runs an action that has to complete.
pub fn done(etcd: &Etcd, unit: &str, action: &str, params: Value) -> Outcome {
    let outcome = run(etcd, unit, action, params);
    assert_eq!(outcome.status, "completed", "{action}: {}", outcome.message);
    assert!(!outcome.results["output"].is_empty(), "{action}");
    outcome
}

/// Runs an action that has to show a plan, and returns `params` with the plan's token.
pub fn planned(etcd: &Etcd, unit: &str, action: &str, mut params: Value) -> Value {
    let plan = failed(etcd, unit, action, params.clone());
    assert!(plan.message.starts_with("nothing was changed"), "{action}: {}", plan.message);
    params["confirm"] = plan.results["confirm"].clone().into();
    params
}

/// Runs an action that needs a confirmation, and has to complete with it.
pub fn confirmed(etcd: &Etcd, unit: &str, action: &str, params: Value) -> Outcome {
    done(etcd, unit, action, planned(etcd, unit, action, params))
}

/// Runs an action that may fail, and once more with the token if it shows a plan.
pub fn try_confirmed(etcd: &Etcd, unit: &str, action: &str, mut params: Value) {
    let Ok(outcome) = etcd.model.run_action(unit, action, &params) else { return };
    if let Some(token) = outcome.results.get("confirm") {
        params["confirm"] = token.clone().into();
        drop(etcd.model.run_action(unit, action, &params));
    }
}

/// Runs an action that has to fail.
pub fn failed(etcd: &Etcd, unit: &str, action: &str, params: Value) -> Outcome {
    let outcome = run(etcd, unit, action, params);
    assert_eq!(outcome.status, "failed", "{action}: {:?}", outcome.results);
    outcome
}
