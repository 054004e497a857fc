//! `juju refresh` from the charm of an earlier release.

use std::collections::BTreeMap;
use std::path::PathBuf;

use model::{Model, Options, Version};
use serde_json::json;

use crate::common::{APP, Etcd, Etcdctl, SteadyWrites, tree};

/// The variable that names the earlier charm's directory.
const VARIABLE: &str = "QUORATE_TEST_EARLIER_CHARM";

/// The unpacked charm to refresh from.
pub fn earlier_charm() -> Result<PathBuf, String> {
    let how = "`cargo xtask charm --profile dev --unpacked DIR` in a checkout of that release";
    std::env::var_os(VARIABLE)
        .map(PathBuf::from)
        .ok_or_else(|| format!("set {VARIABLE} to the result of {how}"))
}

/// Three units with mTLS are refreshed while a client writes. No write fails or is lost, and the members keep their
/// identities and settings, and the clients their endpoints and credentials. A unit added afterwards is like the others.
pub fn under_writes(juju: Version) {
    let options = Options { seed: 87, juju, is_parallel: true, ..Options::default() };
    let etcd = Etcd::of(Model::new(options).unwrap());
    let config = [("tls", "true"), ("client-cert-auth", "true")];
    etcd.model.deploy(&earlier_charm().unwrap(), APP, 3, &config, &[]).unwrap();
    for endpoint in ["db", "client", "proxy"] {
        etcd.model.deploy_consumer(endpoint, 1).unwrap();
        etcd.model.relate(&format!("{endpoint}:etcd"), &format!("{APP}:{endpoint}")).unwrap();
    }
    etcd.becomes_healthy();
    let (before, earlier) = (behaviour(&etcd), release(&etcd, "etcd/0"));
    let client = Etcdctl::of_relation(&etcd, "etcd:db", "etcd/0");
    let writes = SteadyWrites::start(&etcd);
    etcd.model.refresh(APP, &tree().unwrap()).unwrap();
    etcd.settle("all units run the new release", |etcd| {
        etcd.units().iter().all(|unit| release(etcd, unit) != earlier)
    });
    etcd.model.update_status();
    etcd.becomes_healthy();
    let written = writes.end();

    let after = behaviour(&etcd);
    for key in before.keys().chain(after.keys()) {
        assert_eq!(before.get(key), after.get(key), "{key} has changed");
    }
    let keys = client.run(&["get", "--prefix", "--keys-only", "load/"]).unwrap();
    assert_eq!(keys.split_whitespace().count(), written.acknowledged);
    assert!(client.without_certificate().run(&["get", "load/0"]).is_err());
    let health = etcd.model.run_action("etcd/0", "health", &json!({})).unwrap();
    assert_eq!(health.results["cluster"], "healthy");

    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    let settings = |unit: &str| {
        let address = etcd.model.address(unit).unwrap().to_string();
        let root = etcd.model.root(unit).unwrap().display().to_string();
        let text = member_settings(&etcd, unit).replace(&root, "").replace(&address, "");
        text.replace(&unit.replace('/', "-"), "")
    };
    assert_eq!(settings("etcd/3"), settings("etcd/0"));
}

/// Everything that clients and members depend on, by name.
fn behaviour(etcd: &Etcd) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for unit in etcd.units() {
        let mut note = |key: &str, value: String| found.insert(format!("{unit} {key}"), value);
        let status = etcd.agent(&unit).unwrap();
        for key in ["cluster_id", "member_id", "quota_bytes"] {
            note(key, status[key].to_string());
        }
        note("settings", member_settings(etcd, &unit));
        note("ports", etcd.model.status().units[&unit].ports.join(","));
        for endpoint in ["etcd:db", "etcd:client", "etcd:proxy"] {
            for (key, value) in etcd.model.databag(endpoint, &unit) {
                note(&format!("{endpoint} {key}"), value);
            }
        }
    }
    found
}

fn member_settings(etcd: &Etcd, unit: &str) -> String {
    let file = format!("etc/quorate/{}/member.env", unit.replace('/', "-"));
    let text = std::fs::read_to_string(etcd.model.root(unit).unwrap().join(file)).unwrap();
    text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n")
}

fn release(etcd: &Etcd, unit: &str) -> PathBuf {
    let link = format!("opt/quorate/{}/current", unit.replace('/', "-"));
    std::fs::read_link(etcd.model.root(unit).unwrap().join(link))
        .unwrap()
        .file_name()
        .unwrap()
        .into()
}
