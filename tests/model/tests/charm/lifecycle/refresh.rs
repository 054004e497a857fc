//! `juju refresh` from the charm of an earlier release.

use std::collections::BTreeMap;
use std::path::Path;

use model::Version;
use quorate_tests::PrintedCommands;

use super::Workstation;
use crate::common::{Etcdctl, SteadyWrites};

/// The endpoints for clients, with their interfaces. Each is related to an application of its own name.
const CLIENTS: [(&str, &str); 3] = [("db", "etcd"), ("client", "etcd"), ("proxy", "etcd-proxy")];

/// Three units with mTLS and authentication are refreshed while a client writes. No write fails or is lost, and the members keep their
/// identities and settings, and the clients their endpoints and credentials. A unit added afterwards is like the others.
pub fn under_writes(version: Version, earlier: &Path) {
    let juju = Workstation::new(version, 87);
    let client = deploy_secured(&juju, earlier);
    assert_eq!(refreshed_members(&juju), 0, "{} has this version", earlier.display());
    let before = behaviour(&juju);
    let rejects_strangers = || {
        let error = client
            .run(&["--user=stranger:secret", "get", "before"])
            .expect_err("authentication is off");
        assert!(error.contains("authentication failed"), "{error}");
    };
    rejects_strangers();
    client.put("before", "the refresh");

    let earlier_databags = juju.published("db", "db");
    let relation = earlier_databags["etcd/0"].clone();
    let writes = SteadyWrites::following(move || relation.clone());
    let guide = PrintedCommands::of("docs/guide/upgrade.md").under("With Juju");
    let (check, refresh) = guide.split_at(guide.find("touch ").unwrap());
    if let Err(error) = juju.try_run(check) {
        assert!(error.contains("not defined"), "only charms before 0.3 lack the action: {error}");
    }
    juju.run(refresh);
    juju.settle("all members run the new release", || refreshed_members(&juju) == 3);
    juju.cloud.hasten_update_status();
    juju.becomes_healthy();
    let written = writes.end();

    assert_unchanged(&before, &behaviour(&juju));
    for databag in earlier_databags.values() {
        assert_eq!(Etcdctl::of_databag(databag).get("before"), "the refresh");
    }
    rejects_strangers();
    let keys = client.run(&["get", "--prefix", "--keys-only", "load/"]).unwrap();
    assert_eq!(keys.split_whitespace().count(), written.acknowledged);
    assert!(client.without_certificate().run(&["get", "load/0"]).is_err());
    assert_eq!(juju.results("etcd/0", "health")["cluster"], "healthy");

    juju.run("juju add-unit etcd\njuju status");
    assert_eq!(refreshed_members(&juju), 4);
    assert_eq!(member_settings(&juju, "etcd/3"), member_settings(&juju, "etcd/0"));
}

/// Returns the client of the relation `db`.
fn deploy_secured(juju: &Workstation, charm: &Path) -> Etcdctl {
    juju.fetch(charm, "earlier.charm");
    let deploy = "juju deploy ./earlier.charm etcd -n 3 --config tls=true --config client-cert-auth=true \
                  --config extra-args=--bcrypt-cost=4";
    let with_auth = juju.try_run(&format!("{deploy} --config auth=true"));
    if let Err(error) = &with_auth {
        assert!(error.contains("unknown option \"auth\""), "{error}");
        juju.run(deploy);
    }
    for (name, interface) in CLIENTS {
        juju.deploy_client(name, interface);
        juju.run(&format!("juju integrate {name}:etcd etcd:{name}"));
    }
    juju.settle("every unit publishes credentials", || {
        CLIENTS.iter().all(|(name, _)| {
            juju.published(name, name).values().filter(|bag| bag.contains_key("client_key")).count()
                == 3
        })
    });
    juju.becomes_healthy();
    let client = Etcdctl::of_databag(&juju.published("db", "db")["etcd/0"]);
    if with_auth.is_err() {
        for command in [
            "user add root:secret",
            "user add db:secret",
            "user grant-role root root",
            "user grant-role db root",
            "auth enable",
        ] {
            client.run(&Vec::from_iter(command.split(' '))).unwrap();
        }
    }
    client
}

/// Everything that clients and members depend on, by name.
fn behaviour(juju: &Workstation) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for (unit, shown) in juju.units() {
        let mut note = |key: &str, value: String| found.insert(format!("{unit} {key}"), value);
        let status = juju.admin(&unit, "status");
        assert!(status.is_object(), "{unit} does not respond");
        for key in ["cluster_id", "member_id", "quota_bytes"] {
            note(key, status[key].to_string());
        }
        note("settings", member_settings(juju, &unit));
        note("ports", shown["open-ports"].to_string());
        for (name, _) in CLIENTS {
            for (key, value) in &juju.published(name, name)[&unit] {
                note(&format!("{name} {key}"), value.clone());
            }
        }
    }
    found
}

/// Allows for the corrections after release 0.1. That release reports no quota, gives proxies the peer URLs, which
/// reject them under TLS, and publishes another client certificate on each unit.
fn assert_unchanged(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) {
    let is_from_0_1 = before["etcd/0 quota_bytes"] == "null";
    for key in before.keys().chain(after.keys()) {
        let (_unit, name) = key.split_once(' ').unwrap();
        let is_credential = name.ends_with(" client_cert") || name.ends_with(" client_key");
        if is_from_0_1 && name == "quota_bytes" {
            continue;
        }
        if is_from_0_1 && name == "proxy cluster" {
            assert_eq!(before[key].replace(":2380", ":2379"), after[key], "{key}");
        } else if is_from_0_1 && is_credential {
            assert_eq!(after[key], after[&format!("etcd/0 {name}")], "{key}");
        } else {
            assert_eq!(before.get(key), after.get(key), "{key} has changed");
        }
    }
}

/// A member's variables, without its name, its address and its machine's root directory.
fn member_settings(juju: &Workstation, unit: &str) -> String {
    let name = unit.replace('/', "-");
    let text = juju.exec(unit, &format!("grep -v '^#' /etc/quorate/{name}/member.env")).unwrap();
    let root = juju.exec(unit, "echo /").unwrap();
    text.replace(&root, "/").replace(&juju.address(unit), "ADDRESS").replace(&name, "NAME")
}

/// How many running members report this workspace's version. The link `current` would not prove a restart, because it
/// changes first.
fn refreshed_members(juju: &Workstation) -> usize {
    let is_refreshed = |unit: &String| {
        let status = juju.admin(unit, "status");
        status["version"]
            .as_str()
            .is_some_and(|version| version.starts_with(env!("CARGO_PKG_VERSION")))
    };
    juju.units().into_keys().filter(is_refreshed).count()
}
