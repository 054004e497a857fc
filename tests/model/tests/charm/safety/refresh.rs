//! `juju refresh` from the charm of an earlier release.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use model::{Model, Options, Version};
use serde_json::json;

use crate::common::{APP, Etcd, Etcdctl, SteadyWrites, tree};

/// The variable that names the earlier charm's directory.
const VARIABLE: &str = "QUORATE_TEST_EARLIER_CHARM";

/// The unpacked charm to refresh from.
pub fn earlier_charm() -> Result<PathBuf, String> {
    std::env::var_os(VARIABLE).map(PathBuf::from).ok_or_else(|| {
        format!("needs the charm of the newest release in {VARIABLE}: run `cargo xtask test --all`")
    })
}

/// Three units with mTLS are refreshed while a client writes. No write fails or is lost, and the members keep their
/// identities and settings, and the clients their endpoints and credentials. A unit added afterwards is like the others.
pub fn under_writes(juju: Version) {
    let (earlier, current) = (earlier_charm().unwrap(), tree().unwrap());
    let options = Options { seed: 87, juju, is_parallel: true, ..Options::default() };
    let etcd = Etcd::of(Model::new(options).unwrap());
    let config = [("tls", "true"), ("client-cert-auth", "true")];
    etcd.model.deploy(&earlier, APP, 3, &config, &[]).unwrap();
    for endpoint in ["db", "client", "proxy"] {
        etcd.model.deploy_consumer(endpoint, 1).unwrap();
        etcd.model.relate(&format!("{endpoint}:etcd"), &format!("{APP}:{endpoint}")).unwrap();
    }
    etcd.becomes_healthy();
    let (earlier_version, current_version) = (version_in(&earlier), version_in(&current));
    assert_ne!(earlier_version, current_version, "{VARIABLE} names a charm of this version");
    assert_eq!(running_versions(&etcd), vec![Some(earlier_version); 3]);
    let before = behaviour(&etcd);
    let client = Etcdctl::of_relation(&etcd, "etcd:db", "etcd/0");
    client.put("before", "the refresh");
    let writes = SteadyWrites::start(&etcd);
    etcd.model.refresh(APP, &current).unwrap();
    etcd.settle("all members run the new release", |etcd| {
        running_versions(etcd).iter().all(|version| version.as_ref() == Some(&current_version))
    });
    etcd.model.update_status();
    etcd.becomes_healthy();
    let written = writes.end();

    let after = behaviour(&etcd);
    for key in before.keys().chain(after.keys()) {
        assert_eq!(before.get(key), after.get(key), "{key} has changed");
    }
    assert_eq!(client.get("before"), "the refresh");
    let keys = client.run(&["get", "--prefix", "--keys-only", "load/"]).unwrap();
    assert_eq!(keys.split_whitespace().count(), written.acknowledged);
    assert!(client.without_certificate().run(&["get", "load/0"]).is_err());
    let health = etcd.model.run_action("etcd/0", "health", &json!({})).unwrap();
    assert_eq!(health.results["cluster"], "healthy");

    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(running_versions(&etcd), vec![Some(current_version); 4]);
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
    let text = fs::read_to_string(etcd.model.root(unit).unwrap().join(file)).unwrap();
    text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n")
}

/// The Quorate version that each unit's running member reports; `None` for a member that does not respond. The link
/// `current` would not prove a restart, because it changes first.
fn running_versions(etcd: &Etcd) -> Vec<Option<String>> {
    let version = |unit: &String| etcd.agent(unit)?["version"].as_str().map(number_of);
    etcd.units().iter().map(version).collect()
}

/// The Quorate version of the member that an unpacked charm bundles.
fn version_in(charm: &Path) -> String {
    let output = Command::new(charm.join("bin/quorate")).arg("--version").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    number_of(text.lines().find_map(|line| line.strip_prefix("quorate Version: ")).unwrap())
}

/// The `X.Y.Z` of a version, without the commit that may follow.
fn number_of(version: &str) -> String {
    version.chars().take_while(|it| it.is_ascii_digit() || *it == '.').collect()
}
