//! Action `rebuild-cluster`.

use std::path::Path;

use model::{Outcome, Version};
use serde_json::json;

use super::actions::{done, failed};
use super::common::{APP, Etcd, Etcdctl, unpacked};

const ACTION: &str = "rebuild-cluster";

/// With mTLS and authentication, three of five units are lost permanently. One survivor missed a write, so the other is
/// chosen. The first survivor and a new unit then join by themselves.
pub fn newest_survivor(juju: Version) {
    let config = [("tls", "true"), ("client-cert-auth", "true"), ("extra-args", "--bcrypt-cost=4")];
    let etcd = Etcd::healthy_on(juju, 91, 5, &config);
    etcd.allow_update_status();
    let archive = done(&etcd, "etcd/0", "package-client-credentials", json!({})).results;
    let run = |unit: &str, words: &[&str]| {
        let url = etcd.client_url(unit).replace("http:", "https:");
        let client = Etcdctl::new(&url, Some(unpacked(Path::new(&archive["path"]))));
        let words = [&["--command-timeout=60s", "--dial-timeout=30s", "--user=root:secret"], words];
        // A request that failed may have been applied.
        etcd.eventually("etcdctl succeeds", || match client.run(&words.concat()) {
            Err(line) if line.contains("already exists") => Some(line),
            result => result.ok(),
        })
    };
    run("etcd/0", &["user", "add", "root:secret"]);
    run("etcd/0", &["role", "add", "root"]);
    run("etcd/0", &["user", "grant-role", "root", "root"]);
    run("etcd/0", &["auth", "enable"]);
    etcd.model.kill_machine("etcd/0").unwrap();
    run("etcd/1", &["put", "key", "newest"]);
    run("etcd/1", &["get", "key"]);
    for lost in ["etcd/2", "etcd/3", "etcd/4"] {
        etcd.model.force_remove_unit(lost).unwrap();
    }
    // Otherwise the first survivor could catch up from a leader that has not stepped down yet.
    plan(&etcd, "etcd/1");
    etcd.model.start_machine("etcd/0").unwrap();
    etcd.settle("both survivors name the action", |etcd| {
        let status = etcd.model.status();
        let mut shown = etcd.units().into_iter().map(|unit| status.units[&unit].status.clone());
        shown.all(|shown| shown.status == "blocked" && shown.message.contains(ACTION))
    });
    let plan = plan(&etcd, "etcd/0");
    assert_eq!(plan.results["unit"], "etcd/1", "{}", plan.results["output"]);
    for lost in ["etcd/2", "etcd/3", "etcd/4"] {
        assert!(plan.results["may-lose"].contains(lost), "{}", plan.results["may-lose"]);
    }
    let confirm = json!({ "confirm": plan.results["confirm"] });
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    assert!(failed(&etcd, "etcd/0", ACTION, confirm.clone()).message.contains("juju run etcd/1"));
    let wrong = failed(&etcd, "etcd/1", ACTION, json!({ "confirm": "yes" }));
    assert!(wrong.message.contains("parameter confirm"), "{}", wrong.message);
    assert_eq!(etcd.agent("etcd/1").unwrap()["cluster_id"], cluster);

    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.model.drain().unwrap();
    let rebuilt = done(&etcd, "etcd/1", ACTION, confirm.clone()).results;
    etcd.becomes_healthy();
    assert_eq!(etcd.peer_bag(APP)["cluster-id"], rebuilt["cluster-id"]);
    assert!(Path::new(&rebuilt["old-data"]).is_dir());
    for unit in etcd.units() {
        let words = ["get", "--print-value-only", "key"];
        assert_eq!(run(&unit, &words), "newest\n", "{unit}");
    }
    assert_eq!(failed(&etcd, "etcd/1", ACTION, confirm).results["verdict"], "quorum-available");
}

/// Two of three machines are down during the rebuild, and come back with a quorum of the old cluster.
pub fn rebuild_wins_when_lost_units_return(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 92, 3, &[]);
    etcd.allow_update_status();
    let seen = etcd.store().put("key", "before");
    let survivor = etcd.others(&etcd.juju_leader()).remove(0);
    assert_eq!(failed(&etcd, &survivor, ACTION, json!({})).results["verdict"], "quorum-available");
    let alone = etcd.store_of(std::slice::from_ref(&survivor));
    assert_eq!(alone.get("key").as_deref(), Some("before"));
    for lost in etcd.others(&survivor) {
        etcd.model.kill_machine(&lost).unwrap();
    }
    let confirm = json!({ "confirm": plan(&etcd, &survivor).results["confirm"] });
    done(&etcd, &survivor, ACTION, confirm);
    assert!(alone.put("other", "after") > seen, "a revision was used twice");
    let shown = &etcd.model.status().units[&survivor].status.message;
    assert!(shown.starts_with("Degraded") && shown.contains("to rejoin"), "{shown}");
    for lost in etcd.others(&survivor) {
        etcd.model.start_machine(&lost).unwrap();
    }
    etcd.becomes_healthy();
    for (key, value) in [("key", "before"), ("other", "after")] {
        assert_eq!(etcd.store().get_everywhere(key), vec![Some(value.to_owned()); 3]);
    }
}

/// The lost machines return while the rebuilt one is down, and take a write. Only an operator may give that write up.
pub fn rebuild_keeps_the_writes_of_returned_units_until_a_choice(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 93, 3, &[]);
    etcd.allow_update_status();
    let survivor = etcd.others(&etcd.juju_leader()).remove(0);
    let lost = etcd.others(&survivor);
    lost.iter().for_each(|unit| etcd.model.kill_machine(unit).unwrap());
    let confirm = json!({ "confirm": plan(&etcd, &survivor).results["confirm"] });
    let rebuilt = done(&etcd, &survivor, ACTION, confirm).results;
    etcd.store_of(std::slice::from_ref(&survivor)).put("new", "1");
    etcd.model.kill_machine(&survivor).unwrap();
    lost.iter().for_each(|unit| etcd.model.start_machine(unit).unwrap());
    etcd.store_of(&lost).put("old", "1");
    etcd.model.start_machine(&survivor).unwrap();

    etcd.settle("every unit reports the conflict", |etcd| {
        let units = etcd.model.status().units;
        etcd.units().iter().all(|unit| units[unit].status.message.contains("diverged"))
    });
    let (_, listed) = etcd.admin(&lost[0], &["lost-keys"]);
    assert_eq!(listed["keys"][0]["key"], "old", "{listed}");
    assert!(listed["path"].as_str().unwrap().ends_with("/member"), "{listed}");
    let (code, choice) = etcd.admin(&survivor, &["choose", "--keep", &rebuilt["cluster-id"]]);
    assert_eq!(code, Some(0), "{choice}");
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("new"), vec![Some("1".to_owned()); 3]);
    assert_eq!(etcd.store().get_everywhere("old"), vec![None; 3]);
}

/// The plan, once the member has noticed the quorum loss.
pub fn plan(etcd: &Etcd, unit: &str) -> Outcome {
    etcd.eventually("the action shows a plan", || {
        Some(failed(etcd, unit, ACTION, json!({}))).filter(|it| it.results.contains_key("confirm"))
    })
}
