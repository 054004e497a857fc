//! `juju refresh` from the charm of the previous release.

use std::collections::BTreeMap;
use std::path::Path;

use model::Version;
use quorate_tests::PrintedCommands;

use super::{CHARM, Workstation};
use crate::common::{Etcdctl, SteadyWrites};
use crate::safety::gateway::Gateway;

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
    juju.run(&PrintedCommands::of("docs/guide/upgrade.md").under("With Juju"));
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

/// An application without options keeps plain HTTP, also on a unit that is added afterwards. One with only `tls=true` now
/// demands certificates, and its related application keeps working. The earlier charm's release cannot read an upgraded
/// member's data, so it runs again only on new units.
pub fn without_options(version: Version, earlier: &Path) {
    let juju = Workstation::new(version, 88);
    juju.fetch(earlier, "earlier.charm");
    juju.deploy_client("db", "etcd");
    juju.run("juju deploy ./earlier.charm etcd\njuju integrate db:etcd etcd:db\njuju status");
    let client = |unit: &str| {
        Etcdctl::of_databag(&juju.published("db", "db").remove(unit).unwrap_or_default())
    };
    let refresh = |charm: &str| juju.run(&format!("juju refresh etcd --path {charm}\njuju status"));
    let stranger = |scheme| {
        let (unit, _) = juju.units().pop_first().unwrap();
        Gateway::anonymous(format!("{scheme}://{}:2379", juju.address(&unit))).version()
    };
    refresh(CHARM);
    juju.run("juju add-unit etcd\njuju status");
    assert_eq!(refreshed_members(&juju), 2);
    assert!(stranger("http").is_ok() && !member_settings(&juju, "etcd/1").contains("https"));
    juju.run("juju exec --unit etcd/1 -- quoratectl put key kept");

    refresh_back(&juju);
    replace_unit(&juju, "etcd/0", "etcd/2");
    replace_unit(&juju, "etcd/1", "etcd/3");
    juju.becomes_healthy();
    assert_eq!(refreshed_members(&juju), 0);
    juju.run("juju config etcd tls=true tls-grace=0");
    juju.settle("only TLS is served", || stranger("http").is_err() && stranger("https").is_ok());
    juju.becomes_healthy();
    let related = client("etcd/3");
    refresh(CHARM);
    juju.settle("certificates are demanded", || stranger("https").is_err());
    juju.becomes_healthy();
    assert_eq!(related.get("key"), "kept");

    juju.run("juju config etcd client-cert-auth=true");
    refresh_back(&juju);
    assert!(stranger("https").is_err());
    assert_eq!(["etcd/2", "etcd/3"].map(|unit| client(unit).get("key")), ["kept"; 2]);
}

/// Refreshes to the earlier charm, which tries its release, and then returns to this one.
fn refresh_back(juju: &Workstation) {
    juju.run("juju refresh etcd --path ./earlier.charm");
    juju.settle("the earlier release has failed, and all members serve again", || {
        let units = juju.units();
        let has_failed = units.values().any(|shown| {
            shown["workload-status"]["message"].to_string().contains("did not become ready")
        });
        has_failed && units.keys().all(|unit| is_serving_voter(juju, unit))
    });
    assert_eq!(refreshed_members(juju), juju.units().len());
}

fn replace_unit(juju: &Workstation, old: &str, new: &str) {
    juju.run("juju add-unit etcd");
    juju.settle("the new unit votes", || is_serving_voter(juju, new));
    juju.run(&format!("juju remove-unit {old}"));
    juju.settle("the old unit is gone", || !juju.units().contains_key(old));
}

fn is_serving_voter(juju: &Workstation, unit: &str) -> bool {
    let status = juju.admin(unit, "status");
    status["is_ready"] == true && status["is_learner"] != true
}

/// Returns the client of the relation `db`.
fn deploy_secured(juju: &Workstation, charm: &Path) -> Etcdctl {
    juju.fetch(charm, "earlier.charm");
    juju.run(
        "juju deploy ./earlier.charm etcd -n 3 --config tls=true --config client-cert-auth=true \
         --config extra-args=--bcrypt-cost=4 --config auth=true",
    );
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
    Etcdctl::of_databag(&juju.published("db", "db")["etcd/0"])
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

fn assert_unchanged(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) {
    for key in before.keys().chain(after.keys()) {
        assert_eq!(before.get(key), after.get(key), "{key} has changed");
    }
}

/// A member's variables, without its name, its address, its machine's root directory and the files that a refresh adds.
fn member_settings(juju: &Workstation, unit: &str) -> String {
    let name = unit.replace('/', "-");
    let text = juju.exec(unit, &format!("grep -v -e '^#' -e _AUDIT_LOG= -e _CRL_FILE= -e _JOIN_PASSWORD_FILE= /etc/quorate/{name}/member.env")).unwrap();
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
